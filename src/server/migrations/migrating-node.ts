import type { Entropy, Logger, Time } from '../../base/io/index.ts'
import type { JobService } from '../../etcd/job-service/index.ts'
import type { Applied, ConsistentCoreReads } from '../../etcd/mvcc/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import { KeyChanges } from './key-changes.ts'
import { isFence, keysOf } from './old-job-keys.ts'

/** The voter on which job queues are migrated. */
export interface MigratingNode {
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly group: Pick<Group<Applied>, 'propose' | 'waitApplied'>
  readonly core: ConsistentCoreReads
  readonly broker: Pick<TopicBroker, 'topic' | 'topics' | 'groupConfiguration' | 'committed' | 'outbox'>
  jobs(): Pick<JobService, 'copy' | 'write'>
  /** Whether the cluster version allows jobs. */
  isUpgraded(): boolean
}

/**
 * Whether the migration of a queue is complete. The entry that writes the first fence also creates the queue. So a queue that has
 * a fence and no row was obliterated afterwards, and must not be migrated again.
 */
export function isMigrated({ core }: MigratingNode, queue: string): boolean {
  return core.jobs.queue(queue)?.isMigrated ?? isFence(new KeyChanges(core).get(keysOf(queue).settings))
}
