/**
 * backup/parts: writes one part of a backup into a running cluster, as its client.
 *
 * Invariants
 * 1. Nothing changes before `run`.
 * 2. All progress is in the cluster. After an interruption at any point, a new run gives the result of an uninterrupted one.
 * 3. No attempt writes a key that an earlier one has delivered. If it cannot know, it first warns with the key's name.
 *
 * Files in reading order: `part-restore`; `topic-restore`; `saved-queue` and `queue-restore`; `saved-keys`, `key-progress` and
 * `key-restore`; `old-queue-restore`; `last-names`, `saved-database`, `redis-values`, `redis-calls`, `majority-calls`,
 * `redis-progress` and `redis-restore`. Reasons: docs/internals/design/backups.md.
 */
export { prepareKeys } from './key-restore.ts'
export { type OldQueue, prepareOldQueue } from './old-queue-restore.ts'
export type { PartCluster, PartRestore } from './part-restore.ts'
export { prepareQueue } from './queue-restore.ts'
export { type ConnectRedis, RedisCalls } from './redis-calls.ts'
export { prepareDatabase, surveyDatabase } from './redis-restore.ts'
export {
  type Buckets,
  databaseOfImage,
  databaseOfUpdates,
  databasesIn,
  indexCommandsIn,
  type SavedDatabase,
} from './saved-database.ts'
export { type SavedKeys, savedKeysIn } from './saved-keys.ts'
export { type SavedQueue, savedQueueIn } from './saved-queue.ts'
export { prepareTopic } from './topic-restore.ts'
