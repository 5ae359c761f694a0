import type { Steps } from '../../base/util/index.ts'
import { seededHashOf } from '../structures/index.ts'
import { TextList, trimmed } from './arrays.ts'
import { lookupUnits, unitsPerStep, type Work } from './limits.ts'
import { countOf, docOf, PostingStore, type Postings, withDoc } from './postings.ts'

/** How much a dictionary with its postings holds. */
export interface TermCounts {
  readonly termCount: number
  readonly termSize: number
  readonly postingCount: number
  readonly positionCount: number
  /** Whether a position has more than 16 bits. */
  readonly isWide: boolean
}

/** The sorted dictionary of a sealed segment, with its postings. A merge fills it, and then it never changes. */
export class SealedTerms {
  readonly isSorted = true
  readonly texts: TextList
  readonly store: PostingStore
  /** The postings of term `i` are those from `#offsets[i]` up to `#offsets[i + 1]`. */
  #offsets: Int32Array
  #docCounts: Uint16Array
  /** A hash table with linear probing. A slot has the index of a term plus one, or 0. */
  #slots = new Int32Array(1)

  /** The counts are upper bounds. */
  constructor({ termCount, termSize, postingCount, positionCount, isWide }: TermCounts) {
    this.texts = new TextList(termCount, termSize)
    this.store = new PostingStore(postingCount, positionCount, isWide)
    this.#offsets = new Int32Array(termCount + 1)
    this.#docCounts = new Uint16Array(termCount)
  }

  counts(): TermCounts {
    const { texts, store } = this
    return {
      termCount: texts.count,
      termSize: texts.size(),
      postingCount: store.count,
      positionCount: store.positionCount,
      isWide: store.positions instanceof Int32Array,
    }
  }

  heldBytes(): number {
    const numberBytes = this.#offsets.byteLength + this.#docCounts.byteLength + this.#slots.byteLength
    return this.texts.heldBytes() + this.store.heldBytes() + numberBytes
  }

  /** Returns the index of the first term that does not sort before `text`. */
  lowerBound(text: string): number {
    let [low, high] = [0, this.texts.count]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.texts.compare(middle, text) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Returns the index of a term, or -1. `hash` is its `seededHashOf`, with the seed that `seal` got. */
  find(text: string, hash: number): number {
    const slots = this.#slots
    const mask = slots.length - 1
    for (let slot = hash & mask; slots[slot] !== 0; slot = (slot + 1) & mask) {
      const index = (slots[slot] as number) - 1
      if (this.texts.compare(index, text) === 0) return index
    }
    return -1
  }

  postingsOf(index: number): Postings {
    return {
      store: this.store,
      first: this.#offsets[index] as number,
      end: this.#offsets[index + 1] as number,
    }
  }

  /** Returns the number of documents with a term, also of deleted ones. */
  docCountOf(index: number): number {
    return this.#docCounts[index] as number
  }

  /**
   * Adds the postings of a term to `target`, until it is time for a pause. `newDocs` has the doc that each gets there, or -1 to
   * leave it out. `done` is 0 at first. Returns its value for the next call, or -1 at the end.
   */
  copyPostings(index: number, done: number, newDocs: Int32Array, target: PostingStore, work: Work): number {
    const { postings, positions } = this.store
    const first = this.#offsets[index] as number
    const end = this.#offsets[index + 1] as number
    let at = first + done
    let position = this.store.positionsAt(at)
    let units = 0
    for (; at < end && units < unitsPerStep; at++) {
      const posting = postings[at] as number
      const doc = newDocs[docOf(posting)] as number
      if (doc >= 0) target.add(withDoc(posting, doc), positions, position)
      position += countOf(posting)
      units += 2 + 2 * countOf(posting)
    }
    work.add(units)
    return at === end ? -1 : at - first
  }

  /** Gives a term the postings that `store` got since the term before. A term without any is left out. */
  endTerm(text: string): void {
    const { postings, count } = this.store
    const index = this.texts.count
    let docCount = 0
    for (let at = this.#offsets[index] as number, last = -1; at < count; at++) {
      const doc = docOf(postings[at] as number)
      if (doc !== last) docCount++
      last = doc
    }
    if (docCount === 0) return
    this.texts.add(text)
    this.#docCounts[index] = docCount
    this.#offsets[index + 1] = count
  }

  /** Ends the additions. */
  *seal(seed: number, work: Work): Steps<void> {
    yield* this.texts.trim()
    yield* this.store.trim()
    this.#offsets = yield* trimmed(this.#offsets, this.texts.count + 1)
    this.#docCounts = yield* trimmed(this.#docCounts, this.texts.count)
    const slots = new Int32Array(2 ** Math.ceil(Math.log2(1.5 * this.texts.count + 1)))
    const mask = slots.length - 1
    for (let index = 0; index < this.texts.count; index++) {
      const text = this.texts.at(index)
      let slot = seededHashOf(seed, text) & mask
      while (slots[slot] !== 0) slot = (slot + 1) & mask
      slots[slot] = index + 1
      if (work.spend(lookupUnits + text.length)) yield
    }
    this.#slots = slots
  }
}
