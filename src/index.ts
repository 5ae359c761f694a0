/**
 * The package `quorate` runs a node inside a Node program, or connects to a cluster that runs elsewhere. The node is the same as
 * in the executable. It keeps its data on disk or in memory, and can listen for etcd clients.
 *
 * ```ts
 * import { openQuorate } from 'quorate'
 *
 * const quorate = await openQuorate({ directory: './data' })
 * await quorate.put('greeting', 'hello')
 * const pair = await quorate.get('greeting')
 * console.log(new TextDecoder().decode(pair?.value))
 * await quorate.close()
 * ```
 *
 * The manuals are docs/use/embedding.md and docs/use/client.md, with docs/use/coordination.md for locks, transactions and more.
 */

import { exportClass, QuorateError } from './base/util/index.ts'
import { loadEmbedded } from './lazy.cjs'
import type { Quorate, QuorateOptions } from './sdk/embedded/index.ts'

export type { LogFields, Logger, LogLevel } from './base/io/index.ts'
export type { ErrorCode, LeaseId } from './base/util/index.ts'
export { isQuorateError, QuorateError } from './base/util/index.ts'
export type {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeOperation,
  DeleteRangeResult,
  KeyInterval,
  KeyValue,
  Operation,
  OperationResult,
  PutOperation,
  PutResult,
  RangeOperation,
  RangeResult,
  SortOrder,
  SortTarget,
  TransactionOperation,
  TransactionResult,
  WatchEvent,
} from './etcd/mvcc/index.ts'
export type {
  CallOptions,
  CompareInput,
  DeleteInput,
  DeleteOptions,
  Key,
  KeyOptions,
  KeyStore,
  KeyTransaction,
  KeyValueList,
  Lease,
  LeaseReference,
  LeaseStatus,
  ListOptions,
  OperationInput,
  PutInput,
  PutOptions,
  RangeInput,
  ReadOptions,
  RecordInput,
  RecordTransactionInput,
  RecordTransactionResult,
  StoredRecord,
  TransactionInput,
  WatchOptions,
} from './sdk/api/index.ts'
export type {
  Channel,
  ChannelEvent,
  ChannelOptions,
  ChannelPublisher,
  ChannelSubscription,
  Channels,
} from './sdk/channels/index.ts'
export {
  type Addresses,
  type BrokerClient,
  type ClientOptions,
  type ClientTlsOptions,
  connect,
} from './sdk/client/index.ts'
export type {
  KeyVersions,
  PutVersionOptions,
  Quorate,
  QuorateOptions,
  Version,
  VersionOptions,
  Versions,
} from './sdk/embedded/index.ts'
export type {
  AddedJob,
  AddJobOptions,
  AsJson,
  ChildJob,
  ChildOutcome,
  CreateQueueOptions,
  DeadLetter,
  DeadLetterOptions,
  DrainOptions,
  Job,
  JobCounts,
  JobPage,
  JobPriority,
  JobState,
  JobStatus,
  JobStatusFields,
  Jobs,
  JobsOptions,
  JobWorker,
  KeyLimits,
  ListedJob,
  ListJobsOptions,
  NewJob,
  QueueSettings,
  QueueStats,
  RateLimit,
  ResultOptions,
  RunningJob,
  Schedule,
  ScheduleOptions,
  TransactionKeys,
  WorkOptions,
} from './sdk/jobs/index.ts'
export type { Messaging, SaslMechanism } from './sdk/messaging/index.ts'
export type {
  Client,
  Coordination,
  JsonList,
  Leader,
  Leadership,
  LiveMap,
  LiveMapChange,
  LiveSettings,
  Lock,
  LockOptions,
  OnceOptions,
  Queue,
  QueueJob,
  RegisterOptions,
  Registration,
  WaitOptions,
} from './sdk/recipes/index.ts'
export type {
  BatchOptions,
  Codec,
  ConsumedRecord,
  ConsumeOptions,
  CreateTopicOptions,
  NewRecord,
  Published,
  PublishOptions,
  RecordOptions,
  SchemaOptions,
  SkippedRecords,
  Topic,
  TopicConsumer,
  TopicOptions,
  TopicTransaction,
  TopicTransactionOptions,
} from './sdk/topics/index.ts'
export type { FlagName, ServerStatus } from './server/main/index.ts'

exportClass(QuorateError, 'QuorateError')

/** Opens a node and resolves when it is ready. Errors: `invalid-argument`, and those of a server's start. */
export async function openQuorate(options?: QuorateOptions): Promise<Quorate> {
  return loadEmbedded().openQuorate(options)
}
