/**
 * The interfaces of the state store: `Store` for state machines, `StoreBackend` for the durable layer, and the reads that both
 * have.
 *
 * Keys are compared as unsigned bytes. A key has 1 to `keySizeMax` bytes, a value at most 2^31 - 1. index.ts has the rules for
 * the ownership of bytes.
 */
export type TableName = 'meta' | 'links' | 'history' | 'revisions' | 'leases' | 'sessions' | 'jobs'
export const tableNames: readonly TableName[] = [
  'meta',
  'links',
  'history',
  'revisions',
  'leases',
  'sessions',
  'jobs',
]

/** The limit of LMDB. The kv module shortens longer keys of clients so that their order stays the same. */
export const keySizeMax = 1978

/** The keys with first <= key < end. A missing bound is open. */
export type KeyRange = { first?: Uint8Array; end?: Uint8Array; reverse?: boolean; limit?: number }
export type Pair = { key: Uint8Array; value: Uint8Array }
/** Returns false to stop the scan. */
export type VisitPair = (key: Uint8Array, value: Uint8Array) => boolean

/** The changes of one table in one commit, in key order, each key once. `undefined` removes the key. */
export type TableChanges = {
  table: TableName
  changes: readonly { key: Uint8Array; value: Uint8Array | undefined }[]
}
export type Batch = readonly TableChanges[]

/** Size on the disk: `total` includes free pages and reserved space, `used` does not. `jobs` is that table's part of it. */
export type StoreSize = { total: number; used: number; jobs: number }

export interface StoreReader {
  get(table: TableName, key: Uint8Array): Uint8Array | undefined
  /** Like `get`, but returns a borrowed value: the next read of any kind can overwrite it. */
  peek(table: TableName, key: Uint8Array): Uint8Array | undefined
  /**
   * Returns pairs in key order, lazily. They show the state at the creation of the iterator or a later one. The caller must
   * finish within the same turn and must not write meanwhile. Long reads are split into slices.
   */
  range(table: TableName, range: KeyRange): IterableIterator<Pair>
  /**
   * Calls `visit` for the pairs of the range in key order, until it returns false. Returns true if it never did. All pairs show
   * one state. `visit` may read but not write. Its value is borrowed: it is valid until the next read or the end of the call.
   */
  scan(table: TableName, range: KeyRange, visit: VisitPair): boolean
}

/** The durable layer. It runs one commit at a time. Reads show all committed batches, and possibly the one in progress. */
export interface StoreBackend extends StoreReader {
  /**
   * Commits the whole batch; after a crash it is there completely or not at all. Resolves when it is durable. Batches become
   * durable in order. After an error (`disk-failed`, `disk-full`) nothing of the batch is there. Keeps no reference to a value.
   */
  commit(batch: Batch): Promise<void>
  /** Empties all tables durably, before a snapshot is installed. */
  clear(): Promise<void>
  /** A batch is part of `used` when its commit has resolved. Until then, `Store.pending` counts it. */
  sizeBytes(): StoreSize
  /** Gives up the disk space that is reserved for the next commits. */
  releaseReserve?(): Promise<void>
  close(): Promise<void>
}

/** The store as a state machine uses it. */
export interface Store extends StoreReader {
  put(table: TableName, key: Uint8Array, value: Uint8Array): void
  delete(table: TableName, key: Uint8Array): void
  /** Operations and bytes that are not durable yet. The caller slows down when they pass its limit. */
  readonly pending: { operations: number; bytes: number }
  /**
   * Returns the writes since the last batch. The caller commits them and then calls `flushed`. Returns undefined if there are
   * none, or if the last batch is still being committed.
   */
  takeBatch(): Batch | undefined
  /** Must be called when the batch is durable. The overlay then drops it. */
  flushed(): void
  /** Drops all pending writes. Called after `backend.clear` and before a snapshot is loaded. */
  discard(): void
}
