import { StringMap } from '../../base/util/index.ts'
import { TextList } from './arrays.ts'
import type { Language } from './languages.ts'
import { unitsPerStep, type Work } from './limits.ts'
import { countOf, docOf, PostingStore, type Postings, positionCountMax, withDoc } from './postings.ts'
import type { TermCounts } from './sealed-terms.ts'
import { ownCopy } from './words.ts'

export interface OpenTerm {
  readonly index: number
  readonly text: string
  /** Each posting, followed by its positions. */
  readonly items: number[]
  /** The index of the last posting in `items`, or -1. */
  last: number
  postingCount: number
  /** The weighted count of the word in the document of the last posting. */
  frequency: number
  /** The term of the word's stem in `stemLanguage`, if that differs from the word. It saves two lookups for each word. */
  stem: OpenTerm | undefined
  stemLanguage: Language | undefined
}

/** The estimated memory of a term, and of one of its items. */
const [termBytes, itemBytes] = [300, 12]
/** The copy of fewer items is quick to make again, and its arrays would take more memory than the items. */
const keptItemCountMin = 64

/** The dictionary of the segment that takes new documents. It is small, so it can consist of objects. */
export class OpenTerms {
  readonly isSorted = false
  /** The terms in the order of their arrival. */
  readonly texts: TextList = new TextList()
  readonly all: OpenTerm[] = []
  /** The results of `postingsOf`. A query can name one term thousands of times, and must not copy its postings for each. */
  readonly #copies = new Map<number, Postings>()
  readonly #byText = new StringMap<OpenTerm>()
  #postingCount = 0
  #positionCount = 0
  #isWide = false

  counts(): TermCounts {
    return {
      termCount: this.texts.count,
      termSize: this.texts.size(),
      postingCount: this.#postingCount,
      positionCount: this.#positionCount,
      isWide: this.#isWide,
    }
  }

  heldBytes(): number {
    const itemCount = this.#postingCount + this.#positionCount
    return 2 * this.texts.heldBytes() + termBytes * this.all.length + itemBytes * itemCount
  }

  /** Returns the index of a term, or -1. */
  find(text: string): number {
    return this.#byText.get(text)?.index ?? -1
  }

  /** Returns the term with this text, which it adds if necessary. */
  termOf(text: string): OpenTerm {
    const known = this.#byText.get(text)
    if (known !== undefined) return known
    const term: OpenTerm = {
      index: this.all.length,
      text: ownCopy(text),
      items: [],
      last: -1,
      postingCount: 0,
      frequency: 0,
      stem: undefined,
      stemLanguage: undefined,
    }
    this.all.push(term)
    this.texts.add(text)
    this.#byText.set(term.text, term)
    return term
  }

  /** Notes a term in the newest document. A tag has the position -1. Returns whether the document did not have it yet. */
  add(term: OpenTerm, doc: number, textNumber: number, position: number): boolean {
    const { items } = term
    const posting = withDoc(textNumber << 8, doc)
    const last = term.last < 0 ? -1 : (items[term.last] as number)
    if (last - countOf(last) !== posting || countOf(last) === positionCountMax) {
      term.last = items.push(posting) - 1
      term.postingCount++
      this.#postingCount++
    }
    if (position >= 0) {
      items[term.last] = (items[term.last] as number) + 1
      items.push(position)
      this.#positionCount++
      if (position > 0xffff) this.#isWide = true
    }
    return docOf(last) !== doc
  }

  /** Returns a copy of the postings that a term has now. */
  postingsOf(index: number): Postings {
    const { items, postingCount } = this.all[index] as OpenTerm
    const known = this.#copies.get(index)
    if (known !== undefined && known.end + known.store.positionCount === items.length) return known
    const store = new PostingStore(postingCount, items.length - postingCount, this.#isWide)
    for (let at = 0; at < items.length; at += 1 + countOf(items[at] as number))
      store.add(items[at] as number, items, at + 1)
    if (items.length < keptItemCountMin) return { store, first: 0, end: postingCount }
    const copy = { store, first: 0, end: postingCount }
    this.#copies.set(index, copy)
    return copy
  }

  /** See `SealedTerms.copyPostings`. */
  copyPostings(index: number, done: number, newDocs: Int32Array, target: PostingStore, work: Work): number {
    const { items } = this.all[index] as OpenTerm
    const end = Math.min(items.length, done + unitsPerStep / 2)
    let at = done
    for (; at < end; at += 1 + countOf(items[at] as number)) {
      const posting = items[at] as number
      const doc = newDocs[docOf(posting)] as number
      if (doc >= 0) target.add(withDoc(posting, doc), items, at + 1)
    }
    work.add(2 * (at - done))
    return at === items.length ? -1 : at
  }
}
