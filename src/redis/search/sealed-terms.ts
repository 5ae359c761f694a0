import type { Steps } from '../../base/util/index.ts'
import { TextList, trimmed } from './arrays.ts'
import { unitsPerStep, type Work } from './limits.ts'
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
    return (
      this.texts.heldBytes() + this.store.heldBytes() + this.#offsets.byteLength + this.#docCounts.byteLength
    )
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

  /** Returns the index of a term, or -1. */
  find(text: string): number {
    const index = this.lowerBound(text)
    return index < this.texts.count && this.texts.compare(index, text) === 0 ? index : -1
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

  *trim(): Steps<void> {
    yield* this.texts.trim()
    yield* this.store.trim()
    this.#offsets = yield* trimmed(this.#offsets, this.texts.count + 1)
    this.#docCounts = yield* trimmed(this.#docCounts, this.texts.count)
  }
}
