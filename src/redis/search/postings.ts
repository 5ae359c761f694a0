/**
 * A posting says that a field of a document has a term. It is one 32-bit number, so a search can jump to any posting:
 *
 *     posting = doc (16 bits) | number of the TEXT field (8 bits) | count of positions (8 bits)
 *
 * The postings of a term ascend by doc. A word with more than 255 positions in a field has several postings, and a tag has one
 * without positions. The positions of all postings follow each other in a second array.
 */
import type { Steps } from '../../base/util/index.ts'
import { trimmed } from './arrays.ts'

export const positionCountMax = 255
/** Every 16th posting has a checkpoint: the index of its first position. */
const checkpointBits = 4
/** `seek` looks at this many postings one by one, because the wanted one is usually near. */
const nearCount = 4

/** The postings of one term in one segment: those from `first` up to `end`. */
export interface Postings {
  readonly store: PostingStore
  readonly first: number
  readonly end: number
}

export class PostingStore {
  count = 0
  positionCount = 0
  postings: Int32Array
  positions: Uint16Array | Int32Array
  #checkpoints: Int32Array

  /** The counts are upper bounds. With `isWide`, positions can have more than 16 bits. */
  constructor(count: number, positionCount: number, isWide: boolean) {
    this.postings = new Int32Array(count)
    this.positions = isWide ? new Int32Array(positionCount) : new Uint16Array(positionCount)
    this.#checkpoints = new Int32Array((count >> checkpointBits) + 1)
  }

  heldBytes(): number {
    return this.postings.byteLength + this.positions.byteLength + this.#checkpoints.byteLength
  }

  /** Adds a posting, whose positions are in `source` from index `first` on. */
  add(posting: number, source: ArrayLike<number>, first: number): void {
    const { count, positions } = this
    let at = this.positionCount
    if (count % (1 << checkpointBits) === 0) this.#checkpoints[count >> checkpointBits] = at
    this.postings[count] = posting
    this.count = count + 1
    for (let from = first, end = first + (posting & 0xff); from < end; from++)
      positions[at++] = source[from] as number
    this.positionCount = at
  }

  /** Returns the index of the first position of the posting at `index`. */
  positionsAt(index: number): number {
    const { postings } = this
    let first = this.#checkpoints[index >> checkpointBits] as number
    for (let at = (index >> checkpointBits) << checkpointBits; at < index; at++)
      first += (postings[at] as number) & 0xff
    return first
  }

  *trim(): Steps<void> {
    this.postings = yield* trimmed(this.postings, this.count)
    this.positions = yield* trimmed(this.positions, this.positionCount)
    this.#checkpoints = yield* trimmed(this.#checkpoints, (this.count >> checkpointBits) + 1)
  }
}

export function docOf(posting: number): number {
  return posting >>> 16
}

export function fieldOf(posting: number): number {
  return (posting >>> 8) & 0xff
}

export function countOf(posting: number): number {
  return posting & 0xff
}

export function withDoc(posting: number, doc: number): number {
  return (doc << 16) | (posting & 0xffff)
}

/** Returns the first index from `first` on whose posting has at least this doc, or `end`, by an exponential search. */
export function seek(postings: Int32Array, first: number, end: number, doc: number): number {
  let low = first
  for (const nearEnd = Math.min(end, first + nearCount); low < nearEnd; low++)
    if (docOf(postings[low] as number) >= doc) return low
  let high = low
  for (let stride = nearCount; high < end && docOf(postings[high] as number) < doc; stride *= 2) {
    low = high + 1
    high += stride
  }
  high = Math.min(high, end)
  while (low < high) {
    const middle = (low + high) >>> 1
    if (docOf(postings[middle] as number) < doc) low = middle + 1
    else high = middle
  }
  return low
}
