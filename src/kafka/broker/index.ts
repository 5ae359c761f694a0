/**
 * kafka/broker: the topics on this node. It does not decode requests, but it stores Kafka's record batches, and its results carry
 * Kafka's error codes.
 *
 * Terms
 * - partition group (`PartitionGroup`): a Raft group that holds many partitions. Formats, metrics and log events call it an event
 *   group. Until the planner is active, every member of group 0 runs it.
 * - topic table: the topics, partition groups and brokers in the catalog of group 0.
 * - coordinator: a partition group with slots of consumer groups and transactions. The first one has all until it splits.
 *
 * Invariants
 * 1. An append is acknowledged when it is durable in the logs of a majority and applied here.
 * 2. A partition is served only by the leader of its partition group, and only when that has applied everything that earlier
 *    leaders acknowledged. `replica-reads` is the exception: it shows a prefix of that.
 * 3. A transaction has the same outcome in all partitions, whatever fails while it ends.
 * 4. Members may have compacted a partition up to different offsets. Each has the newest record of every key.
 * 5. Records of an etcd transaction are appended if and only if the keys were changed, and in the order of their revisions.
 * 6. Partitions are deleted when their topic is known to be deleted, never because this node does not know it yet.
 * 7. The offsets of a transaction have its outcome, also at another coordinator.
 * 8. A deletion of a topic, or a change of the settings of a topic or a share group, is acknowledged when the logs of all groups
 *    that it affects have it. This needs cluster version 6.
 *
 * The parts, of which each imports only those before it: `contract/` (the interface), `metadata/` (the entries of the catalog),
 * `partitions/` (the partition groups), `placement/`, `changes/` (of topics and settings), `consumers/`, `transactions/`,
 * `backups/`, `restores/`, `cleanup/`.
 *
 * Files in reading order: `broker` implements the interface with these parts. `coordination` builds those that work across
 * partition groups. `waiters` and `append-listeners` have the calls that wait.
 *
 * The record batches on disk are in `kafka/segments`.
 */

export type { BackupHold, Increment, OpenTopics } from './backups/index.ts'
export { type BrokerOptions, TopicBroker } from './broker.ts'
export type { CommittedPage, CommittedRecord } from './consumers/index.ts'
export {
  type Append,
  type Assignments,
  type BacklogStore,
  type Broker,
  type BrokerAddress,
  type Configuration,
  type FoundRecord,
  type GroupStore,
  groupOf,
  type PartitionLeader,
  type PartitionReplicas,
  partitionName,
  type ReassignmentStore,
  type RecordRules,
  type RefusedRecords,
  type ReplicaReads,
  type ShareProgress,
  type ShareStore,
  type Topic,
  type TopicConfiguration,
  type TransactionStore,
  topicIdOf,
} from './contract/index.ts'
export { allowedTimestamps, hasPolicy } from './metadata/index.ts'
export { type PartitionGroup, storedBatchBytesMax, type TrafficCounts } from './partitions/index.ts'
export type { Outbox, TopicRecord } from './transactions/index.ts'
