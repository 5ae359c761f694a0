import { emptyBytes } from '../../base/util/index.ts'
import { copyEntry, copyKeyAt, headSize, type KeyIndex, keySizeAt, writeEntryOfKey } from './key-index.ts'
import { rowVersion } from './rows.ts'

/** Number of entries that are sorted at once, which takes a millisecond or two. */
const entriesMax = 8192
/** A bucket with more bytes than this is sorted before it has `entriesMax` entries, unless it has only one. */
const bytesMax = 1024 * 1024
/** Keys per packed leaf. Some space is left for inserts before the leaf must be split. */
const leafKeys = 192
const leafBytesMax = 48 * 1024

/**
 * Builds a key index from versions in revision order, so with keys in any order.
 *
 * A search in a large index for each version would spend most of its time waiting for memory. The builder sorts a few
 * thousand versions at a time and distributes them to buckets. Each bucket covers a range of keys and is sorted once
 * more at the end.
 */
export class KeyIndexBuilder {
  readonly #latest = new Bucket(emptyBytes)
  /** Never empty. Each bucket covers the keys from its `low` up to the next bucket's `low`. */
  readonly #buckets: Bucket[] = [new Bucket(emptyBytes)]
  /** Index of the current bucket during `#distribute`. */
  #bucket = 0

  /**
   * Adds a version, which is newer than all earlier ones of its key. The live row of a tombstone has version 0. Copies
   * both arguments.
   */
  add(key: Uint8Array, row: Uint8Array): void {
    this.#latest.add(key, row)
  }

  /** Does pending work in slices. Must be called between additions. */
  *settle(): Generator<void, void, void> {
    if (this.#latest.isFull) yield* this.#distribute()
  }

  /** Fills an empty index in slices. The builder is empty afterwards. */
  *finish(index: KeyIndex): Generator<void, void, void> {
    yield* this.#distribute()
    this.#buckets.reverse()
    for (let bucket = this.#buckets.pop(); bucket !== undefined; bucket = this.#buckets.pop()) {
      for (const packedLeaf of bucket.packedLeaves()) index.append(packedLeaf)
      yield
    }
  }

  *#distribute(): Generator<void, void, void> {
    const { bytes, places } = this.#latest
    sortEntries(bytes, places, 0)
    this.#bucket = 0
    for (let next = 0; next < places.length; yield) next = this.#distributeFrom(next, bytes, places)
    this.#latest.clear()
  }

  /**
   * Distributes entries until a bucket was split, or none is left. Returns the next position. This loop is not in the
   * generator because it would be slower there.
   */
  #distributeFrom(first: number, bytes: Uint8Array, places: Uint32Array): number {
    const buckets = this.#buckets
    let index = this.#bucket
    for (let i = first; i < places.length; i++) {
      const place = places[i] as number
      let next = buckets[index + 1]
      while (next !== undefined && !isBelow(bytes, place, next.low)) next = buckets[++index + 1]
      const bucket = buckets[index] as Bucket
      bucket.take(bytes, place)
      if (!bucket.isFull) continue
      // Split into many buckets at once, because later entries probably have a similar distribution.
      const parts = bucket
        .packedLeaves()
        .map((packedLeaf, part) => new Bucket(part === 0 ? bucket.low : copyKeyAt(packedLeaf, 0), packedLeaf))
      buckets.splice(index, 1, ...(parts.length > 0 ? parts : [new Bucket(bucket.low)]))
      this.#bucket = index
      return i + 1
    }
    return places.length
  }
}

class Bucket {
  readonly low: Uint8Array
  #bytes: Uint8Array
  #used: number
  #places = new Uint32Array(2 * leafKeys)
  #count = 0

  /** `packedLeaf` holds the first entries. The bucket keeps its memory. */
  constructor(low: Uint8Array, packedLeaf: Uint8Array = emptyBytes) {
    this.low = low
    this.#bytes = packedLeaf
    this.#used = packedLeaf.length
    for (let at = 0; at < packedLeaf.length; at += headSize + keySizeAt(packedLeaf, at))
      this.#places[this.#count++] = at
  }

  get isFull(): boolean {
    return this.#count >= entriesMax || (this.#count > 1 && this.#used > bytesMax)
  }

  get bytes(): Uint8Array {
    return this.#bytes
  }

  /** Positions of the entries, in order of arrival. */
  get places(): Uint32Array {
    return this.#places.subarray(0, this.#count)
  }

  clear(): void {
    this.#used = 0
    this.#count = 0
  }

  add(key: Uint8Array, row: Uint8Array): void {
    this.#makeRoom(headSize + 2 * key.length + 2)
    this.#places[this.#count++] = this.#used
    this.#used = writeEntryOfKey(this.#bytes, this.#used, key, row)
  }

  take(from: Uint8Array, place: number): void {
    this.#makeRoom(headSize + keySizeAt(from, place))
    this.#places[this.#count++] = this.#used
    this.#used = copyEntry(from, place, this.#bytes, this.#used)
  }

  /** Returns the newest version of each key in key order, without deleted keys, as packed leaves. */
  packedLeaves(): Uint8Array[] {
    const packedLeaves: Uint8Array[] = []
    const { bytes, places } = this
    sortEntries(bytes, places, 0)
    let count = 0
    let size = 0
    for (let i = 0; i < places.length; i++) {
      const place = places[i] as number
      const next = places[i + 1]
      if (next !== undefined && compareKeys(bytes, place, next, 0) === 0) continue
      if (rowVersion(bytes, place + 4) === 0) continue
      places[count++] = place
      size += headSize + keySizeAt(bytes, place)
      if (count < leafKeys && size < leafBytesMax) continue
      packedLeaves.push(packLeaf(bytes, places, count, size))
      count = 0
      size = 0
    }
    if (count > 0) packedLeaves.push(packLeaf(bytes, places, count, size))
    return packedLeaves
  }

  #makeRoom(size: number): void {
    if (this.#count === this.#places.length) {
      const places = new Uint32Array(2 * this.#count)
      places.set(this.#places)
      this.#places = places
    }
    if (this.#used + size <= this.#bytes.length) return
    const bytes = new Uint8Array(2 * (this.#used + size))
    bytes.set(this.#bytes)
    this.#bytes = bytes
  }
}

/** Packs the entries at the first `count` positions. */
function packLeaf(bytes: Uint8Array, places: Uint32Array, count: number, size: number): Uint8Array {
  const packedLeaf = new Uint8Array(size)
  let end = 0
  for (let i = 0; i < count; i++) end = copyEntry(bytes, places[i] as number, packedLeaf, end)
  return packedLeaf
}

// ---- sorting ----------------------------------------------------------------------------------------------

/** Up to this many entries are sorted by insertion. */
const smallCountMax = 12
/** Limit for the entries of one sort, so that an entry's index and four bytes of its key fit exactly into one float. */
const sortedCountMax: number = 2 ** 20

/**
 * Sorts the positions of entries by their encoded keys, whose first `known` bytes are equal. Equal keys stay in order.
 *
 * The sort compares four bytes at once, after the common prefix of all keys. A comparison sort would read entries all
 * over the memory, which takes several times as long.
 */
function sortEntries(bytes: Uint8Array, places: Uint32Array, known: number): void {
  if (places.length <= smallCountMax) {
    insertionSort(bytes, places, known)
    return
  }
  const shared = sharedSize(bytes, places, known)
  // No encoded key is a prefix of another one, so all keys are equal.
  if (shared === keySizeAt(bytes, places[0] as number)) return
  const cameAs = places.slice()
  const order = new Float64Array(places.length)
  for (let i = 0; i < order.length; i++) {
    order[i] = fourBytesAt(bytes, cameAs[i] as number, shared) * sortedCountMax + i
  }
  order.sort()
  let first = 0
  for (let i = 0; i < order.length; i++) {
    places[i] = cameAs[(order[i] as number) % sortedCountMax] as number
    if (i > 0 && fourBytesOf(order, i) !== fourBytesOf(order, first)) {
      if (i - first > 1) sortEntries(bytes, places.subarray(first, i), shared + 4)
      first = i
    }
  }
  if (order.length - first > 1) sortEntries(bytes, places.subarray(first), shared + 4)
}

function insertionSort(bytes: Uint8Array, places: Uint32Array, known: number): void {
  for (let i = 1; i < places.length; i++) {
    const place = places[i] as number
    let slot = i
    for (; slot > 0 && compareKeys(bytes, places[slot - 1] as number, place, known) > 0; slot--) {
      places[slot] = places[slot - 1] as number
    }
    places[slot] = place
  }
}

/** Size of the common prefix, which has at least `known` bytes. */
function sharedSize(bytes: Uint8Array, places: Uint32Array, known: number): number {
  const first = places[0] as number
  let shared = keySizeAt(bytes, first)
  for (let i = 1; i < places.length && shared > known; i++) {
    const place = places[i] as number
    let size = known
    const sizeMax = Math.min(shared, keySizeAt(bytes, place))
    while (size < sizeMax && bytes[first + headSize + size] === bytes[place + headSize + size]) size++
    shared = size
  }
  return shared
}

/** Compares two keys from byte `known` on. Negative when the left one sorts first, 0 when they are equal. */
function compareKeys(bytes: Uint8Array, left: number, right: number, known: number): number {
  const size = Math.min(keySizeAt(bytes, left), keySizeAt(bytes, right))
  for (let i = known; i < size; i++) {
    const difference = (bytes[left + headSize + i] as number) - (bytes[right + headSize + i] as number)
    if (difference !== 0) return difference
  }
  return 0
}

/** Tells whether the key of an entry sorts before another encoded key. */
function isBelow(bytes: Uint8Array, place: number, encodedKey: Uint8Array): boolean {
  const size = Math.min(keySizeAt(bytes, place), encodedKey.length)
  for (let i = 0; i < size; i++) {
    const difference = (bytes[place + headSize + i] as number) - (encodedKey[i] as number)
    if (difference !== 0) return difference < 0
  }
  return false
}

/** Four bytes of a key as a number that sorts in the same way. Zeros stand for bytes after its end. */
function fourBytesAt(bytes: Uint8Array, place: number, from: number): number {
  const left = keySizeAt(bytes, place) - from
  const at = place + headSize + from
  let value = 0
  for (let i = 0; i < 4; i++) value = value * 256 + (i < left ? (bytes[at + i] as number) : 0)
  return value
}

function fourBytesOf(order: Float64Array, i: number): number {
  return Math.floor((order[i] as number) / sortedCountMax)
}
