/**
 * backup: an online backup of the Redis data. The node that the operator calls collects it from the cluster while clients write.
 *
 * Terms
 * - scan: the updates of some slots of one node, in pieces.
 * - source: the node from which a slot is scanned.
 *
 * Invariants
 * 1. Merging all pieces of a scan gives its slots as the source had them at one moment: the end of the scan.
 * 2. Every slot has one source, or the backup fails.
 * 3. The sources have all writes that were acknowledged before the backup began, except those of absent nodes.
 * 4. Updates keep their actors and timestamps, and merging is idempotent. So all nodes of a new cluster can restore the same
 *    pieces.
 * 5. A backup has whole transactions, except those of absent nodes.
 *
 * Files in reading order: `pieces`, `scan`, `messages`, `source`, `remote-scan`, `rounds` with `consistent-cut` and `recording`,
 * `collect`, `follower`, `restore`. `keys` reads the pieces for a conversion to the consistent mode.
 */
export { type BackupPart, collectRedisData, type RedisSummary } from './collect.ts'
export { UpdateFollower } from './follower.ts'
export { keyspaceForReads, type WholeSlots, wholeSlotsOf } from './keys.ts'
export { hasListOrStream, restoredRedisGroup } from './restore.ts'
export { BackupSource } from './source.ts'
