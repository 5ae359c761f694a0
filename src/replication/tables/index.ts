/**
 * tables: an ordered key-value store for the state of a group. A state machine reads and writes it; a backend makes it
 * durable.
 *
 * The store has two layers. The *backend* is durable and slow to commit. There is one on LMDB (`lmdb`) and one in memory,
 * for simulation. The *overlay* (`createStore`) is a write buffer in front of it. It accepts every write immediately and gives
 * the collected writes to the backend as one batch. So applying an entry never waits for a disk.
 *
 * Terms. A *table* is a named key space. A *batch* is the content of one commit. Writes that are not durable yet are *pending*:
 * they are in the *active* layer, or in the *flushing* layer while their batch is being committed.
 *
 * Invariants
 * 1. A read returns the newest value: from the active layer, then the flushing layer, then the backend. A tombstone in a newer
 *    layer hides a pair in an older one.
 * 2. The backend shows only whole batches, in the order of their commits. After a crash it has a prefix of them.
 * 3. The overlay shows the flushing layer until `flushed`. So reads do not depend on the progress of the commit.
 * 4. Written bytes are kept without a copy, so the caller must not change them. A read returns bytes that the caller can keep,
 *    except for borrowed ones (`peek`, `scan`), which are valid until the next read.
 * 5. All layers are always in unsigned byte order. No range and no batch has to be sorted, so none causes a pause.
 * 6. A node uses its backend through `CheckedBackend`. A read that meets a damaged row throws, and never returns a part of it.
 *
 * Files in reading order: `contract`, `overlay`, `checked-backend` with `slices`, `memory-backend`. test/support/tables checks
 * any backend.
 *
 * Not included: transactions and snapshots that last longer than a turn (there is one writer, and long reads are split into
 * slices), and a limit for pending writes (the caller that applies entries decides when to wait).
 *
 * Sources: LMDB (one writer, readers that see one moment, commits that are whole or absent); O'Neil et al., "The Log-Structured
 * Merge-Tree", 1996, section 2, for the memory component in front of a larger one.
 */
export { CheckedBackend, lacksChecksums, storedValue } from './checked-backend.ts'
export {
  type Batch,
  type KeyRange,
  keySizeMax,
  type Pair,
  type Store,
  type StoreBackend,
  type StoreReader,
  type StoreSize,
  type TableChanges,
  type TableName,
  tableNames,
  type VisitPair,
} from './contract.ts'
export { createMemoryBackend, type MemoryBackend } from './memory-backend.ts'
export { createStore, OrderedEntries } from './overlay.ts'
export { rangeInSlices } from './slices.ts'
