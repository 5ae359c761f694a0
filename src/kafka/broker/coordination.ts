import type { Logger } from '../../base/io/index.ts'
import type { PartitionName } from '../state/index.ts'
import { BackupMoments } from './backups/index.ts'
import {
  Backlogs,
  type BacklogsOptions,
  CommittedOffsets,
  CoordinatorStore,
  endOffsetsOver,
  PartitionShares,
} from './consumers/index.ts'
import {
  type Coordinators,
  firstGroupNumber,
  GroupAccess,
  type GroupAccessOptions,
  type Replica,
} from './partitions/index.ts'
import {
  ProducerIds,
  TransactionCoordinator,
  type TransactionCoordinatorOptions,
} from './transactions/index.ts'

interface CoordinationOptions
  extends GroupAccessOptions,
    Pick<BacklogsOptions, 'traffic' | 'leaderOf' | 'settings'>,
    Pick<TransactionCoordinatorOptions, 'confirmTopics'> {
  readonly logger: Logger
  readonly coordinators: Coordinators
  /** Returns the replicas on this node. */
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
