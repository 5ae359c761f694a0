/**
 * shared-store: keeps the data of Redis clients on the disk of a member.
 *
 * Commands change the data in memory at once. Their updates go into the log of a group that only this member has, many in one
 * entry, and clients get their answers when that entry is durable. Snapshots and the release of the log are those of every group.
 *
 * Invariants
 * 1. No client sees an answer that depends on a change which is not durable.
 * 2. Entries are written one after the other, so the changes become durable in the order in which they were made.
 * 3. A change that finds the disk full is kept and tried again. Until it is durable, further changes are refused.
 *    After some attempts, so are reads that could show it, and other reads need not wait.
 * 4. What other members send is merged, stored and answered in the same way. `shared-exchange` has the rules.
 * 5. A snapshot may contain changes that are newer than its index. It counts only when they are durable in the log, too.
 *    Merging them again changes nothing.
 * 6. The changes of a command, script or transaction are in one entry, whatever their size. It counts whole or not at all.
 *
 * Files in reading order: `writer`, `log-entry`, `shared-machine`, `sweeper`, `unsaved-keys`, `shared-store`, `copied-store`.
 */

export { areReadsCurrent, Coordinator, type Quorums } from './coordinator.ts'
export { snapshotHead } from './crdt-machine.ts'
export { LocalStore, type LocalStoreOptions } from './local-store.ts'
