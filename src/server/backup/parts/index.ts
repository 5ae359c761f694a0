/**
 * backup/parts: writes one part of a backup into a running cluster, as its client.
 *
 * Invariants
 * 1. Nothing changes before `run`.
 * 2. All progress is in the cluster. After an interruption at any point, a new run gives the result of an uninterrupted one.
 *
 * Files in reading order: `part-restore`, then one for each kind of part. Reasons: docs/internals/design/backups.md.
 */
export type { PartCluster, PartRestore } from './part-restore.ts'
export { prepareTopic } from './topic-restore.ts'
