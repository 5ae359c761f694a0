/**
 * kafka/client: the client side of the Kafka protocol. The command line uses it, and so does a node for its webhooks and its web
 * console. It works with Quorate and Kafka.
 *
 * Invariants
 * 1. Every request has a deadline. A failed request is retried until then if its error is retriable and a retry is harmless.
 * 2. A record that `Producer` acknowledged is in the topic exactly once.
 * 3. `RecordReader` returns the records of a partition in their order, without gaps and without those of aborted transactions.
 * 4. `Consumer` commits only what its caller has finished, and reports each record that it leaves out. It gives up partitions only
 *    when the caller asks for the next event, so a transaction can still commit their offsets.
 *
 * Files in reading order: `calls` (requests that the client knows), `refusals` (errors in responses), `broker-connection`,
 * `login`, `client` (leaders, retries), `topics`, `acls`, `producer`, `record-reader`, `groups`; `assignors`,
 * `group-member`, `progress`, `start-positions` and `consumer`; `share-session`, `share-consumer`, `share-groups`; `delete-records`.
 *
 * Not included: transactions, and compression of what is sent. The caller supplies TLS with its network, SCRAM as a
 * `ClientLogin`, and decompression (`kafka/compression`).
 *
 * Sources: the protocol guide of Apache Kafka 4.2; KIP-98 (idempotent producers, aborted transactions), KIP-447 (stable offsets).
 */
export { type AccessRule, accessRules, createAccessRule, deleteAccessRule } from './acls.ts'
export { type ClusterTopic, KafkaClient, type TopicPartition } from './client.ts'
export { Consumer, type ConsumerEvent, type ConsumerOptions } from './consumer.ts'
export { deleteRecords } from './delete-records.ts'
export { type Generation, GroupMember } from './group-member.ts'
export { configureGroup, groupSettings } from './group-settings.ts'
export {
  commitOffsets,
  committedOffsets,
  deleteGroup,
  describeGroup,
  type GroupOffsets,
  groupLag,
  type Lag,
  listGroups,
} from './groups.ts'
export { type ClientLogin, passwordLogin, tokenLogin } from './login.ts'
export { Producer } from './producer.ts'
export { type Position, type ReadOptions, type ReceivedRecord, RecordReader } from './record-reader.ts'
export { ShareConsumer } from './share-consumer.ts'
export { describeShareGroup, moveShareGroup, type ShareGroup } from './share-groups.ts'
export type { HeldRecord } from './share-session.ts'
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
