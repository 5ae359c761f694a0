/**
 * groups/recovery: the start of a node from a new, used, damaged or restored data directory. Reasons:
 * docs/internals/design/storage.md.
 *
 * Files in reading order:
 * - `establish-identity` finds out which member this is. `find-cluster` and `lone-start` keep a member that has lost its data
 *   from creating a second cluster.
 * - `open-log`, `open-store`, then `recovery`, which makes the state and the log of a group fit together.
 * - The size of the store: `defragmentation-rules`, `defragmenter`, `defragmenting-backend`, `store-copy`.
 * - Damage: `damage-watch` (until it is repaired), `store-part` (found by a read or the scrub).
 * - Without a running node: `restore-directory` creates a directory from a backup, and `stopped-log` only reads one.
 */
export { DamageWatch, type NodeDamage } from './damage-watch.ts'
export { Defragmenter } from './defragmenter.ts'
export type { DefragmentingBackend } from './defragmenting-backend.ts'
export { establishIdentity, refuseRestoredAlone } from './establish-identity.ts'
export { listenForFormerMembers, noteGrowth } from './lone-start.ts'
export { hasOtherVoters, noteLostTail, openNodeLog } from './open-log.ts'
export { liveKeysOf, openNodeStore, recordCleanClose } from './open-store.ts'
export { recoverGroup } from './recovery.ts'
export { beginRestore, restoreDirectory } from './restore-directory.ts'
export { isMemberDirectory, openMemberLog, type StoppedMemberLog } from './stopped-log.ts'
export { rowsAfter, type SliceLimits } from './store-copy.ts'
export { watchStore } from './store-part.ts'
