/**
 * redis-leaderless/store: the local replica of the Redis data, and the quorums of requests on it.
 *
 * Commands change the CRDTs in memory at once. Their updates go into the log of a Raft group that only this node has, many in one
 * entry, and clients get their replies when that entry is durable. Snapshots and log compaction are those of every group.
 *
 * Invariants
 * 1. No reply depends on a change that is not durable.
 * 2. Entries are written one after the other, so changes become durable in the order in which they were made.
 * 3. A change that finds the disk full is kept and retried. Until it is durable, further changes are refused.
 *    After some attempts, so are reads that could show it, and other reads need not wait.
 * 4. Updates from other nodes are merged, logged and acknowledged in the same way. `anti-entropy` has the rules.
 * 5. A snapshot may contain changes that are newer than its index. It counts only when they are durable in the log too.
 *    Merging them again changes nothing.
 * 6. The changes of a command, script or transaction are in one entry, whatever their size. It counts whole or not at all.
 *
 * Files in reading order: `coordinator`, `local-store`, `writer`, `log-entry`, `crdt-machine`, `sweeper`, `unsaved-keys`,
 * `refusals`.
 */

export { areReadsCurrent, Coordinator, type Quorums } from './coordinator.ts'
export { snapshotHead } from './crdt-machine.ts'
export { LocalStore, type LocalStoreOptions } from './local-store.ts'
