import type { AccessControl } from '../../cluster/auth/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import { JobService } from '../../etcd/job-service/index.ts'
import { costOf } from '../../etcd/server/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import { JobBridge } from '../job-bridge/index.ts'
import { JobQueueMigration } from '../migrations/index.ts'
import type { NodeConfig, NodePlatform } from './contract.ts'
import type { GroupZero } from './group-zero.ts'
import type { Parts } from './parts.ts'
import type { StoreQuota } from './store-quota.ts'

export const defaultJobsQuotaBytes: number = 2 * 1024 ** 3
/** From this cluster version on, the log can have commands for jobs. */
const jobsClusterVersion = 7

interface JobParts extends GroupZero {
  readonly cluster: Pick<Cluster, 'clusterVersion'>
  readonly broker: TopicBroker
  readonly quota: StoreQuota
  readonly users: AccessControl
  /** A data member's group 0 is private, so it runs no bridge from topics. */
  readonly isOutsideCore: boolean
}

/**
 * Returns the job queues of this node, and adds them to `parts` with the bridge from topics. New jobs are refused when producers
 * are, which is long before keys.
 */
export function openJobs(
  config: NodeConfig,
  platform: NodePlatform,
  given: JobParts,
  parts: Parts,
): JobService {
  const { node, core, cluster, broker, quota, users, isOutsideCore } = given
  const { group } = node
  const { time, entropy, logger } = platform
  const quotaBytes = config.jobsQuotaBytes ?? defaultJobsQuotaBytes
  const isUpgraded = (): boolean => cluster.clusterVersion.has(jobsClusterVersion)
  const migration = isOutsideCore
    ? undefined
    : new JobQueueMigration({ time, entropy, logger, group, core, broker, jobs: () => jobs, isUpgraded })
  const jobs: JobService = new JobService(
    {
      group,
      core,
      users,
      time,
      logger,
      quotaBytes,
      isShort: () => platform.budget?.shortage('kafka')?.isRefused === true,
      reserve: (keys) => quota.reserve(costOf({ kind: 'catalogTransaction', ...keys })),
    },
    {
      transact: (records, timeoutMs, decide) => broker.outbox.transact(records, timeoutMs, decide),
      idOf: (topic) => broker.topic(topic)?.id,
      migrated: (queue, timeoutMs) => migration?.migrated(queue, timeoutMs),
    },
  )
  parts.add(jobs)
  if (migration === undefined) return jobs
  const isInCharge = (): boolean => group.isSettledLeader && isUpgraded()
  const failed = (error: unknown): void => node.fail(error)
  const bridged = { time, logger, catalog: core.catalog, broker, jobs, quotaBytes, isInCharge, failed }
  parts.add(new JobBridge(bridged, parts.add(migration)))
  return jobs
}
