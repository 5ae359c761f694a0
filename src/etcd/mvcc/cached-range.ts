import { compareBytes, copyBytes } from '../../base/util/index.ts'
import type { RangeSink } from './contract.ts'
import { type CachedChunk, isBefore, type RangeCache } from './range-cache.ts'
import { boundAfter, fetchWork, type KeyBounds, sliceWork } from './rows.ts'
import type { Visit } from './scan.ts'
import { noMore, scan, type View, type Visitor } from './view.ts'

/** Work of sending a cached chunk to the sink. */
const cachedChunkWork = 4

/** Callbacks of a range that is read in key order. */
export interface ChunkVisitor {
  /** Adds a key to the sink. */
  readonly visit: Visitor
  readonly sink: RangeSink
  /** Tells whether a chunk with `count` keys belongs to the response as a whole. */
  fits(count: number): boolean
  /** Called after a cached chunk with `count` keys went to the sink. */
  sent(count: number): void
}

/** A chunk that is being read. Its bytes begin at `start` in the sink. */
interface OpenChunk {
  readonly first: Uint8Array
  readonly start: number
  firstKey: Uint8Array | undefined
  work: number
  count: number
}

/** A chunk that was read and is not cached yet. Its bytes are [start, stop) in the sink. */
interface ReadChunk {
  readonly spans: Pick<CachedChunk, 'first' | 'firstKey' | 'lastKey' | 'end' | 'count'>
  readonly start: number
  readonly stop: number
}

/**
 * Visits keys as `visitBounds` does, but takes whole chunks from the cache where possible. Adds what it reads of the
 * newest state to the cache when the range is large.
 */
export function* visitThroughCache(
  view: View,
  bounds: KeyBounds,
  visitor: ChunkVisitor,
): Generator<void, void, void> {
  const reader = new CachedReader(view, bounds, visitor)
  for (let next: Uint8Array | undefined = bounds.first; next !== undefined;) {
    next = reader.readOn(next)
    if (next !== undefined && reader.hasBudget) continue
    reader.cacheChunks()
    if (next === undefined) return
    yield
    view.resumed()
    reader.beginSlice()
  }
}

class CachedReader {
  readonly #view: View
  readonly #cache: RangeCache
  readonly #end: Uint8Array | undefined
  readonly #visitor: ChunkVisitor
  readonly #range: number
  /** Chunks that were read since the last pause. */
  #chunks: ReadChunk[] = []
  #work = 0
  #budget = sliceWork
  #hasUsedChunk = false
  /** The last key that went to the sink. */
  #lastKey: Uint8Array | undefined

  constructor(view: View, { first, end }: KeyBounds, visitor: ChunkVisitor) {
    this.#view = view
    this.#cache = view.keys.cache
    this.#end = end
    this.#visitor = visitor
    this.#range = this.#cache.beginRange(first)
  }

  get hasBudget(): boolean {
    return this.#budget > 0
  }

  beginSlice(): void {
    this.#budget = sliceWork
  }

  /** Uses the chunk at `first`, or reads up to the next chunk. Returns where to continue, or undefined at the end. */
  readOn(first: Uint8Array): Uint8Array | undefined {
    if (!isBefore(first, this.#end)) return undefined
    const { chunk, nextFirst } = this.#cache.find(first)
    if (chunk === undefined) return this.#read(first, lower(this.#end, nextFirst), this.#isNewest)
    // Read from the store when only a part of the chunk is needed, or when the chunk is too new.
    if (!this.#isUsable(chunk, first)) return this.#read(first, lower(this.#end, chunk.end), false)
    const { sink } = this.#visitor
    sink.addBytes(chunk.bytes)
    this.#visitor.sent(chunk.count)
    this.#cache.used(chunk, this.#range)
    this.#spend(cachedChunkWork)
    this.#hasUsedChunk = true
    this.#lastKey = chunk.lastKey
    return chunk.end
  }

  /** False once a newer revision exists. The cache holds only the newest state. */
  get #isNewest(): boolean {
    return this.#view.revision >= this.#view.keys.newest
  }

  #isUsable(chunk: CachedChunk, first: Uint8Array): boolean {
    return (
      chunk.revision <= this.#view.revision &&
      compareBytes(first, chunk.firstKey) <= 0 &&
      isBefore(chunk.lastKey, this.#end) &&
      this.#visitor.fits(chunk.count)
    )
  }

  #read(first: Uint8Array, end: Uint8Array | undefined, isCached: boolean): Uint8Array | undefined {
    let chunk = this.#open(first)
    let last: Uint8Array | undefined
    let lastSeen: Uint8Array | undefined
    let isFull = false
    const visit: Visit = (encodedKey, modRevision, sub, row) => {
      const work = this.#visitor.visit(encodedKey, modRevision, sub, row)
      if (work === noMore) {
        isFull = true
        return false
      }
      this.#spend(work)
      last = encodedKey
      lastSeen = encodedKey
      chunk.work += work
      chunk.count++
      chunk.firstKey ??= encodedKey
      if (isCached && chunk.work >= this.#cache.limits.chunkWork) {
        const after = boundAfter(encodedKey)
        this.#close(chunk, encodedKey, after)
        chunk = this.#open(after)
      }
      return this.hasBudget
    }
    scan(this.#view, { first, end }, visit, (encodedKey) => {
      this.#spend(fetchWork)
      lastSeen = encodedKey
      return this.hasBudget
    })
    this.#lastKey = last ?? this.#lastKey
    if (isFull && this.#lastKey !== undefined) this.#cache.endPage(this.#lastKey, this.#range)
    const isPaused = !isFull && !this.hasBudget
    const reached = (isFull || isPaused) && lastSeen !== undefined ? boundAfter(lastSeen) : end
    if (isCached && last !== undefined) this.#close(chunk, last, reached)
    return isFull ? undefined : reached
  }

  #spend(work: number): void {
    this.#budget -= work
    this.#work += work
  }

  #open(first: Uint8Array): OpenChunk {
    return { first, start: this.#visitor.sink.size, firstKey: undefined, work: 0, count: 0 }
  }

  #close(chunk: OpenChunk, lastKey: Uint8Array, end: Uint8Array | undefined): void {
    const { first, firstKey, start, count } = chunk
    if (firstKey === undefined) return
    const spans = { first, firstKey: copyBytes(firstKey), lastKey: copyBytes(lastKey), end, count }
    this.#chunks.push({ spans, start, stop: this.#visitor.sink.size })
  }

  /** Adds the chunks to the cache. Called before each pause, so nothing was written since they were read. */
  cacheChunks(): void {
    const chunks = this.#chunks
    this.#chunks = []
    if (this.#work < this.#cache.limits.rangeWorkMin && !this.#hasUsedChunk) return
    const { revision } = this.#view
    for (const { spans, start, stop } of chunks) {
      if (!this.#cache.makeRoom(stop - start, this.#range)) continue
      const bytes = this.#visitor.sink.copy(start, stop)
      this.#cache.add({ ...spans, revision, bytes, usedBy: this.#range })
    }
  }
}

function lower(left: Uint8Array | undefined, right: Uint8Array | undefined): Uint8Array | undefined {
  return left === undefined || (right !== undefined && isBefore(right, left)) ? right : left
}
