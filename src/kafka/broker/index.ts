/**
 * kafka/broker: the topics on this node. It does not decode requests, but it stores Kafka's record batches, and its results carry
 * Kafka's error codes.
 *
 * Terms
 * - partition group (`PartitionGroup`): a Raft group that holds many partitions. Formats, metrics and log events call it an
 *   partition group. Unless it is placed, every member of group 0 runs it.
 * - topic table: the topics, partition groups and brokers in the catalog of group 0.
 * - coordinator: a partition group with slots of consumer groups and transactions. The first one has all until it splits.
 *
 * Invariants
 * 1. An append is acknowledged when it is durable in the logs of a majority and applied here.
 * 2. A partition is served only by the leader of its partition group, and only when that has applied everything that earlier
 *    leaders acknowledged. `replica-reads` is the exception: it shows a prefix of that.
 * 3. A transaction has the same outcome in all partitions, whatever fails while it ends.
 * 4. Members may have compacted a partition differently far. Each has the newest record of every key.
 * 5. Records of a transaction on keys are appended if and only if the keys were changed, and in the order of their revisions.
 * 6. Partitions are deleted when their topic is known to be deleted, never because this node does not know it yet.
 * 7. The offsets of a transaction have its outcome, also at another coordinator.
 * 8. A deletion of a topic, or a change of the settings of a topic or a share group, is acknowledged when the logs of all groups
 *    that it affects have it. This needs cluster version 6.
 *
 * Files in reading order:
 * - `contract`: the interface. `broker` implements it.
 * - `topic-table`: the entries of the catalog
 * - `broker-view`: brokers, leaders and replicas as clients see them, with the rules of `shown-replicas`
 * - `configuration-table`: the configurations of consumer groups and the quotas of clients, also in the catalog
 * - `placement`: the rules that spread partitions over partition groups, and these over the members. `group-planner` applies
 *   them, or `placed-groups` once placement is active. `topic-changes` creates and changes topics.
 * - `unfinished-changes` takes a change to the groups that it affects. `logged-settings`: how they keep and follow it
 * - `reassignments` with `reassignment-rules`: partitions on the brokers that a client has chosen
 * - `partition-groups` starts the groups. `partition-group` is one of them: its log, its state and its files.
 * - `read-ahead`: the next batches from the files, before a consumer asks for them
 * - `split-part`: what the child of a split gets. `partition-splitter` proposes the split and records it in the catalog.
 * - `batch-inspector` reads inside batches, for searches by time and for `record-check`. `append-commands` packs batches.
 *   `producer-room` limits the producers that they may add, and `stored-batches` finds the retries of forgotten ones.
 * - `group-access`: a partition group, here or elsewhere. `coordination` builds the following parts on it.
 * - `coordinators`, `group-slots`: which group has which slots. `coordinator-store`: their consumer groups
 * - `producer-ids`: the one counter for them, in the first group
 * - `share-store`: how far share groups are in partitions
 * - `transaction-coordinator`: ends transactions across partition groups; `joined-partitions` saves it calls
 * - `backlogs`: the records that consumer groups have not read, by their `committed-offsets`. `end-offsets`: for their lag
 * - `outbox`: appends the records of transactions on keys; `topic-records` makes batches of them, `outbox-queues` sorts them
 * - `topic-backups`: the topics for a backup, with `backup-moment` (the coordinators) and `backup-source` (the replicas)
 * - `housekeeping`: deletes expired records and the partitions of deleted topics
 * - `waiters`, `append-listeners`: calls that wait. `traffic`: counters for the metrics
 * - `compactor`: compacts the partitions of all partition groups. `topic-cleanup`: the retention settings of a topic
 * - `cleanup-schedule`: when housekeeping and compaction run
 *
 * The record batches on disk are in `kafka/segments`.
 */
export { storedBatchBytesMax } from './append-commands.ts'
export { type BrokerOptions, TopicBroker } from './broker.ts'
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
  type ReplicaReads,
  type ShareProgress,
  type ShareStore,
  type Topic,
  type TopicConfiguration,
  type TransactionStore,
  topicIdOf,
} from './contract.ts'
export type { Outbox } from './outbox.ts'
export type { PartitionGroup } from './partition-group.ts'
export type { RecordRules, RefusedRecords } from './record-check.ts'
export type { OpenTopics } from './topic-backups.ts'
export { hasPolicy } from './topic-cleanup.ts'
export type { TopicRecord } from './topic-records.ts'
export type { TrafficCounts } from './traffic.ts'
