/**
 * redis-backup: Redis data in backups. The member that the operator asks collects it from the cluster while clients write.
 *
 * Terms
 * - scan: the updates of some slots of one member, in pieces.
 * - source: the member whose scan has a slot.
 *
 * Invariants
 * 1. Who merges all pieces of a scan has its slots as they were on the source at one moment: the end of the scan.
 * 2. Every slot has one source, or the backup fails.
 * 3. The sources have all writes that were acknowledged before the backup began, except those of the absent members.
 * 4. Updates keep their actors and stamps. So all members of a new cluster can start from the same pieces: merging them again
 *    changes nothing.
 *
 * Files in reading order: `scan`, `messages`, `source`, `collect`, `restore`. Format: docs/internals/formats/full-backup.md.
 */
export { type BackupPart, collectRedisData, type RedisSummary } from './collect.ts'
export { hasListOrStream, restoredRedisGroup } from './restore.ts'
export { BackupSource } from './source.ts'
