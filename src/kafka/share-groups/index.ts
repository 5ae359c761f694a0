/**
 * kafka/share-groups: the rules by which the members of a share group get the records of a partition. In a consumer group, a
 * partition belongs to one member. In a share group, all members take records from it, and acknowledge each record. So the group
 * is a work queue. The module is pure: the time is an argument.
 *
 * Terms
 * - to hold a record: to work on it. No other member gets it until the lock of the holder expires.
 * - delivery: a member gets a record. The first one has the count 1.
 * - done: acknowledged or abandoned. Such a record is never delivered again.
 * - dead: abandoned, and still to be copied to a dead-letter topic.
 *
 * Invariants
 * 1. A record has one holder at most, and only its holder can acknowledge it.
 * 2. A record that is done stays so. The saved state has it, so it also stays so after a change of the leader.
 * 3. A record is delivered `deliveriesMax` times, and after a change of the leader in its last delivery once more. Then it is
 *    abandoned.
 * 4. Memory depends on the number of records that are not done (`openMax`), and not on how far they are apart.
 *
 * The saved state has no holders, and counts what they hold as delivered. So the next leader of the partition delivers it again
 * with a higher count. A count of 1 therefore proves that no member has seen the record before. In a group with a
 * redelivery delay, a renewal takes back a record that waits: so a member keeps its work through a change of the leader.
 *
 * The members of a group, and what they subscribe to, are in `consumer-groups`, with the members of all other groups.
 *
 * Files in reading order: `delivery` (states of a record, limits), `share-partition` (the rules), `offset-ranges` (a state for
 * each of many records), `state-codec` (docs/internals/formats/consumer-group.md).
 *
 * Sources: KIP-932 (share groups), KIP-1191 (dead letters), and the message definitions of Kafka 4.2.
 */
export { newShareCounts, type ShareCounts, type ShareLimits } from './delivery.ts'
export {
  type DeadRecords,
  type DeliveredRecords,
  SharePartition,
  type StoredBatch,
} from './share-partition.ts'
export { decodeSharePartition, startOfShare } from './state-codec.ts'
