import { assert, compareBytes, emptyBytes, present } from '../../base/util/index.ts'
import { type KeyBounds, liveRowSize, writeEncodedKey } from './rows.ts'

/**
 * Called for each live key in order. The callee may keep the encoded key; the row is borrowed. Returns false to stop.
 */
export type VisitLive = (encodedKey: Uint8Array, row: Uint8Array) => boolean

/** Iterates over live keys. Valid until the next change of the index. `encodedKey` is undefined at the end. */
export interface LiveCursor {
  readonly encodedKey: Uint8Array | undefined
  /** The live row of the current key. Its memory is borrowed from the index. */
  readonly row: Uint8Array
  advance(): void
}

/** A leaf with this many keys is split before the next insert. */
const leafKeysMax = 256
/** A leaf with more bytes than this is split too, unless it has only one key. */
const leafBytesMax = 64 * 1024
const leafBytesMin = 1024

/**
 * The live keys in order. The *live row* of each key says where its newest version is.
 *
 * The index exists only in memory, as in etcd, and is rebuilt from `revisions` at each start. In the store, each put
 * would change a page at a random place (docs/internals/design/keys.md). The entries lie in a few arrays outside of the
 * JavaScript heap, so the garbage collector does not visit them.
 *
 * The structure is one sorted list of leaves with up to 256 keys each. A leaf stores its entries in order of arrival
 * and sorts only their positions. An existing key gets its new row in place.
 */
export class KeyIndex {
  /**
   * Never empty. Only a single leaf may have no keys. Each leaf covers the keys from its `low` up to the next leaf's
   * `low`.
   */
  #leaves: Leaf[] = [new Leaf(emptyBytes)]
  /** Number of keys in each leaf. */
  #counts: number[] = [0]
  /** Counts changes, so that a scan detects a write by its visitor. */
  #changes = 0
  /** Result of the last search. Usually the next write has the same key. `encodedKey` is undefined after a change. */
  readonly #lastFound: { encodedKey: Uint8Array | undefined; leaf: number; slot: number } = {
    encodedKey: undefined,
    leaf: 0,
    slot: 0,
  }

  clear(): void {
    this.#leaves = [new Leaf(emptyBytes)]
    this.#counts = [0]
    this.#changed()
  }

  /** Returns a copy of the live row. */
  get(encodedKey: Uint8Array): Uint8Array | undefined {
    const { leaf, slot } = this.#find(encodedKey)
    return slot < 0 ? undefined : this.#leafAt(leaf).copyOfRow(slot)
  }

  has(encodedKey: Uint8Array): boolean {
    return this.#find(encodedKey).slot >= 0
  }

  /** Adds a key or replaces its row. Copies both. */
  set(encodedKey: Uint8Array, row: Uint8Array): void {
    assert(row.length === liveRowSize, 'a live row has a fixed size')
    const { leaf: index, slot } = this.#find(encodedKey)
    this.#changed()
    const leaf = this.#leafAt(index)
    if (slot >= 0) {
      leaf.setRow(slot, row)
      return
    }
    if (!leaf.isFull) {
      leaf.insert(~slot, encodedKey, row)
      this.#counts[index] = leaf.count
      return
    }
    // Ascending inserts start a new leaf, so that they leave full leaves behind and not half-empty ones.
    const isLast = index === this.#leaves.length - 1 && ~slot === leaf.count
    const upper = isLast ? new Leaf(encodedKey.slice()) : leaf.split(leaf.count >>> 1)
    this.#leaves.splice(index + 1, 0, upper)
    const target = compareBytes(encodedKey, upper.low) < 0 ? leaf : upper
    target.insert(~target.find(encodedKey), encodedKey, row)
    this.#counts.splice(index, 1, leaf.count, upper.count)
  }

  /** Removes a live key. */
  delete(encodedKey: Uint8Array): void {
    const { leaf: index, slot } = this.#find(encodedKey)
    this.#changed()
    assert(slot >= 0, 'a deleted key was live')
    this.#leafAt(index).remove(slot)
    this.#shrunk(index)
  }

  /**
   * Removes the keys within the bounds from one leaf, the first that may have any, and returns them as a packed leaf. With
   * `isTaken`, it removes only those whose live row passes. `next` is the lower bound for the next call, or undefined if this was
   * the last leaf.
   */
  takeFromLeaf(
    bounds: KeyBounds,
    isTaken?: (row: Uint8Array) => boolean,
  ): { packedLeaf: Uint8Array; count: number; next: Uint8Array | undefined } {
    const { first, end } = this.#placesOf(bounds)
    this.#changed()
    const leaf = this.#leafAt(first.leaf)
    const isLast = first.leaf >= end.leaf
    const next = isLast ? undefined : this.#leafAt(first.leaf + 1).low
    const stop = first.leaf > end.leaf ? 0 : isLast ? end.slot : leaf.count
    const countBefore = leaf.count
    const packedLeaf = leaf.take(first.slot, Math.max(stop, first.slot), isTaken)
    this.#shrunk(first.leaf)
    return { packedLeaf, count: countBefore - leaf.count, next }
  }

  #shrunk(index: number): void {
    const { count } = this.#leafAt(index)
    this.#counts[index] = count
    if (count > 0 || this.#leaves.length === 1) return
    this.#leaves.splice(index, 1)
    this.#counts.splice(index, 1)
  }

  /** Appends a packed leaf whose keys are above all others, and returns their number. The index takes over its memory. */
  append(packedLeaf: Uint8Array): number {
    const leaf = Leaf.of(packedLeaf)
    this.#changed()
    if (this.#counts[0] === 0) {
      this.#leaves.pop()
      this.#counts.pop()
    }
    this.#leaves.push(leaf)
    this.#counts.push(leaf.count)
    return leaf.count
  }

  /** Returns all entries in order as packed leaves, which `append` accepts. Nothing may be written meanwhile. */
  *packedLeaves(): Generator<Uint8Array, void, void> {
    const changes = this.#changes
    for (const leaf of this.#leaves) {
      assert(changes === this.#changes, 'the keys were written to while they were read')
      if (leaf.count > 0) yield leaf.pack()
    }
  }

  /** Number of keys within the bounds. */
  count(bounds: KeyBounds): number {
    const { first, end } = this.#placesOf(bounds)
    if (first.leaf > end.leaf || (first.leaf === end.leaf && first.slot >= end.slot)) return 0
    let count = end.slot - first.slot
    for (let leaf = first.leaf; leaf < end.leaf; leaf++) count += this.#counts[leaf] as number
    return count
  }

  /** Visits the keys within the bounds. Returns false when the visitor stopped. The visitor must not write. */
  scan(bounds: KeyBounds, visit: VisitLive): boolean {
    const changes = this.#changes
    const { first, end } = this.#placesOf(bounds)
    for (let { leaf: index, slot } = first; index <= end.leaf; index++, slot = 0) {
      const leaf = this.#leafAt(index)
      const stop = index === end.leaf ? end.slot : leaf.count
      for (; slot < stop; slot++) {
        const isOver = !visit(leaf.encodedKey(slot), leaf.row(slot))
        assert(changes === this.#changes, 'the keys were written to while they were read')
        if (isOver) return false
      }
    }
    return true
  }

  cursor(bounds: KeyBounds): LiveCursor {
    const { first, end } = this.#placesOf(bounds)
    return new Cursor(this.#leaves, first, end)
  }

  /** Returns a cursor that starts at the key with `position` keys before it. */
  cursorAt(position: number): LiveCursor {
    const counts = this.#counts
    const last = counts.length - 1
    let [leaf, slot] = [0, position]
    for (; leaf < last && slot >= (counts[leaf] as number); leaf++) slot -= counts[leaf] as number
    return new Cursor(this.#leaves, { leaf, slot }, { leaf: last, slot: counts[last] as number })
  }

  #placesOf({ first, end }: KeyBounds): { first: Place; end: Place } {
    const last = this.#leaves.length - 1
    return {
      first: this.#place(first),
      end: end === undefined ? { leaf: last, slot: this.#leafAt(last).count } : this.#place(end),
    }
  }

  /** Position of the first key at or above `encodedKey`. */
  #place(encodedKey: Uint8Array): Place {
    const { leaf, slot } = this.#find(encodedKey)
    return { leaf, slot: slot < 0 ? ~slot : slot }
  }

  /**
   * Position of a key. For a missing key, `slot` is the bitwise complement of its insert position. Valid until the next
   * call.
   */
  #find(encodedKey: Uint8Array): Place {
    const lastFound = this.#lastFound
    if (lastFound.encodedKey !== encodedKey) {
      lastFound.encodedKey = encodedKey
      lastFound.leaf = findByLow(this.#leaves, encodedKey)
      lastFound.slot = this.#leafAt(lastFound.leaf).find(encodedKey)
    }
    return lastFound
  }

  #changed(): void {
    this.#changes++
    this.#lastFound.encodedKey = undefined
  }

  #leafAt(index: number): Leaf {
    return this.#leaves[index] as Leaf
  }
}

type Place = { readonly leaf: number; readonly slot: number }

class Leaf {
  /** Lower bound of the keys, except in the first leaf. */
  readonly low: Uint8Array
  count = 0
  /** Positions of the entries in `#bytes`, in key order. */
  readonly #places = new Uint32Array(leafKeysMax)
  #bytes: Uint8Array
  #used = 0
  /** Bytes of removed entries below `#used`. */
  #garbage = 0

  constructor(low: Uint8Array, bytes: Uint8Array = new Uint8Array(leafBytesMin)) {
    this.low = low
    this.#bytes = bytes
  }

  /** Creates a leaf from a packed one (entries in key order, in one array), and takes over its memory. */
  static of(packedLeaf: Uint8Array): Leaf {
    const leaf = new Leaf(copyKeyAt(packedLeaf, 0), packedLeaf)
    while (leaf.#used < packedLeaf.length) {
      assert(leaf.count < leafKeysMax, 'a packed leaf has at most the keys of a leaf')
      leaf.#places[leaf.count++] = leaf.#used
      leaf.#used += headSize + keySizeAt(packedLeaf, leaf.#used)
    }
    assert(leaf.#used === packedLeaf.length, 'a packed leaf ends with a complete entry')
    return leaf
  }

  get isFull(): boolean {
    return this.count === leafKeysMax || (this.count > 1 && this.#used - this.#garbage > leafBytesMax)
  }

  /** Slot of a key, or the bitwise complement of its insert slot. */
  find(encodedKey: Uint8Array): number {
    const bytes = this.#bytes
    let low = 0
    let high = this.count
    let lowShared = 0
    let highShared = 0
    while (low < high) {
      const middle = (low + high) >>> 1
      const at = this.#places[middle] as number
      const size = keySizeAt(bytes, at)
      const sharedMax = Math.min(size, encodedKey.length)
      const start = at + headSize
      let shared = Math.min(lowShared, highShared)
      while (shared < sharedMax && bytes[start + shared] === encodedKey[shared]) shared++
      if (shared === sharedMax && size === encodedKey.length) return middle
      const isAbove =
        shared === sharedMax
          ? size > encodedKey.length
          : (bytes[start + shared] as number) > (encodedKey[shared] as number)
      if (isAbove) {
        high = middle
        highShared = shared
      } else {
        low = middle + 1
        lowShared = shared
      }
    }
    return ~low
  }

  /** Returns the live row in a slot. Its memory is borrowed from the leaf. */
  row(slot: number): Uint8Array {
    return rowAt(this.#bytes, this.#places[slot] as number)
  }

  copyOfRow(slot: number): Uint8Array {
    const copy = new Uint8Array(liveRowSize)
    const at = (this.#places[slot] as number) + 4
    for (let i = 0; i < liveRowSize; i++) copy[i] = this.#bytes[at + i] as number
    return copy
  }

  setRow(slot: number, row: Uint8Array): void {
    writeRow(this.#bytes, this.#places[slot] as number, row)
  }

  /** Returns a copy of the encoded key of an entry. */
  encodedKey(slot: number): Uint8Array {
    return copyKeyAt(this.#bytes, this.#places[slot] as number)
  }

  insert(slot: number, encodedKey: Uint8Array, row: Uint8Array): void {
    assert(this.count < leafKeysMax, 'a full leaf is split before an insert')
    const size = headSize + encodedKey.length
    if (this.#used + size > this.#bytes.length) this.#makeRoom(size)
    this.#places.copyWithin(slot + 1, slot, this.count)
    this.#places[slot] = this.#used
    this.#used = writeEntry(this.#bytes, this.#used, encodedKey, row)
    this.count++
  }

  remove(slot: number): void {
    this.#garbage += headSize + keySizeAt(this.#bytes, this.#places[slot] as number)
    this.#places.copyWithin(slot, slot + 1, this.count)
    this.count--
  }

  /** Removes the entries [from, to) whose rows pass, and returns them packed. */
  take(from: number, to: number, isTaken: ((row: Uint8Array) => boolean) | undefined): Uint8Array {
    const places = this.#places
    const taken: number[] = []
    let [kept, size] = [from, 0]
    for (let slot = from; slot < to; slot++) {
      const at = places[slot] as number
      if (isTaken === undefined || isTaken(rowAt(this.#bytes, at))) {
        taken.push(at)
        size += headSize + keySizeAt(this.#bytes, at)
      } else places[kept++] = at
    }
    places.copyWithin(kept, to, this.count)
    this.count -= taken.length
    this.#garbage += size
    const packedLeaf = new Uint8Array(size)
    let end = 0
    for (const at of taken) end = copyEntry(this.#bytes, at, packedLeaf, end)
    return packedLeaf
  }

  /** Keeps the first `kept` keys and returns a new leaf with the others. */
  split(kept: number): Leaf {
    const upper = new Leaf(this.encodedKey(kept))
    upper.#take(this, kept, this.count)
    const lower = new Leaf(this.low)
    lower.#take(this, 0, kept)
    this.#places.set(lower.#places)
    this.#bytes = lower.#bytes
    this.#used = lower.#used
    this.#garbage = 0
    this.count = kept
    return upper
  }

  /** The entries in key order, as one array. It may share the memory of the leaf until the next change. */
  pack(): Uint8Array {
    // A leaf without inserts and deletes since it was loaded is packed already.
    if (this.#garbage === 0 && this.#isInOrder()) return this.#bytes.subarray(0, this.#used)
    const packedLeaf = new Uint8Array(this.#used - this.#garbage)
    let end = 0
    for (let slot = 0; slot < this.count; slot++) {
      end = copyEntry(this.#bytes, this.#places[slot] as number, packedLeaf, end)
    }
    return packedLeaf
  }

  #isInOrder(): boolean {
    for (let slot = 1; slot < this.count; slot++) {
      if ((this.#places[slot - 1] as number) > (this.#places[slot] as number)) return false
    }
    return true
  }

  /** Fills this empty leaf with the entries [from, to) of another one, in key order. */
  #take(other: Leaf, from: number, to: number): void {
    let size = 0
    for (let slot = from; slot < to; slot++) {
      size += headSize + keySizeAt(other.#bytes, other.#places[slot] as number)
    }
    this.#bytes = new Uint8Array(Math.max(leafBytesMin, size + (size >>> 2)))
    for (let slot = from; slot < to; slot++) {
      this.#places[slot - from] = this.#used
      this.#used = copyEntry(other.#bytes, other.#places[slot] as number, this.#bytes, this.#used)
    }
    this.count = to - from
  }

  #makeRoom(size: number): void {
    const needed = this.#used - this.#garbage + size
    const bytes = new Uint8Array(needed + (needed >>> 1))
    if (this.#garbage === 0) {
      bytes.set(this.#bytes)
      this.#bytes = bytes
      return
    }
    let used = 0
    for (let slot = 0; slot < this.count; slot++) {
      const at = this.#places[slot] as number
      this.#places[slot] = used
      used = copyEntry(this.#bytes, at, bytes, used)
    }
    this.#bytes = bytes
    this.#used = used
    this.#garbage = 0
  }
}

class Cursor implements LiveCursor {
  encodedKey: Uint8Array | undefined
  row: Uint8Array = emptyBytes
  readonly #leaves: readonly Leaf[]
  readonly #end: Place
  #leaf: number
  #slot: number

  constructor(leaves: readonly Leaf[], first: Place, end: Place) {
    this.#leaves = leaves
    this.#end = end
    this.#leaf = first.leaf
    this.#slot = first.slot
    this.advance()
  }

  advance(): void {
    for (; this.#leaf <= this.#end.leaf; this.#leaf++, this.#slot = 0) {
      const leaf = present(this.#leaves[this.#leaf], 'a cursor stays within its leaves')
      if (this.#slot >= (this.#leaf === this.#end.leaf ? this.#end.slot : leaf.count)) continue
      this.encodedKey = leaf.encodedKey(this.#slot)
      this.row = leaf.row(this.#slot)
      this.#slot++
      return
    }
    this.encodedKey = undefined
    this.row = emptyBytes
  }
}

// ---- entries ----------------------------------------------------------------------------------------------

/**
 * An entry of the key index, in memory and in a saved index. Many of them lie in one array.
 *   entry = u32 size of the encoded key, little-endian | live row | encoded key
 */
export const headSize: number = 4 + liveRowSize

export function keySizeAt(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] as number) |
    ((bytes[at + 1] as number) << 8) |
    ((bytes[at + 2] as number) << 16) |
    ((bytes[at + 3] as number) << 24)
  )
}

export function rowAt(bytes: Uint8Array, at: number): Uint8Array {
  return bytes.subarray(at + 4, at + headSize)
}

/** Calls `visit` for each entry of a packed leaf, with views of its memory. */
export function visitEntries(
  packedLeaf: Uint8Array,
  visit: (encodedKey: Uint8Array, row: Uint8Array) => void,
): void {
  for (let at = 0; at < packedLeaf.length;) {
    const end = at + headSize + keySizeAt(packedLeaf, at)
    visit(packedLeaf.subarray(at + headSize, end), rowAt(packedLeaf, at))
    at = end
  }
}

/** Returns a copy of the encoded key of an entry. */
export function copyKeyAt(bytes: Uint8Array, at: number): Uint8Array {
  const size = keySizeAt(bytes, at)
  const encodedKey = new Uint8Array(size)
  for (let i = 0; i < size; i++) encodedKey[i] = bytes[at + headSize + i] as number
  return encodedKey
}

/** Writes an entry and returns its end. */
export function writeEntry(bytes: Uint8Array, at: number, encodedKey: Uint8Array, row: Uint8Array): number {
  const start = at + headSize
  for (let i = 0; i < encodedKey.length; i++) bytes[start + i] = encodedKey[i] as number
  return writeHead(bytes, at, row, start + encodedKey.length)
}

/** Writes an entry for a client key, which is encoded in place. */
export function writeEntryOfKey(bytes: Uint8Array, at: number, key: Uint8Array, row: Uint8Array): number {
  return writeHead(bytes, at, row, writeEncodedKey(bytes, at + headSize, key))
}

function writeHead(bytes: Uint8Array, at: number, row: Uint8Array, end: number): number {
  const size = end - at - headSize
  bytes[at] = size
  bytes[at + 1] = size >>> 8
  bytes[at + 2] = size >>> 16
  bytes[at + 3] = size >>> 24
  writeRow(bytes, at, row)
  return end
}

export function writeRow(bytes: Uint8Array, at: number, row: Uint8Array): void {
  for (let i = 0; i < liveRowSize; i++) bytes[at + 4 + i] = row[i] as number
}

/** Appends an entry to `to` and returns the end of the copy. */
export function copyEntry(from: Uint8Array, at: number, to: Uint8Array, end: number): number {
  const size = headSize + keySizeAt(from, at)
  for (let i = 0; i < size; i++) to[end + i] = from[at + i] as number
  return end + size
}

/**
 * Finds the element that an encoded key belongs to. Each element covers the keys from its `low` up to the next
 * element's `low`. The first one also covers all lower keys.
 */
export function findByLow(sorted: readonly { readonly low: Uint8Array }[], encodedKey: Uint8Array): number {
  // Skip the bytes that are known to be equal, because keys often have long common prefixes.
  let low = 0
  let high = sorted.length
  let lowShared = 0
  let highShared = 0
  while (high - low > 1) {
    const middle = (low + high) >>> 1
    const begin = (sorted[middle] as { low: Uint8Array }).low
    const size = Math.min(begin.length, encodedKey.length)
    let shared = Math.min(lowShared, highShared)
    while (shared < size && begin[shared] === encodedKey[shared]) shared++
    const isAbove =
      shared === size
        ? begin.length > encodedKey.length
        : (begin[shared] as number) > (encodedKey[shared] as number)
    if (isAbove) {
      high = middle
      highShared = shared
    } else {
      low = middle
      lowShared = shared
    }
  }
  return low
}
