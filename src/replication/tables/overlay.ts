/**
 * The write buffer in front of a backend (`createStore`), and the sorted map that has the pending writes of each table
 * (`OrderedEntries`).
 */
import { assert, compareBytes } from '../../base/util/index.ts'
import {
  type Batch,
  type KeyRange,
  keySizeMax,
  type Pair,
  type Store,
  type StoreBackend,
  type TableChanges,
  type TableName,
  tableNames,
  type VisitPair,
} from './contract.ts'

/** The pending writes of all tables: those since the last batch (active), or those of the batch being committed (flushing). */
type Layer = Record<TableName, OrderedEntries>

/** Creates a store in front of `backend`. It does not limit the pending writes; the caller watches `pending`. */
export function createStore(backend: StoreBackend): Store {
  return new Overlay(backend)
}

class Overlay implements Store {
  readonly pending = { operations: 0, bytes: 0 }
  readonly #backend: StoreBackend
  #active: Layer = createLayer()
  #flushing: Layer | undefined
  #flushingPending = { operations: 0, bytes: 0 }
  /** Incremented by each change. Detects a write during a range. */
  #changes = 0

  constructor(backend: StoreBackend) {
    this.#backend = backend
  }

  get(table: TableName, key: Uint8Array): Uint8Array | undefined {
    const entry = this.#pendingAt(table, key)
    return entry === undefined ? this.#backend.get(table, key) : entry.value
  }

  peek(table: TableName, key: Uint8Array): Uint8Array | undefined {
    const entry = this.#pendingAt(table, key)
    return entry === undefined ? this.#backend.peek(table, key) : entry.value
  }

  range(table: TableName, range: KeyRange): IterableIterator<Pair> {
    const layers = this.#pendingWithin(table, range)
    return layers.length === 0 ? this.#backend.range(table, range) : this.#merged(table, range, layers)
  }

  scan(table: TableName, range: KeyRange, visit: VisitPair): boolean {
    const layers = this.#pendingWithin(table, range)
    if (layers.length === 0) return this.#scanBackend(table, range, visit)
    // Only the part from the first pending key on must be merged. In a table with growing keys nearly all pairs lie before it.
    const first = isPlain(range) ? firstKey(layers) : undefined
    if (first !== undefined && !this.#scanBackend(table, { ...range, end: first }, visit)) return false
    const rest = first === undefined ? range : { ...range, first }
    for (const { key, value } of this.#merged(table, rest, layers)) if (!visit(key, value)) return false
    return true
  }

  #scanBackend(table: TableName, range: KeyRange, visit: VisitPair): boolean {
    const changes = this.#changes
    const isWhole = this.#backend.scan(table, range, visit)
    assert(changes === this.#changes, 'the store is not written to while a range is read')
    return isWhole
  }

  #pendingWithin(table: TableName, range: KeyRange): EntryCursor[] {
    return [this.#active[table], this.#flushing?.[table]]
      .map((entries) => entries?.cursor(range))
      .filter((cursor) => cursor?.entry !== undefined) as EntryCursor[]
  }

  *#merged(table: TableName, range: KeyRange, layers: EntryCursor[]): IterableIterator<Pair> {
    const changes = this.#changes
    const below = this.#backend.range(table, withoutLimit(range))
    try {
      layers.push(cursorOfPairs(below))
      const direction = range.reverse === true ? -1 : 1
      for (let left = range.limit ?? Infinity; left > 0;) {
        const entry = takeFirst(layers, direction)
        if (entry === undefined) return
        if (entry.value === undefined) continue
        left--
        yield entry as Pair
        assert(changes === this.#changes, 'the store is not written to while a range is read')
      }
    } finally {
      below.return?.()
    }
  }

  put(table: TableName, key: Uint8Array, value: Uint8Array): void {
    this.#set(table, { key, value })
  }

  delete(table: TableName, key: Uint8Array): void {
    this.#set(table, { key, value: undefined })
  }

  takeBatch(): Batch | undefined {
    if (this.#flushing !== undefined || this.pending.operations === 0) return undefined
    const flushing = this.#active
    this.#flushing = flushing
    this.#flushingPending = { ...this.pending }
    this.#active = createLayer()
    const batch: TableChanges[] = []
    for (const table of tableNames) {
      if (flushing[table].size > 0) batch.push({ table, changes: flushing[table].toArray() })
    }
    return batch
  }

  flushed(): void {
    assert(this.#flushing !== undefined, 'flushed follows takeBatch')
    this.#flushing = undefined
    this.#changes++
    this.pending.operations -= this.#flushingPending.operations
    this.pending.bytes -= this.#flushingPending.bytes
  }

  discard(): void {
    this.#flushing = undefined
    this.#active = createLayer()
    this.#changes++
    this.pending.operations = 0
    this.pending.bytes = 0
  }

  #pendingAt(table: TableName, key: Uint8Array): Entry | undefined {
    return this.#active[table].get(key) ?? this.#flushing?.[table].get(key)
  }

  #set(table: TableName, entry: Entry): void {
    assert(
      entry.key.length > 0 && entry.key.length <= keySizeMax,
      () => `a key has 1 to ${keySizeMax} bytes, not ${entry.key.length}`,
    )
    const replaced = this.#active[table].set(entry)
    this.#changes++
    this.pending.bytes += sizeOf(entry)
    if (replaced === undefined) this.pending.operations++
    else this.pending.bytes -= sizeOf(replaced)
  }
}

function createLayer(): Layer {
  return {
    meta: new OrderedEntries(),
    links: new OrderedEntries(),
    history: new OrderedEntries(),
    revisions: new OrderedEntries(),
    leases: new OrderedEntries(),
    sessions: new OrderedEntries(),
    jobs: new OrderedEntries(),
  }
}

function sizeOf(entry: Entry): number {
  return entry.key.length + (entry.value?.length ?? 0)
}

function isPlain({ reverse, limit }: KeyRange): boolean {
  return reverse !== true && limit === undefined
}

function firstKey(layers: readonly EntryCursor[]): Uint8Array | undefined {
  let first: Uint8Array | undefined
  for (const { entry } of layers) {
    if (entry !== undefined && (first === undefined || compareBytes(entry.key, first) < 0)) first = entry.key
  }
  return first
}

/** Pending removals can hide any number of pairs of the backend, so the limit is applied after merging. */
function withoutLimit(range: KeyRange): KeyRange {
  const { limit: _, ...rest } = range
  return rest
}

function cursorOfPairs(pairs: Iterator<Pair, unknown>): EntryCursor {
  return cursorOver(() => {
    const result = pairs.next()
    return result.done === true ? undefined : result.value
  })
}

/** Takes the next key from all layers that have it, and returns the entry of the first of them, which is the newest. */
function takeFirst(layers: readonly EntryCursor[], direction: 1 | -1): Entry | undefined {
  let first: Entry | undefined
  let from = 0
  for (let i = 0; i < layers.length; i++) {
    const cursor = layers[i] as EntryCursor
    const entry = cursor.entry
    if (entry === undefined) continue
    const order = first === undefined ? -1 : compareBytes(entry.key, first.key) * direction
    if (order < 0) {
      first = entry
      from = i
    } else if (order === 0) {
      cursor.advance()
    }
  }
  if (first !== undefined) (layers[from] as EntryCursor).advance()
  return first
}

// ---- the sorted map -------------------------------------------------------------------------------------------

/** A key and its value, or `undefined` if the key was removed. Never changed after it was stored. */
type Entry = { readonly key: Uint8Array; readonly value: Uint8Array | undefined }

/** Iterates over entries. `entry` is the current one; undefined after the last. */
interface EntryCursor {
  readonly entry: Entry | undefined
  advance(): void
}

/** A leaf above this size is split. It is small, so moving half of it costs less than finding the position of a key. */
const leafSizeMax = 128

/**
 * A sorted map: a sorted list of sorted leaves. It is always in order, so neither a range nor a batch has to sort. An insert
 * costs about twenty key comparisons and one short move. Comparing bytes is twice as fast as a Map whose keys are strings made of
 * them.
 */
export class OrderedEntries {
  /** The leaves, at least one. A leaf can be empty only if it is the only one. */
  #leaves: Entry[][] = [[]]
  #size = 0
  /** Saves most searches for missing keys. Created with the second leaf. */
  #filter: KeyFilter | undefined

  get size(): number {
    return this.#size
  }

  get(key: Uint8Array): Entry | undefined {
    if (this.#filter?.mayContain(key) === false) return undefined
    const leaf = this.#leafAt(this.#leafFor(key))
    const entry = leaf[slotFor(leaf, key)]
    return entry !== undefined && compareBytes(entry.key, key) === 0 ? entry : undefined
  }

  /** Stores the entry. Returns the one that it replaced. */
  set(entry: Entry): Entry | undefined {
    const index = this.#leafFor(entry.key)
    const leaf = this.#leafAt(index)
    const last = leaf[leaf.length - 1]
    if (last === undefined || compareBytes(last.key, entry.key) < 0) {
      leaf.push(entry)
    } else {
      const slot = slotFor(leaf, entry.key)
      const present = leaf[slot] as Entry
      if (compareBytes(present.key, entry.key) === 0) {
        leaf[slot] = entry
        return present
      }
      leaf.splice(slot, 0, entry)
    }
    this.#size++
    this.#filter?.add(entry.key)
    if (leaf.length > leafSizeMax) this.#split(index, leaf)
    return undefined
  }

  remove(key: Uint8Array): void {
    const index = this.#leafFor(key)
    const leaf = this.#leafAt(index)
    const slot = slotFor(leaf, key)
    const entry = leaf[slot]
    if (entry === undefined || compareBytes(entry.key, key) !== 0) return
    leaf.splice(slot, 1)
    this.#size--
    if (leaf.length === 0 && this.#leaves.length > 1) this.#leaves.splice(index, 1)
  }

  clear(): void {
    this.#leaves = [[]]
    this.#size = 0
    this.#filter = undefined
  }

  toArray(): Entry[] {
    return this.#leaves.flat()
  }

  /** Iterates over the range in its direction, and ignores its `limit`. Valid until the next change. */
  cursor(range: KeyRange): EntryCursor {
    const leaves = this.#leaves
    const first = range.first === undefined ? { leaf: 0, slot: 0 } : this.#place(range.first)
    const end = range.end === undefined ? { leaf: leaves.length, slot: 0 } : this.#place(range.end)
    return range.reverse === true ? backward(leaves, first, end) : forward(leaves, first, end)
  }

  /** Position of the first entry with a key >= `key`. */
  #place(key: Uint8Array): Place {
    const leaf = this.#leafFor(key)
    return { leaf, slot: slotFor(this.#leafAt(leaf), key) }
  }

  /** Index of the leaf that contains `key` or would contain it: the last one that starts at or before it. */
  #leafFor(key: Uint8Array): number {
    const leaves = this.#leaves
    let low = 0
    let high = leaves.length - 1
    const lastFirst = leaves[high]?.[0]
    // Keys that only grow, such as revisions, always belong to the last leaf.
    if (lastFirst !== undefined && compareBytes(lastFirst.key, key) <= 0) return high
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      const begins = (leaves[middle] as Entry[])[0] as Entry
      if (compareBytes(begins.key, key) <= 0) low = middle
      else high = middle - 1
    }
    return low
  }

  #leafAt(index: number): Entry[] {
    return this.#leaves[index] as Entry[]
  }

  #split(index: number, leaf: Entry[]): void {
    // At the end, split off only the new entry. Keys that only grow then leave full leaves instead of half-empty ones.
    const keep = index === this.#leaves.length - 1 ? leafSizeMax : leafSizeMax >>> 1
    this.#leaves.splice(index + 1, 0, leaf.splice(keep))
    this.#filter ??= this.#createFilter()
  }

  #createFilter(): KeyFilter {
    const filter = new KeyFilter()
    for (const leaf of this.#leaves) for (const { key } of leaf) filter.add(key)
    return filter
  }
}

/**
 * A Bloom filter with one hash function and 32 KiB. It recognises most missing keys without a search, which among thousands of
 * entries would wait for memory at every comparison. Removed keys stay in it.
 */
class KeyFilter {
  readonly #bits = new Uint32Array(2 ** (filterBits - 5))

  add(key: Uint8Array): void {
    const bit = bitOf(key)
    this.#bits[bit >>> 5] = (this.#bits[bit >>> 5] as number) | (1 << (bit & 31))
  }

  mayContain(key: Uint8Array): boolean {
    const bit = bitOf(key)
    return ((this.#bits[bit >>> 5] as number) & (1 << (bit & 31))) !== 0
  }
}

const filterBits = 18
/** Only this many bytes at the end of a key are hashed, because keys usually differ near their end. */
const hashedBytesMax = 24

/** FNV-1a of the last bytes, with the bits mixed once more. */
function bitOf(key: Uint8Array): number {
  let hash = key.length
  for (let i = Math.max(0, key.length - hashedBytesMax); i < key.length; i++) {
    hash = Math.imul(hash ^ (key[i] as number), 0x0100_0193)
  }
  return Math.imul(hash ^ (hash >>> 15), 0x9e37_79b1) >>> (32 - filterBits)
}

type Place = { leaf: number; slot: number }

/** Index of the first entry with a key >= `key`. */
function slotFor(leaf: readonly Entry[], key: Uint8Array): number {
  let low = 0
  let high = leaf.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (compareBytes((leaf[middle] as Entry).key, key) < 0) low = middle + 1
    else high = middle
  }
  return low
}

function forward(leaves: readonly Entry[][], first: Place, end: Place): EntryCursor {
  let { leaf, slot } = first
  const step = (): Entry | undefined => {
    for (; leaf <= end.leaf && leaf < leaves.length; leaf++, slot = 0) {
      const entries = leaves[leaf] as Entry[]
      const stop = leaf === end.leaf ? end.slot : entries.length
      if (slot < stop) return entries[slot++]
    }
    return undefined
  }
  return cursorOver(step)
}

function backward(leaves: readonly Entry[][], first: Place, end: Place): EntryCursor {
  let { leaf, slot } = end
  const step = (): Entry | undefined => {
    for (;;) {
      const stop = leaf === first.leaf ? first.slot : 0
      if (leaf < first.leaf) return undefined
      if (slot > stop) return (leaves[leaf] as Entry[])[--slot]
      leaf--
      slot = leaf < 0 ? 0 : (leaves[leaf] as Entry[]).length
    }
  }
  return cursorOver(step)
}

function cursorOver(step: () => Entry | undefined): EntryCursor {
  const cursor = {
    entry: step(),
    advance: () => {
      cursor.entry = step()
    },
  }
  return cursor
}
