/**
 * kafka/broker/backups: gives the topics of a running cluster to a backup, as of one moment. `server/backup` saves them.
 *
 * Files in reading order: `topic-backups`, with `backup-moment` (the coordinators) and `backup-source` (the replicas).
 * `backup-hold` is the hold of one backup, and `replica-holds` has those in the replicas of this node. Their rules are in
 * `holds` of `kafka/state`.
 */
export type { BackupHold } from './backup-hold.ts'
export { BackupMoments } from './backup-moment.ts'
export { ReplicaHolds } from './replica-holds.ts'
export { type Increment, type OpenTopics, TopicBackups } from './topic-backups.ts'
