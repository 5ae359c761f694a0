/**
 * streams/state: the committed state of tasks, as a local copy of their changelogs.
 *
 * Invariants
 * 1. A store gets only changes that Kafka has committed. So it has no rollback: an aborted transaction never reaches it.
 * 2. The head names the runs and their changelog offset. After any crash a store is the state at its offset, or damaged.
 * 3. The changes in memory are bounded for all stores of a worker together.
 * 4. Every byte that is read has a checksum.
 * 5. The changelog is the truth. A store that is in doubt is emptied, and one that is unused is removed.
 *
 * A store is a log-structured merge tree (O'Neil and others, 1996) whose log is the changelog, so it never syncs. Keys come in
 * random order, and a B-tree would write a page for each change. Here a full buffer becomes one sorted run, and runs are merged.
 *
 * Files in reading order: `contract`, `folder`, `layers`, `run`, `run-store`, `stores`. `streams/disk` puts them into files.
 */
export type { StateStore, StateStores } from './contract.ts'
export { type Folder, type MemoryFolders, memoryStorage, type Storage } from './folder.ts'
export { memoryStores, Stores } from './stores.ts'
