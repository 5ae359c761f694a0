import { compareBytes, crc32c, present } from '../../base/util/index.ts'
import type {
  KeyRange,
  Pair,
  Store,
  StoreReader,
  TableName,
  VisitPair,
} from '../../replication/tables/index.ts'
import { recordSize } from './rows.ts'

/** All tables except `meta`, whose only row holds the content hash and so cannot be part of it. */
export type StateTable = Exclude<TableName, 'meta'>
export const stateTables: readonly StateTable[] = [
  'links',
  'history',
  'revisions',
  'leases',
  'sessions',
  'jobs',
]

const tableSeed: Readonly<Record<StateTable, number>> = {
  links: 0x6c69_6e6b,
  history: 0x6869_7374,
  revisions: 0x7265_7669,
  leases: 0x6c65_6173,
  sessions: 0x7365_7373,
  jobs: 0x6a6f_6273,
}

/** Hash of a row. It depends only on table, key and value. */
export function rowHash(table: StateTable, key: Uint8Array, value: Uint8Array): number {
  return scramble(crc32c(value, crc32c(key, tableSeed[table])))
}

/** Hash of the record in a row of `revisions`, which is equal on all replicas. */
export function recordHash(key: Uint8Array, row: Uint8Array): number {
  return scramble(recordChecksum(key, row))
}

function recordChecksum(key: Uint8Array, row: Uint8Array): number {
  return crc32c(row, crc32c(key, tableSeed.revisions), 0, recordSize(row))
}

/** Rows that belong to the state, and that the store does not have yet. */
export interface DeferredRows {
  /** Number of keys with deferred rows. */
  readonly count: number
  get(table: TableName, key: Uint8Array): Uint8Array | undefined
  /** Returns iterators over the deferred rows in `range`. Each has the direction of the range, and ignores its limit. */
  ranges(table: TableName, range: KeyRange): Iterator<Pair>[]
}

export type BeforeWrite = (
  table: StateTable,
  key: Uint8Array,
  old: Uint8Array | undefined,
  isDeletion: boolean,
) => void

/**
 * All writes to the state go through this class. It maintains `rowCount`, the number of rows, and `contentHash`, the
 * sum of their hashes, which does not depend on their order. The caller of a write passes the old value of the row
 * (undefined when there is none), which it always knows.
 *
 * Reads include the deferred rows. These count for `rowCount` and `contentHash` only when they are written.
 */
export class Tables implements StoreReader {
  contentHash = 0
  rowCount = 0
  /** Called before each write. Set while a snapshot copies tables that change meanwhile. */
  beforeWrite: BeforeWrite | undefined
  /** The running scrub, if any. It is notified of each write. */
  scrub:
    | { written(table: StateTable, key: Uint8Array, hashChange: number, rowChange: number): void }
    | undefined
  readonly #store: Store
  readonly #deferred: DeferredRows

  constructor(store: Store, deferred: DeferredRows) {
    this.#store = store
    this.#deferred = deferred
  }

  /** Called after the store was emptied. */
  clear(): void {
    this.contentHash = 0
    this.rowCount = 0
  }

  get(table: TableName, key: Uint8Array): Uint8Array | undefined {
    return this.#deferredRow(table, key) ?? this.#store.get(table, key)
  }

  peek(table: TableName, key: Uint8Array): Uint8Array | undefined {
    return this.#deferredRow(table, key) ?? this.#store.peek(table, key)
  }

  range(table: TableName, range: KeyRange): IterableIterator<Pair> {
    const stored = this.#store.range(table, range)
    return this.#deferred.count === 0
      ? stored
      : merged([stored, ...this.#deferred.ranges(table, range)], range)
  }

  scan(table: TableName, range: KeyRange, visit: VisitPair): boolean {
    if (this.#deferred.count === 0) return this.scanWritten(table, range, visit)
    for (const { key, value } of this.range(table, range)) if (!visit(key, value)) return false
    return true
  }

  /** As `scan`, without the deferred rows. */
  scanWritten(table: TableName, range: KeyRange, visit: VisitPair): boolean {
    return this.#store.scan(table, range, visit)
  }

  #deferredRow(table: TableName, key: Uint8Array): Uint8Array | undefined {
    return this.#deferred.count === 0 ? undefined : this.#deferred.get(table, key)
  }

  /** Writes a row and returns its hash. */
  put(table: StateTable, key: Uint8Array, value: Uint8Array, old: Uint8Array | undefined): number {
    this.beforeWrite?.(table, key, old, false)
    const hash = rowHash(table, key, value)
    if (old === undefined) this.#count(table, key, hash, 1)
    else this.#count(table, key, hash - rowHash(table, key, old), 0)
    this.#store.put(table, key, value)
    return hash
  }

  /** Adds a row of `revisions` and returns its `recordHash`. */
  putRevision(key: Uint8Array, row: Uint8Array): number {
    this.beforeWrite?.('revisions', key, undefined, false)
    const record = recordChecksum(key, row)
    this.#count('revisions', key, scramble(crc32c(row, record, recordSize(row))), 1)
    this.#store.put('revisions', key, row)
    return scramble(record)
  }

  delete(table: StateTable, key: Uint8Array, old: Uint8Array): void {
    this.beforeWrite?.(table, key, old, true)
    this.#count(table, key, -rowHash(table, key, old), -1)
    this.#store.delete(table, key)
  }

  /** Deletes a row that must exist, when the caller does not have its value. */
  deletePresent(table: StateTable, key: Uint8Array): void {
    this.delete(table, key, present(this.get(table, key), `a required row of ${table} is missing`))
  }

  /** Deletes all rows whose keys begin with `prefix`. */
  deletePrefix(table: StateTable, prefix: Uint8Array): void {
    const rows = [...this.range(table, prefixRange(prefix))]
    for (const row of rows) this.delete(table, row.key, row.value)
  }

  #count(table: StateTable, key: Uint8Array, hashChange: number, rowChange: number): void {
    this.contentHash = (this.contentHash + hashChange) >>> 0
    this.rowCount += rowChange
    this.scrub?.written(table, key, hashChange, rowChange)
  }
}

/** Merges ranges that have no key in common. */
function* merged(sources: readonly Iterator<Pair>[], range: KeyRange): Generator<Pair, void, void> {
  const direction = range.reverse === true ? -1 : 1
  const heads = sources
    .map((source) => ({ source, pair: source.next().value as Pair }))
    .filter(({ pair }) => pair !== undefined)
  for (let left = range.limit ?? Number.POSITIVE_INFINITY; left > 0 && heads.length > 0; left--) {
    const head = heads.reduce((first, other) =>
      direction * compareBytes(other.pair.key, first.pair.key) < 0 ? other : first,
    )
    yield head.pair
    const next = head.source.next()
    if (next.done === true) heads.splice(heads.indexOf(head), 1)
    else head.pair = next.value
  }
}

/** Range of all keys that begin with `prefix`. */
export function prefixRange(prefix: Uint8Array): KeyRange {
  const end = prefix.slice()
  for (let last = end.length - 1; last >= 0; last--) {
    if (end[last] === 0xff) continue
    end[last] = (end[last] as number) + 1
    return { first: prefix, end: end.subarray(0, last + 1) }
  }
  return { first: prefix }
}

// ---- hashes -----------------------------------------------------------------------------------------------

/**
 * Mixes the bits of a 32-bit number (murmur3's finalizer), so that sums and chains of such numbers spread. The function is a
 * bijection.
 */
function scramble(value: number): number {
  let hash = value
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}

/**
 * Chains `part` into a digest. For the same `part`, different digests stay different. So a replica that once differs
 * continues to differ, unless a later difference cancels the first one (1 in 2^32).
 */
export function chainDigest(digest: number, part: number): number {
  const turned = (digest << 5) | (digest >>> 27)
  return (scramble(turned ^ part) + 0x9e3779b9) >>> 0
}

/** Chains a counter below 2^53 as two parts. */
export function chainCounter(digest: number, value: number): number {
  return chainDigest(chainDigest(digest, value >>> 0), Math.floor(value / 0x1_0000_0000))
}
