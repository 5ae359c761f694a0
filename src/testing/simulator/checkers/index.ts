/**
 * simulator/checkers: what clients have recorded, and the checks of it. A checker is a function of a history. It knows neither
 * the simulated cluster nor its loads.
 *
 * Files in reading order:
 * - Keys: `history`, `kv-model`, `check-kv`, `check-transactions` with `transaction-steps` and `cycles`, `check-watch`,
 *   `check-session`, `check-lease`, `check-owners`.
 * - Jobs: `check-receipts`.
 * - Topics: `check-topics`, `check-topic-transactions`, `check-linked-records`, `check-group-members`, `check-topic-changes`,
 *   `check-group-changes`.
 * - Always-writable Redis: `redis-history`, and `check-redis` with `check-redis-strings`, `check-redis-counters`,
 *   `check-redis-items` and `check-redis-locks`.
 * - Consistent Redis: `consistent-history`, `consistent-model`, `check-consistent` with `check-linearizable`, `check-workers`,
 *   `check-cache`, `check-database-changes`.
 * - All protocols: `check-expiry`, `check-impatient`, `check-access`.
 */
export { type AccessHistory, checkAccess, type Protocol } from './check-access.ts'
export { type CacheRead, cachePromises, checkCache } from './check-cache.ts'
export { checkConsistent } from './check-consistent.ts'
export {
  changedDatabases,
  checkDatabaseChanges,
  type DatabaseChange,
  type DatabaseHistory,
  type DatabasePhase,
  type KeyWrite,
  otherDatabase,
  type SeenKeys,
} from './check-database-changes.ts'
export { checkDocument, commandsFor, documentKey } from './check-documents.ts'
export { checkExpiry, type ExpiringItem } from './check-expiry.ts'
export {
  type AcknowledgedCommit,
  checkGroupChanges,
  type GroupDeletion,
  type GroupHistory,
  type ShareBeginning,
} from './check-group-changes.ts'
export { checkGroupMembers } from './check-group-members.ts'
export { checkHandover, type DegradedPeriod, type SeenLeader } from './check-handover.ts'
export {
  type ClosedPipeline,
  checkClosedPipeline,
  checkProduceOutcomes,
  checkWrittenKey,
  impatientPromises,
  type ProduceOutcome,
  type WrittenKey,
} from './check-impatient.ts'
export { checkKv, type KvHistory } from './check-kv.ts'
export { checkLeases, type LeasePeace, type LeaseRecord, recordLease } from './check-lease.ts'
export {
  isLinearizable,
  partitionCalls,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
  type SequentialModel,
  searchLinearization,
  type TimedCall,
} from './check-linearizable.ts'
export { checkLinkedRecords } from './check-linked-records.ts'
export { checkOwners, type Ownership } from './check-owners.ts'
export { checkReceipts, type OrderedJob, receiptPromises } from './check-receipts.ts'
export { checkRedis } from './check-redis.ts'
export {
  checkShopQuery,
  type ShopQuery,
  searchPromises,
  shopCommandsFor,
  shopQueries,
  shopVersionKey,
} from './check-search.ts'
export { checkSessions, type NumberedRequest } from './check-session.ts'
export {
  type AcknowledgedWrite,
  type ChangeHistory,
  checkTopicChanges,
  type Phase,
  type SeenPartition,
} from './check-topic-changes.ts'
export { checkTopicTransactions } from './check-topic-transactions.ts'
export {
  type BatchOutcome,
  type Committer,
  checkTopics,
  type Deletion,
  describeTopic,
  type LinkedRecord,
  type MemberGeneration,
  markerValue,
  type OffsetCall,
  type Poll,
  type SeenRecord,
  type SentBatch,
  type SentTransaction,
  type StoredRecord,
  type TopicHistory,
  topicPromises,
} from './check-topics.ts'
export { checkTransactions } from './check-transactions.ts'
export {
  checkWatches,
  type RecordedWatch,
  type ToldEvent,
  type WatchMessage,
  type WatchRequest,
} from './check-watch.ts'
export { checkWorkers, type JobTrial, workerPromises } from './check-workers.ts'
export {
  type AtomicCall,
  type AtomicCommand,
  type AtomicOutcome,
  type AtomicValue,
  type ConsistentHistory,
  describeAtomicCall,
  describeConsistent,
} from './consistent-history.ts'
export {
  type CallOutcome,
  describeRequest,
  type RecordedCall,
  type Sighting,
  type Violation,
} from './history.ts'
export {
  type CompareTarget,
  describeEvent,
  describeResult,
  isInSpan,
  isReadOnly,
  type KeySpan,
  KvModel,
  type ModelCompare,
  type ModelEvent,
  type ModelPair,
  type ModelPut,
  type ModelRequest,
  type ModelResult,
  type ModelTransaction,
  plainRange,
  type RangeVariant,
  type RevisionRecord,
  type SimpleRequest,
  type SimpleResult,
} from './kv-model.ts'
export type {
  AgreedCall,
  AmountCall,
  FinalData,
  ItemCall,
  SessionCall,
  SharedCall,
  SharedHistory,
  TextCall,
} from './redis-history.ts'
