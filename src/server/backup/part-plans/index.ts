/**
 * backup/part-plans: what the restore of one part into a running cluster will do, or why it must not begin.
 *
 * Files in reading order: `plan`, `room`, `resumption`, then one for each kind of part.
 */
export {
  type KeyFacts,
  type KeyFate,
  type KeySurvey,
  keyFateOf,
  leaseFateOf,
  missingKeysText,
  planKeys,
} from './key-plan.ts'
export { counted, type Plan, type PlanOptions, shownName, sizeText } from './plan.ts'
export { missingQueueText, planOldQueue, planQueue } from './queue-plan.ts'
export {
  type DatabaseSurvey,
  databaseName,
  type FoundDatabase,
  missingDatabaseText,
  planDatabase,
  type RedisDatabase,
} from './redis-plan.ts'
export { lostProgressText, resumptionOf, type SavedSource, type UnfinishedRestore } from './resumption.ts'
export { type Rooms, roomsOf } from './room.ts'
export { missingTopicText, planTopic } from './topic-plan.ts'
