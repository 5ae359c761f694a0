import type { Logger } from '../../base/io/index.ts'
import type { PartitionName } from '../state/index.ts'
import { Backlogs, type BacklogsOptions } from './backlogs.ts'
import { BackupMoments } from './backup-moment.ts'
import { CommittedOffsets } from './committed-offsets.ts'
import { CoordinatorStore } from './coordinator-store.ts'
import type { Coordinators } from './coordinators.ts'
import { endOffsetsOver } from './end-offsets.ts'
import { GroupAccess, type GroupAccessOptions, type Replica } from './group-access.ts'
import { firstGroupNumber } from './group-slots.ts'
import { ProducerIds } from './producer-ids.ts'
import { PartitionShares } from './share-store.ts'
import { TransactionCoordinator, type TransactionCoordinatorOptions } from './transaction-coordinator.ts'

interface CoordinationOptions
  extends GroupAccessOptions,
    Pick<BacklogsOptions, 'traffic' | 'leaderOf' | 'settings'>,
    Pick<TransactionCoordinatorOptions, 'confirmTopics'> {
  readonly logger: Logger
  readonly coordinators: Coordinators
  /** Those of this node. */
  replicas(): Iterable<Replica>
  awaitLeader(number: number, timeoutMs: number): Promise<unknown>
}

/** The parts of the broker that work across partition groups. */
export interface Coordination {
  readonly access: GroupAccess
  readonly groups: CoordinatorStore
  readonly transactions: TransactionCoordinator
  readonly producerIds: ProducerIds
  readonly shares: PartitionShares
  readonly backlogs: Backlogs
  readonly moments: BackupMoments
  endOffsets(partitions: Iterable<PartitionName>): Promise<ReadonlyMap<PartitionName, number>>
}

export function openCoordination(options: CoordinationOptions): Coordination {
  const { time, coordinators, replicas, awaitLeader } = options
  const access = new GroupAccess(options)
  const producerIds = new ProducerIds(access, (timeoutMs) => awaitLeader(firstGroupNumber, timeoutMs))
  const moments: BackupMoments = new BackupMoments(time, access, coordinators, () => transactions.poll())
  const transactions = new TransactionCoordinator({
    ...options,
    groups: access,
    producerIds,
    isHeld: (coordinator, transaction) => moments.isHeld(coordinator, transaction),
  })
  return {
    access,
    groups: new CoordinatorStore(coordinators, time),
    transactions,
    producerIds,
    shares: new PartitionShares(access, replicas),
    backlogs: new Backlogs({ ...options, committed: new CommittedOffsets(time, access, coordinators) }),
    moments,
    endOffsets: endOffsetsOver(access),
  }
}
