/**
 * kafka/state: the state machine of a partition group, which holds partitions of topics. A command appends record batches as
 * clients sent them. The state machine decides their offsets, recognises duplicate batches, and says what the partition files
 * have to contain. It also keeps the offsets that consumer groups commit, and how far share groups are.
 *
 * Terms
 * - batch: records that a client sent together, in Kafka's format. It is stored, replicated and read as a whole.
 * - partition: a sequence of batches. Each record has an offset in it. The start can move forward, the end only grows.
 * - segment: a file of a partition.
 * - partition files: a second copy of the batches, from which clients read. The log already made each batch durable.
 * - recent batches: the last batches of all partitions, in memory.
 * - producer: a client that numbers its records, so that a retried batch is stored once.
 * - transaction: batches in several partitions, of which consumers of committed records see all or none. It has a number. Its
 *   coordinator decides its outcome; then each partition gets a marker, a batch that clients do not show.
 * - transactional producer: a producer with transactions. Its epoch grows, so that requests of the past are recognised.
 * - slot: a hash bucket of consumer group ids and transactional ids. The partition group that owns it is their coordinator.
 * - staged offsets: offsets of a transaction that wait for its outcome at the coordinator of their consumer group.
 * - delivery: the records of an etcd transaction. Group 0 has committed them, and they wait in its outbox for this group.
 * - settings: what the catalog said about a topic or a share group at its last change. A deleted topic has a tombstone.
 * - hold: keeps deleted records and delays compaction while a backup reads. It expires unless the backup renews it.
 * - group clock: for how long the group has been in use. It tells what is old, because wall clocks can jump.
 *
 * Invariants
 * 1. A partition has only committed batches. So its end is the high-water mark, and no batch is ever taken back.
 * 2. Offsets, segments and refusals depend only on the commands. All replicas have the same files.
 * 3. An accepted batch is in memory until it is durable in the partition files.
 * 4. A refused or duplicate batch changes nothing. Neither does a duplicate marker.
 * 5. A delivery is appended once, and in the order of the log of group 0.
 * 6. After the marker of a transaction, its partition accepts no more batches of it.
 * 7. A split gives a partition away with all its state. No later command of this group changes it or creates it again.
 * 8. After the tombstone of a topic, its partitions accept no batch. A child gets all settings of its parent.
 * 9. A hold changes no result. A child gets all holds of its parent, and what they keep of its partitions.
 *
 * For callers
 * - `trim` has a result for each partition, because an offset after the end is refused.
 * - Records expire by the group clock (`expiredBefore`). It moves with commands, in a quiet group every five minutes.
 *
 * Files in reading order: `contract` (commands, results, state), `event-log` (the state machine), `record-commands`,
 * `batch-check`, `partition`, `producers`, `partition-transactions`, `deliveries`, `recent-batches`, `file-changes`,
 * `consumer-groups`, `transaction-rules`, `transactions`, `slots`, `staged-offsets`, `coordinator-state`, `splits`, `settings`,
 * `group-clock`, `retention`, `backlog`, `snapshot` with `snapshot-rows`, `restored-batches` and `restored-log` (from a
 * backup), `holds`, `command-codec`.
 */

export { startOfLast, unreadBytes } from './backlog.ts'
export {
  decodeEventCommand,
  encodeEventCommand,
} from './command-codec.ts'
export type {
  AbortedTransaction,
  Append,
  AppendResult,
  CommittedOffset,
  DeliverCommand,
  EventCommand,
  EventResult,
  FileChanges,
  GivenPartitions,
  Mark,
  PartitionName,
  PartitionProducer,
  PartitionState,
  PlacedShare,
  ProducerEpoch,
  SavedShare,
  Segment,
  SegmentAppend,
  Settings,
  StoredOffset,
  TransactionCommand,
  TransactionPartition,
  TransactionResult,
  Trim,
} from './contract.ts'
export { EventLog } from './event-log.ts'
export { clockSteps } from './group-clock.ts'
export type { HoldRequest } from './holds.ts'
export { producersMaxAt } from './producers.ts'
export { SpareSlabs } from './recent-batches.ts'
export { RestoredBatches, type SavedPartition, type UndecidedTransactions } from './restored-batches.ts'
export { RestoredLog } from './restored-log.ts'
export { expiredBefore, type Retention } from './retention.ts'
export { shareSettingsPrefix, topicSettingsPrefix } from './settings.ts'
export { slotCount, slotOf } from './slots.ts'
export { isEnding } from './transaction-rules.ts'
export { refusedTransaction, type TransactionRow } from './transactions.ts'
