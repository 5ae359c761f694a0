/**
 * kafka/broker/cleanup: removes the records that a topic no longer keeps.
 *
 * Files in reading order: `cleanup-schedule` says when the other two run. `housekeeping` deletes expired records and the
 * partitions of deleted topics. `compactor` compacts the partitions of all partition groups. `skipped-time` ages records for a
 * test clock.
 */
export { CleanupSchedule } from './cleanup-schedule.ts'
export { countSkippedTime } from './skipped-time.ts'
