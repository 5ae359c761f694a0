/**
 * sdk/topics: typed topics for Node programs, on Quorate or Kafka. It checks arguments and converts values; the protocol is in
 * kafka/client.
 *
 * Files in reading order: `contract` (the types that programs use), `topic`, `formats` (the codecs of values),
 * `new-records`, `transactions`, `link` (the client that all topics of a program share, and its end).
 * Schemas: `schema-options`, `held-records` (the order of records that wait for the registry).
 * Consuming: `consumer-contract`, `consume-options`, `consumer`, `consumed-records`, `sparse-warnings`.
 */
export type {
  BatchOptions,
  ConsumedRecord,
  ConsumeOptions,
  SkippedRecords,
  TopicConsumer,
} from './consumer-contract.ts'
export type {
  Codec,
  CreateTopicOptions,
  NewRecord,
  Published,
  PublishOptions,
  RecordOptions,
  SchemaOptions,
  Topic,
  TopicOptions,
  TopicTransaction,
  TopicTransactionOptions,
} from './contract.ts'
export { readFormat } from './formats.ts'
export { type BrokerRoute, KafkaLink, type PendingCalls } from './link.ts'
export { recordFields, recordOf } from './new-records.ts'
export { readSchema } from './schema-options.ts'
export { SparseWarnings } from './sparse-warnings.ts'
export { OpenTopic } from './topic.ts'
export { TopicTransactions } from './transactions.ts'
