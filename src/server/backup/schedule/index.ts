/**
 * backup/schedule: which member of the core runs the continuous backup, and when. The member holds a lease in the catalog, and
 * another one takes over when that is no longer renewed. A member that stops demands a last increment through the same entry.
 *
 * Files in reading order: `backup-record` (the entry of the catalog, and its rules) with `marks`, `backup-schedule`.
 */

export type { Progress } from './backup-record.ts'
export { type BackupLease, BackupSchedule, type RunBackup } from './backup-schedule.ts'
export { isOwnMark, markOf } from './marks.ts'
