import { JobService } from '../../etcd/job-service/index.ts'
import type { AccessControl } from '../../cluster/auth/index.ts'
import { costOf } from '../../etcd/server/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import type { NodeConfig, NodePlatform } from './contract.ts'
import type { GroupZero } from './group-zero.ts'
import type { StoreQuota } from './store-quota.ts'

export const defaultJobsQuotaBytes: number = 2 * 1024 ** 3

interface JobParts extends GroupZero {
  readonly broker: TopicBroker
  readonly quota: StoreQuota
  readonly users: AccessControl
}

/** The job queues of this node. New jobs are refused when producers are, which is long before keys. */
export function openJobs(config: NodeConfig, platform: NodePlatform, parts: JobParts): JobService {
  const { node, core, broker, quota, users } = parts
  return new JobService(
    {
      group: node.group,
      core,
      users,
      time: platform.time,
      logger: platform.logger,
      quotaBytes: config.jobsQuotaBytes ?? defaultJobsQuotaBytes,
      isShort: () => platform.budget?.shortage('kafka')?.isRefused === true,
      reserve: (keys) => quota.reserve(costOf({ kind: 'catalogTransaction', ...keys })),
    },
    {
      transact: (records, timeoutMs, decide) => broker.outbox.transact(records, timeoutMs, decide),
      idOf: (topic) => broker.topic(topic)?.id,
      migrated: () => undefined,
    },
  )
}
