import type { WriteGuard } from '../../../base/outages/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import type { TopicRestore } from '../../backup/index.ts'
import type {
  AbortedTransaction,
  AppendResult,
  CommittedOffset,
  PartitionName,
  PartitionProducer,
  PartitionState,
  PlacedShare,
  SavedShare,
  StoredOffset,
  TransactionCommand,
  TransactionResult,
  TransactionRow,
} from '../../state/index.ts'
import type { AcceptedRecords, RecordRules, RefusedRecords } from './record-check.ts'

/** The advertised address of a node that serves topics. */
export interface BrokerAddress {
  /** Kafka's node id: 1 and up. */
  readonly id: number
  readonly host: string
  readonly port: number
  /** The zone of the node, if it has one. */
  readonly rack?: string | undefined
}

export interface Topic {
  readonly name: string
  /** 32 hex digits. A topic that is created again has another id. */
  readonly id: string
  /** The partition group of each partition. */
  readonly partitions: readonly number[]
  /** The settings that differ from the defaults. Names are those of Kafka, such as `retention.ms`. */
  readonly configuration: TopicConfiguration
  /** A topic of this name was deleted not long ago, and its producers may continue their sequence numbers in this one. */
  readonly isSuccessor?: true
  /**
   * `message.timestamp.after.max.ms` has Kafka 4's default. Topics from release 0.3.0 or before lack the flag, and have no
   * default limit.
   */
  readonly limitsFutureTimes?: true
  /** Set if the topic was, or is being, restored from a backup. */
  readonly restore?: TopicRestore | undefined
  /**
   * The replication factor that its creator asked for. Its partitions may have more copies. Undefined: the default of the
   * cluster.
   */
  readonly replicationFactor?: number | undefined
  /** The brokers that a client has chosen. */
  readonly assignments?: Assignments | undefined
  /** The partitions that are being moved to their `assignments`, each with the replicas that it had before. Never empty. */
  readonly reassigned?: Assignments | undefined
}

/** Ids of brokers by partition, the preferred leader first. */
export type Assignments = Readonly<Record<number, readonly number[]>>

/** A topic to create. The caller has checked all fields. */
export interface NewTopic extends Pick<Topic, 'name' | 'configuration' | 'replicationFactor'> {
  readonly partitions: number
  /** The brokers of all partitions. Undefined: the cluster chooses them. */
  readonly assignments?: Assignments | undefined
}

export type TopicConfiguration = Readonly<Record<string, string>>
/** The settings of a group, a broker or a quota, by name. The broker knows no defaults for them. Values can be secrets. */
export type Configuration = Readonly<Record<string, string>>

export interface PartitionLeader {
  /** The leader. Undefined while there is none, or while it has not published its address. */
  readonly broker: BrokerAddress | undefined
  /** Kafka's leader epoch: the Raft term of the partition group. */
  readonly epoch: number
}

/** The replicas of a partition, as ids of brokers. */
export interface PartitionReplicas {
  /** The preferred leader comes first. */
  readonly replicas: readonly number[]
  /** The replicas that are online and keep up with the leader. */
  readonly inSync: readonly number[]
}

export interface Append {
  readonly topic: Topic
  readonly partition: number
  /** One checked record batch. */
  readonly batch: Uint8Array
  /** Number of the transaction of the batch, as `TransactionStore.join` returned it. */
  readonly transaction?: number | undefined
  /** A producer that is new to the partition may begin with any sequence number. Otherwise it gets `unknownProducerId`. */
  readonly anySequence?: boolean | undefined
}

/** A record that was found by its timestamp. */
export interface FoundRecord {
  readonly offset: number
  readonly timestamp: number
  readonly leaderEpoch: number
}

/**
 * The topics of the cluster, and the partitions that this node leads. The Kafka protocol and the API for Node programs use it.
 *
 * Methods with a partition fail with `not-leader` if another node leads it, or if this node does not yet know everything that was
 * acknowledged before it became leader. All others work on every node.
 */
export interface Broker {
  readonly clusterId: string
  /** The advertised address of this node. Undefined until the cluster knows it. */
  readonly address: BrokerAddress | undefined
  /** Waits for `address`. */
  registered(timeoutMs: number): Promise<BrokerAddress>
  /** Returns all brokers, including those that are down. */
  brokers(): readonly BrokerAddress[]
  /** Returns the ids of the brokers that are down, as far as this node can tell. */
  offlineBrokers(): ReadonlySet<number>
  /** Returns the ids of the brokers that can take further replicas. */
  assignableBrokers(): ReadonlySet<number>
  /** Returns how many copies of a partition these brokers can hold. The processes of one node hold only one together. */
  copiesOn(brokers: Iterable<number>): number
  /** The replication factor of a topic that is created without one. */
  readonly defaultReplicationFactor: number
  /** The number of nodes that can hold a partition. */
  readonly replicationFactorMax: number
  /** Resolves when this node knows every topic and configuration that was acknowledged before. Errors: those of `readBarrier`. */
  confirmCatalog(timeoutMs: number): Promise<void>

  topics(): readonly Topic[]
  topic(name: string): Topic | undefined
  topicById(id: string): Topic | undefined
  /**
   * Returns a topic whose restore is still running. The other reads do not show it, but its name is taken, and it can be deleted.
   */
  restoringTopic(name: string): Topic | undefined
  /**
   * Creates a topic. Here and in all other changes, `guard` is that of the client that asked for the change. Errors:
   * `topic-exists`, those of `Group.propose`; with assignments those of `ReassignmentStore.change`.
   */
  createTopic(topic: NewTopic, timeoutMs: number, guard?: WriteGuard): Promise<Topic>
  /**
   * Deletes a topic. Like a change of settings, it resolves when all affected partition groups have it in their logs. After
   * `outcome-unknown` the deletion may be in the catalog, and the cluster then finishes it. Error: `topic-not-found`.
   */
  deleteTopic(name: string, timeoutMs: number, guard?: WriteGuard): Promise<void>
  /**
   * Raises the number of partitions to `partitions`. Errors: `topic-not-found`; `invalid-argument` if the topic has as many
   * already.
   */
  addPartitions(
    name: string,
    partitions: number,
    timeoutMs: number,
    assignments?: Assignments,
    guard?: WriteGuard,
  ): Promise<Topic>
  /** Replaces the configuration by the result of `change`, which may be called several times. Error: `topic-not-found`. */
  configureTopic(
    name: string,
    change: (configuration: TopicConfiguration) => TopicConfiguration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Topic>

  /** Returns the configuration of a consumer group or share group, which exists independently of its members. It may be empty. */
  groupConfiguration(group: string): Configuration
  /** Returns the settings of a share group. On the leader of the partition, they include every change that was acknowledged. */
  shareConfiguration(topic: Topic, partition: number, group: string): Configuration
  /** Returns the configurations of all groups that have one, by group. The map is not changed later. */
  configuredGroups(): ReadonlyMap<string, Configuration>
  /**
   * Replaces the configuration of a group by the result of `change`, which may be called several times. Error:
   * `format-unsupported` if a later release has written the configuration.
   */
  configureGroup(
    group: string,
    change: (configuration: Configuration) => Configuration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Configuration>
  /** Calls `listener`, which must not throw, after configurations of groups changed. Returns the function that ends this. */
  onConfigured(listener: () => void): () => void

  /** Returns what clients have configured for the broker with this id. The empty id has the defaults for all brokers. */
  brokerConfiguration(broker: string): Configuration
  /** Like `configureGroup`. */
  configureBroker(
    broker: string,
    change: (configuration: Configuration) => Configuration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Configuration>

  /** Quotas by the clients to which they apply. The map is not changed later. The protocol defines names and values. */
  clientQuotas(): ReadonlyMap<string, Configuration>
  /** Like `configureGroup`. */
  configureClientQuota(
    clients: string,
    change: (quota: Configuration) => Configuration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Configuration>

  leaderOf(topic: Topic, partition: number): PartitionLeader
  replicasOf(topic: Topic, partition: number): PartitionReplicas
  /** Returns the size of this node's replica of the partition, or undefined if it has none. */
  storedBytes(topic: Topic, partition: number): number | undefined

  /**
   * Resolves when the batches are durable on a majority and applied. All of them belong to the same partition group. Results
   * have the order of `appends`. Batches of successive calls keep their order within a partition.
   */
  append(appends: readonly Append[], timeoutMs: number): Promise<readonly AppendResult[]>
  /**
   * If a split is giving one of these partitions to a child, returns a promise that resolves when the child has a leader (usually
   * this node), or after a second. The topics must then be looked up again. Otherwise returns undefined.
   */
  splitOf(appends: readonly Append[]): Promise<unknown> | undefined
  /**
   * Searches for a batch whose idempotent producer the partition may have forgotten. If the promise resolves to an offset, the
   * batch is stored there and must not be appended again. Returns undefined if no search is needed, because `append` would
   * recognise a retry. Errors: those of `read`.
   */
  findStored(append: Append): Promise<number | undefined> | undefined
  /** Reads all records of a batch that `checkProducedBatch` has accepted. */
  checkRecords(batch: Uint8Array, rules: RecordRules): Promise<AcceptedRecords | RefusedRecords>
  /**
   * Like `append`, but on every node. The leader gets the batch through the log, so this is for a few records that the cluster
   * itself writes. After `outcome-unknown`, the batch may be stored.
   */
  appendAnywhere(append: Append, timeoutMs: number): Promise<AppendResult>
  /** The partition as of now. */
  partition(topic: Topic, partition: number): PartitionState
  /** Like `partition`, after the other voters have confirmed that this node still leads. So nothing acknowledged is missing. */
  confirmPartition(topic: Topic, partition: number, timeoutMs: number): Promise<PartitionState>
  /**
   * Whole batches, beginning with the one that contains `offset`: that one always, more while they have at most `bytesMax`
   * together. Empty at the end. Their memory belongs to the caller. Error: `offset-out-of-range`.
   */
  read(topic: Topic, partition: number, offset: number, bytesMax: number): Promise<readonly Uint8Array[]>
  /** The aborted transactions with batches from `offset` to `end`. Consumers of committed records skip them. */
  abortedTransactions(
    topic: Topic,
    partition: number,
    offset: number,
    end: number,
  ): readonly AbortedTransaction[]
  /** The producers with numbered batches. */
  producers(topic: Topic, partition: number): readonly PartitionProducer[]
  /** The first record with this time or a later one. */
  findTimestamp(topic: Topic, partition: number, timestamp: number): Promise<FoundRecord | undefined>
  /** Deletes all records before `offset`; -1 means all. Returns the new start. Error: `offset-out-of-range`. */
  deleteRecords(topic: Topic, partition: number, offset: number, timeoutMs: number): Promise<number>
  /**
   * Calls `listener` after batches were appended to any of these partitions, and when this node no longer leads one of them.
   * Returns the function that ends this.
   */
  onAppended(partitions: readonly PartitionName[], listener: () => void): () => void

  readonly coordinators: CoordinatorMap
  /** Returns the leader of one of the `coordinators`. Creates the first partition group if there is none. */
  coordinator(number: number, timeoutMs: number): Promise<PartitionLeader>
  readonly groups: GroupStore
  readonly transactions: TransactionStore
  readonly backlogs: BacklogStore
  readonly shares: ShareStore
  readonly replicaReads: ReplicaReads
  readonly reassignments: ReassignmentStore
  /** A new producer id, unique in the cluster. */
  producerId(timeoutMs: number): Promise<number>
}

export interface ReassignmentStore {
  /**
   * Stores the brokers to which these partitions shall move. Undefined cancels a move. Errors: `topic-not-found`;
   * `placement-refused` if that needs too many groups; those of `Catalog.update`.
   */
  change(
    topic: Topic,
    targets: ReadonlyMap<number, readonly number[] | undefined>,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<void>
  /**
   * Transfers the leadership of the partition's group to `broker`, and resolves when that leads. Errors: those of
   * `GroupCalls.call`.
   */
  elect(topic: Topic, partition: number, broker: number, timeoutMs: number): Promise<void>
}

/** Reads that a follower serves too. They fail with `not-leader` if it lags or has lost its leader. */
export interface ReplicaReads extends Pick<Broker, 'partition' | 'read' | 'abortedTransactions'> {
  /** Resolves when the replica has everything that was acknowledged before the call. Errors: those of `Group.readBarrier`. */
  catchUp(topic: Topic, partition: number, timeoutMs: number): Promise<void>
}

/** The partition groups that coordinate consumer groups and transactions, as far as this node knows. */
export interface CoordinatorMap {
  readonly numbers: readonly number[]
  /** Returns the number of the partition group that coordinates a consumer group or a transactional id. */
  numberOf(id: string): number
}

/** The records that consumer groups have not read. Calls fail with `not-leader` unless this node leads the partition. */
export interface BacklogStore {
  /**
   * Resolves when `bytes` takes all consumer groups into account. Error: `no-leader` if a coordinator has never told this node
   * its offsets.
   */
  confirm(topic: Topic, partition: number): Promise<void>
  /** Returns about how many bytes the slowest group has not read; 0 without a group. Groups that stopped reading do not count. */
  bytes(topic: Topic, partition: number): number
  /**
   * Deletes the oldest records, so that at most `bytesMax` bytes are unread. Does nothing if the settings of `topic`
   * may have been replaced. Errors: those of `Group.propose`.
   */
  drop(topic: Topic, partition: number, bytesMax: number, timeoutMs: number): Promise<void>
}

/** The offsets of a consumer group. Both fields are read at once, so an offset that a transaction replaces never seems stable. */
export interface OffsetsOfGroup {
  readonly committed: readonly StoredOffset[]
  /** Partitions whose committed offset an unfinished transaction is about to change. */
  readonly pending: ReadonlySet<PartitionName>
}

/** The replicated state of consumer groups. Calls fail with `not-leader` unless this node leads their coordinator. */
export interface GroupStore {
  /**
   * Calls `listener` with the saved groups when this node has begun to lead a coordinator and knows everything that was
   * acknowledged before, and with undefined when it stops leading. A split counts as a stop and a new beginning.
   */
  onCoordinating(
    listener: (coordinator: number, saved: ReadonlyMap<string, Uint8Array> | undefined) => void,
  ): void
  coordinatorOf(group: string): number
  hasOffsets(group: string): boolean
  commit(group: string, offsets: readonly CommittedOffset[], timeoutMs: number): Promise<void>
  /** Returns the offsets of a group, including all acknowledged commits. Every replica of the coordinator can serve it. */
  offsets(group: string, timeoutMs: number): Promise<OffsetsOfGroup>
  /** Deletes the committed offsets of a group in `partitions`, or in all partitions if that is undefined. */
  deleteOffsets(
    group: string,
    partitions: readonly PartitionName[] | undefined,
    timeoutMs: number,
  ): Promise<void>
  /**
   * Deletes the offsets that were not used for `unusedMs`, except those of groups for which `isKept` returns true. Returns the
   * groups that have no offsets left.
   */
  expireOffsets(
    coordinator: number,
    isKept: (group: string) => boolean,
    unusedMs: number,
    timeoutMs: number,
  ): Promise<readonly string[]>
  /** Returns the names of the groups with committed offsets. */
  names(coordinator: number): readonly string[]
  /** Stores the state of a group, or deletes it if `state` is undefined. */
  save(group: string, state: Uint8Array | undefined, timeoutMs: number): Promise<void>
}

export interface ShareProgress extends SavedShare, Pick<PartitionState, 'startOffset' | 'endOffset'> {}

/** How far share groups are in partitions. `read`, `groupsIn` and `save` work on every node; the others are for the leader. */
export interface ShareStore {
  /** Returns the saved progress of a share group in a partition, or undefined if the group has not begun there. */
  find(topic: Topic, partition: number, group: string): SavedShare | undefined
  /** Returns how many share groups have begun in the partition. */
  count(topic: Topic, partition: number): number
  /**
   * Returns the progress of all share groups in the partitions that this node leads. Groups that begin meanwhile may be included.
   */
  led(): Iterable<PlacedShare>
  /**
   * Calls `listener`, which must not throw, when this node has begun to lead partitions and knows everything that was
   * acknowledged before. `shares` has all groups in these partitions.
   */
  onLeading(listener: (shares: Iterable<PlacedShare>) => void): void
  partition(topic: Topic, partition: number): PartitionState
  /**
   * Returns the progress of a group in those of the partitions in which it has begun. Nothing acknowledged is missing. Errors:
   * those of `Group.readBarrier` and `GroupCalls.call`.
   */
  read(
    group: string,
    partitions: readonly PartitionName[],
    timeoutMs: number,
  ): Promise<ReadonlyMap<PartitionName, ShareProgress>>
  /** Returns the groups that have begun in any of the partitions, with the guarantee and the errors of `read`. */
  groupsIn(partitions: readonly PartitionName[], timeoutMs: number): Promise<ReadonlySet<string>>
  /**
   * Replaces the state whose version is `version`; 0 means that there is none. Returns the new version, or undefined if somebody
   * else has replaced it before. `state` undefined: deletes it. Errors: those of `Group.propose`.
   */
  save(
    topic: Topic,
    partition: number,
    share: { readonly group: string; readonly version: number; readonly state: Uint8Array | undefined },
    timeoutMs: number,
  ): Promise<number | undefined>
}

export type JoinTransaction = Omit<Extract<TransactionCommand, { kind: 'joinTransaction' }>, 'kind'>
export type AddOffsets = Omit<Extract<TransactionCommand, { kind: 'addOffsets' }>, 'kind' | 'term'>

/** Transactional producers. Calls fail with `not-leader` unless this node leads their coordinator, except `join`. */
export interface TransactionStore {
  /**
   * Applies a command. If the last transaction of the producer is still ending, it waits for that. After the wait, `initProducer`
   * gets the error `concurrentTransactions`, and its client asks again; other commands get it only if the wait takes over
   * `timeoutMs`. An `endTransaction` normally resolves when all partitions have the outcome, and never before that is decided.
   * Errors: those of `Group.propose`.
   */
  change(command: TransactionCommand, timeoutMs: number): Promise<TransactionResult>
  /**
   * Adds offsets to a transaction, on the coordinator of their consumer group, and returns an error code. If the member may have
   * lost its partitions meanwhile, it calls `checkMember`, which returns an error code, too.
   */
  addOffsets(request: AddOffsets, checkMember: () => number, timeoutMs: number): Promise<number>
  /** Before a batch is appended: finds its transaction, or begins it. Every node can call it. */
  join(request: JoinTransaction, timeoutMs: number): Promise<TransactionResult>
  find(transactionalId: string): TransactionRow | undefined
  all(coordinator: number): Iterable<TransactionRow>
}

export function partitionName(topic: Pick<Topic, 'id'>, partition: number): PartitionName {
  return `${topic.id}-${partition}`
}

/** The number of the partition group that holds the partition. Error `topic-not-found`: the topic has no such partition. */
export function groupOf({ name, partitions }: Pick<Topic, 'name' | 'partitions'>, partition: number): number {
  const group = partitions[partition]
  if (group === undefined)
    throw new QuorateError('topic-not-found', `unknown partition ${partition} of topic ${name}`)
  return group
}

export function topicIdOf(partition: PartitionName): string {
  return partition.slice(0, partition.indexOf('-'))
}
