/**
 * kafka/broker/backups: gives the topics of a running cluster to a backup, as of one moment. `server/backup` saves them.
 *
 * Files in reading order: `topic-backups`, with `backup-moment` (the coordinators) and `backup-source` (the replicas).
 * `increment-holds` keeps compaction behind a continuous backup.
 */
export { BackupMoments } from './backup-moment.ts'
export { IncrementHolds } from './increment-holds.ts'
export { type OpenTopics, TopicBackups } from './topic-backups.ts'
