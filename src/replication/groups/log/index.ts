/**
 * groups/log: the path of a command through the log of one group. It is proposed, stored and applied.
 *
 * Files in reading order:
 * - `proposals`: the writes that wait, and the payload of a log entry. `logged-entry` shows one to people.
 *   `sent-entries` frees the memory of large ones.
 * - `storage-queue` writes the entries, `disk-watch` reports a disk that hangs, and `space-watch` stops before it is full.
 * - `applier` applies committed entries, and makes the result durable.
 * - `replica-comparison` finds a state that differs from the others. `state-condition` says whether the state can be used.
 */
export { Applier, StoreFlusher } from './applier.ts'
export { DiskWatch } from './disk-watch.ts'
export { type LoggedEntry, loggedEntry } from './logged-entry.ts'
export { decodeEnvelope, entryHeadBytes, type Incarnation, Proposals } from './proposals.ts'
export { ReplicaComparison } from './replica-comparison.ts'
export { SentEntries } from './sent-entries.ts'
export { SpaceWatch } from './space-watch.ts'
export { StateCondition } from './state-condition.ts'
export { StorageQueue } from './storage-queue.ts'
