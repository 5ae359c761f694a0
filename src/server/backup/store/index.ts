/**
 * backup/store: a series of backups in an object store. Each is a backup directory whose files are objects, and shares the
 * unchanged ones with its predecessor. It appears as a `Disk`, so the code for directories saves and restores it. A
 * continuous backup adds a timeline: a log of increments, in numbered pieces. Its backups are the bases for their replay.
 *
 * Invariants
 * 1. Only the index is ever replaced, by compare-and-swap. A backup exists when the index names it, and is whole by then.
 * 2. A save writes only into a folder of its own. Of the saves that begin at one index, at most one commits. There are no locks,
 *    so a save may pause or die at any point.
 * 3. A backup uses only its own objects and those that its predecessor uses, and the oldest backups expire first. So an object
 *    that has become garbage stays garbage, however late it is removed.
 * 4. Only one cluster adds backups.
 * 5. A piece is created only if its number is free, and only after the one before. So the timeline never forks. After a loss of
 *    its last pieces, it continues from an earlier increment.
 * 6. A cluster continues only after an increment whose mark it has announced. So it has had the state of that increment.
 * 7. A piece is written only where the writer has just found its base. Writes count as saved only while no loss is known.
 * 8. A base has a copy of the data of offline groups, so no expired backup has their last one.
 *
 * Files in reading order: `store-index` (with the rules of retention and choice), `backup-store`, `stored-directory`,
 * `encryption`, `checked-json`. Then `timeline`, `increment-writer`, `continuous-backup`, `pace`, `read-back`,
 * `content-check`. A restore uses `restore-plan` and `clock-steps`. `directory-store` stands in for S3, and `open-store` chooses
 * between them. `offline-text` names the data of offline groups. Format: docs/internals/formats/backups.md.
 */
export { BackupStore, type SaveRequest } from './backup-store.ts'
export { decodeChecked, encodeChecked } from './checked-json.ts'
export { type BackupEvent, backUpContinuously, type ContinuousBackupOptions } from './continuous-backup.ts'
export { readBackupKey } from './encryption.ts'
export { describeOfflinePart } from './offline-text.ts'
export { openBackupStore } from './open-store.ts'
export { planRestore, type RestorePlan, readPlanned, type StateSource } from './restore-plan.ts'
export { isBase, type StoreIndex } from './store-index.ts'
export type { StoredDirectory } from './stored-directory.ts'
