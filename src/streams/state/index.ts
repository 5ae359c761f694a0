/**
 * streams/state: the committed state of tasks, as a local copy of their changelogs.
 *
 * Invariants
 * 1. A store gets only changes that Kafka has committed. So it has no rollback: an aborted transaction never reaches it.
 * 2. A batch has all changes since the last one, and their changelog offset. After any crash a store is the state at its offset.
 * 3. The changes in memory are bounded for all stores of a worker together.
 * 4. The changelog is the truth. A store that is in doubt is emptied, and one that is unused is removed.
 *
 * Files in reading order: `contract`, `buffered-store`, `stores`. `streams/disk` puts them on LMDB.
 */
export type { StateStore, StateStores } from './contract.ts'
export { memoryStores, type Storage, Stores } from './stores.ts'
