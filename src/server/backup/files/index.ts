/**
 * backup/files: a whole backup as files, and how they are saved. A manifest names one part each for the keys, the topics and the
 * Redis data. The previous backup stays intact until the manifest is replaced. Format: docs/internals/formats/backups.md.
 *
 * What a save reads of a cluster is a `ClusterSource`. A command gets it as a client, and a node from itself.
 *
 * Files in reading order: `save`, `cut`, `manifest`, then `keys-part` with `snapshot-save` and `snapshot-file`, `topics-part`,
 * and `redis-part` with `piece-file`.
 */
export type { ClusterSource, CutPart } from './cluster-source.ts'
export { withCut } from './cut.ts'
export { describeKeys, passwordWarning } from './keys-part.ts'
export {
  contentLines,
  formatFor,
  hasManifest,
  jobsText,
  type Manifest,
  offlineLines,
  partPaths,
  readManifest,
  removeOtherSaves,
  writeManifest,
} from './manifest.ts'
export { frameOf, readPieces } from './piece-file.ts'
export { checkRedis, type RedisParts, type RedisPaths, readRedis, saveRedis } from './redis-part.ts'
export { type SavedCluster, saveInDirectory, saveInStore } from './save.ts'
export { type BackupFile, withBackup } from './snapshot-file.ts'
export { saveSnapshot } from './snapshot-save.ts'
export {
  checkOrder,
  checkTopicDirectory,
  restoredGroups,
  type SavedTopics,
  saveTopicDirectory,
} from './topics-part.ts'
