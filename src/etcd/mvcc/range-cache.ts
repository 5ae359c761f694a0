import { assert, compareBytes, equalBytes } from '../../base/util/index.ts'
import { decodeKey, encodeKey, joinParts, sliceWork } from './rows.ts'

/** Limits of a range cache. Work is measured as `sliceWork` is. */
export interface RangeCacheLimits {
  /** Total bytes of all chunks. 0 disables the cache. */
  readonly bytesMax: number
  /** A chunk ends when reading it took this much work. A write to one of its keys costs that work again. */
  readonly chunkWork: number
  /** Ranges with less work are not cached, unless they used a chunk. */
  readonly rangeWorkMin: number
}

export const defaultRangeCacheLimits: RangeCacheLimits = {
  bytesMax: 32 * 1024 * 1024,
  chunkWork: sliceWork / 2,
  rangeWorkMin: sliceWork,
}

/** A smaller chunk counts as this many bytes, which limits the number of chunks. */
const chunkBytesMin = 4 * 1024
/** Number of paginated lists that are tracked at once. The pages of an untracked list can evict each other's chunks. */
const pagedListsMax = 64

/** The encoded pairs of consecutive keys. */
export interface CachedChunk {
  /** Half-open bounds as encoded keys. The chunk has all keys between them. An undefined `end` means no upper bound. */
  readonly first: Uint8Array
  readonly end: Uint8Array | undefined
  readonly firstKey: Uint8Array
  readonly lastKey: Uint8Array
  /** The keys were read at this revision. None between the bounds was written since. */
  readonly revision: number
  readonly count: number
  /** The pairs as a `RangeSink` has encoded them. These bytes never change. */
  readonly bytes: Uint8Array
  /** Number of the last range that used the chunk. */
  usedBy: number
}

/** Result of a lookup: the chunk that contains the key, and where the next chunk begins. */
export interface CacheLookup {
  readonly chunk: CachedChunk | undefined
  readonly nextFirst: Uint8Array | undefined
}

const zeroByte = Uint8Array.of(0)
const notFound: CacheLookup = { chunk: undefined, nextFirst: undefined }

/**
 * Caches the encoded responses of large ranges on the newest state, in chunks of consecutive keys. A write to a key first
 * removes the chunk that contains it, so each chunk always equals what a read of the store would return.
 */
export class RangeCache {
  readonly limits: RangeCacheLimits
  /** In key order, without overlaps. */
  readonly #chunks: CachedChunk[] = []
  /** Least recently used first. */
  readonly #byUse = new Set<CachedChunk>()
  /** Total size of all chunks. 0: there is none. */
  bytes = 0
  #rangeCount = 0
  /** Ranges that ended because of their limit, oldest first. `next` is where their next page begins. */
  readonly #pages: { readonly next: Uint8Array; readonly range: number }[] = []

  constructor(limits: RangeCacheLimits) {
    this.limits = limits
  }

  /**
   * Returns an increasing number for a new range. The next page of a list gets the number of the page before, so that the list
   * counts as one range.
   */
  beginRange(first: Uint8Array): number {
    const at = this.#pages.findIndex(({ next }) => equalBytes(next, first))
    return this.#pages.splice(at, at < 0 ? 0 : 1)[0]?.range ?? ++this.#rangeCount
  }

  /** Records that a range has reached its limit at `lastKey`, so that `beginRange` recognizes its next page. */
  endPage(lastKey: Uint8Array, range: number): void {
    if (this.#pages.length === pagedListsMax) this.#pages.shift()
    this.#pages.push({ next: encodeKey(joinParts(decodeKey(lastKey), zeroByte)), range })
  }

  find(encodedKey: Uint8Array): CacheLookup {
    if (this.#chunks.length === 0) return notFound
    const at = this.#lastUpTo(encodedKey)
    const chunk = this.#chunks[at]
    return {
      chunk: chunk !== undefined && isBefore(encodedKey, chunk.end) ? chunk : undefined,
      nextFirst: this.#chunks[at + 1]?.first,
    }
  }

  /** Records that a range used the chunk. */
  used(chunk: CachedChunk, range: number): void {
    const wasKept = this.#byUse.delete(chunk)
    assert(wasKept, 'a used chunk is in the cache')
    this.#byUse.add(chunk)
    chunk.usedBy = Math.max(chunk.usedBy, range)
  }

  /**
   * Evicts least recently used chunks until `bytes` more fit. Returns false when that would evict a chunk that was used
   * since `range` began. So a range larger than the cache does not evict the chunks that it needs first the next time.
   */
  makeRoom(bytes: number, range: number): boolean {
    const left = this.limits.bytesMax - Math.max(chunkBytesMin, bytes)
    for (const oldest of this.#byUse) {
      if (this.bytes <= left) break
      if (oldest.usedBy >= range) return false
      this.#remove(this.#lastUpTo(oldest.first))
    }
    return this.bytes <= left
  }

  /** Adds a chunk of the newest state. */
  add(chunk: CachedChunk): void {
    const at = this.#lastUpTo(chunk.first) + 1
    const before = this.#chunks[at - 1]
    const after = this.#chunks[at]
    assert(
      before === undefined || !isBefore(chunk.first, before.end),
      'a chunk begins at or after the end of the previous one',
    )
    assert(
      after === undefined || !isBefore(after.first, chunk.end),
      'a chunk ends at or before the start of the next one',
    )
    this.#chunks.splice(at, 0, chunk)
    this.#byUse.add(chunk)
    this.bytes += sizeOf(chunk)
  }

  /** Removes the chunk that contains the key, which is about to be written. */
  invalidate(encodedKey: Uint8Array): void {
    const at = this.#lastUpTo(encodedKey)
    const chunk = this.#chunks[at]
    if (chunk !== undefined && isBefore(encodedKey, chunk.end)) this.#remove(at)
  }

  clear(): void {
    this.#chunks.length = 0
    this.#byUse.clear()
    this.bytes = 0
  }

  #remove(at: number): void {
    const [chunk] = this.#chunks.splice(at, 1)
    const wasKept = chunk !== undefined && this.#byUse.delete(chunk)
    assert(wasKept, 'a chunk is in both lists')
    this.bytes -= sizeOf(chunk)
  }

  /** Index of the last chunk that begins at or before the key, or -1. */
  #lastUpTo(encodedKey: Uint8Array): number {
    let low = 0
    let high = this.#chunks.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareBytes((this.#chunks[middle] as CachedChunk).first, encodedKey) <= 0) low = middle + 1
      else high = middle
    }
    return low - 1
  }
}

function sizeOf({ bytes }: CachedChunk): number {
  return Math.max(chunkBytesMin, bytes.length)
}

/** Tells whether an encoded key lies below `end`. An undefined `end` means no upper bound. */
export function isBefore(encodedKey: Uint8Array, end: Uint8Array | undefined): boolean {
  return end === undefined || compareBytes(encodedKey, end) < 0
}
