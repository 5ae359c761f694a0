/**
 * backup/restore: checks a backup, and creates the data directories of a new cluster from it.
 *
 * Files in reading order: `checked-backup` fetches and verifies a backup for a `restore-time`. `replayed-backup` adds the
 * increments to its base, through a `file-spool`. `restore` and `restore-member` create the directory of one member.
 * `saved-parts` opens a backup for one part, which `saved-topic`, `saved-jobs` with `saved-old-queue`, `saved-prefix` or
 * `saved-redis` reads for `backup/parts`. `warnings` has what the operator is told. `carried-parts` reads the data of offline
 * groups for the next base.
 */

export { withCarriedParts } from './carried-parts.ts'
export { type CheckedBackup, checkBackup, fetchBackup } from './checked-backup.ts'
export { restoreBackup } from './restore.ts'
export { type NewMember, type RestoredMember, reserveDirectory, restoreMember } from './restore-member.ts'
export { gapWarning, parseRestoreTime, timeText } from './restore-time.ts'
export { readSavedQueue, requireOwnTopic } from './saved-jobs.ts'
export {
  readStateInStore,
  type SavedPart,
  type SavedState,
  stateInDirectory,
} from './saved-parts.ts'
export { readSavedPrefix } from './saved-prefix.ts'
export { readSavedRedis } from './saved-redis.ts'
export { readSavedTopic } from './saved-topic.ts'
export { ageWarning } from './warnings.ts'
