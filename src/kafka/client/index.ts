/**
 * kafka/client: the client side of the Kafka protocol. The command line uses it, and so does a node for its webhooks and its web
 * console. It works with Quorate and Kafka.
 *
 * Invariants
 * 1. Every request has a deadline. A failed request is retried until then if its error is retriable and a retry is harmless.
 * 2. A record that `Publisher` acknowledged is in the topic exactly once. One that failed is not, unless the error says
 *    `outcome-unknown`. The same holds for all of a transaction.
 * 3. `RecordReader` returns the records of a partition in their order, without gaps and without those of aborted transactions.
 * 4. `Consumer` commits only what its caller has finished, and reports each record that it leaves out. It gives up partitions
 *    only when the caller asks for the next event, so a transaction can still commit their offsets.
 * 5. A broker that lags moves no client back to fewer partitions, an earlier leader or a replaced topic. Invariant 2 does not
 *    rest on this: `Publisher` never uses a sequence number twice, whatever the metadata says.
 *
 * Files in reading order: `calls` (requests that the client knows), `refusals` (errors in responses), `broker-connection`,
 * `login`, `metadata` (the report of one broker), `known-topics` (the newest of all reports), `client` (leaders, retries),
 * `topics`, `acls`, `outgoing-batch`, `send-queue`, `publisher`, `producer`, `transactional-producer`; `received-batch`,
 * `record-reader`, `groups`; `assignors`, `group-member`, `progress`, `start-positions` and `consumer`; `share-session`,
 * `share-consumer`, `share-groups`; `delete-records`.
 *
 * The caller supplies TLS with its network, SCRAM as a `ClientLogin`, and compression (`kafka/compression`).
 *
 * Sources: the protocol guide of Apache Kafka 4.2; KIP-98 (idempotent producers, aborted transactions), KIP-360 (new epochs),
 * KIP-447 (stable offsets).
 */
export { type AccessRule, accessRules, createAccessRule, deleteAccessRule } from './acls.ts'
export { KafkaClient, type TopicPartition } from './client.ts'
export { Consumer, type ConsumerEvent } from './consumer.ts'
export { type Deletion, deleteRecords } from './delete-records.ts'
export { type Assignment, type Generation, GroupMember } from './group-member.ts'
export { configureGroup, groupSettings } from './group-settings.ts'
export {
  type CommittedPosition,
  commitOffsets,
  committedOffsets,
  deleteGroup,
  deleteOffsets,
  describeGroup,
  type GroupOffsets,
  groupLag,
  type Lag,
  listGroups,
} from './groups.ts'
export type { ClusterTopic } from './known-topics.ts'
export { type ClientLogin, delegatedLogin, passwordLogin, tokenLogin } from './login.ts'
export {
  copyOf,
  costOf,
  type Delivery,
  type OutgoingRecord,
  type Receipt,
  SharedReceipt,
} from './outgoing-batch.ts'
export { Producer } from './producer.ts'
export { Publisher } from './publisher.ts'
export type { ReceivedBatch, ReceivedRecord } from './received-batch.ts'
export { keyOf, type Position, type ReadOptions, RecordReader } from './record-reader.ts'
export { type HeldRecord, ShareConsumer } from './share-consumer.ts'
export { describeShareGroup, moveShareGroup, type ShareGroup } from './share-groups.ts'
export { positionsAt, type Start } from './start-positions.ts'
export {
  configureTopic,
  createTopic,
  deleteTopic,
  findOffsets,
  offsetAt,
  setPartitionCount,
  topicConfiguration,
} from './topics.ts'
export { type Transaction, TransactionalProducer } from './transactional-producer.ts'
