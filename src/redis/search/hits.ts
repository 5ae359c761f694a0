// The lists in which a query keeps the matching documents of one segment. They are large, so queries reuse them.
import type { Part } from './snapshot.ts'

const spareCountMax = 8
const spareHits: Hits[] = []
const spareSums: Sums[] = []

/** Rounding up lets a list serve a segment that grows. */
function roomFor(count: number): number {
  return 1 << (32 - Math.clz32(count))
}

function lowestBitOf(word: number): number {
  return 31 - Math.clz32(word & -word)
}

/** Ascending docs with their scores. */
export class Hits {
  readonly docs: Uint16Array
  readonly scores: Float64Array
  count = 0
  /** Whether it stands for all docs of the segment with the score 0, without listing them. */
  isAll = false

  constructor(room: number) {
    this.docs = new Uint16Array(room)
    this.scores = new Float64Array(room)
  }

  /** Returns a list with room for the docs of any of these parts. Without `release`, the garbage collector takes it. */
  static take(parts: readonly Pick<Part, 'count'>[]): Hits {
    const count = parts.reduce((most, { count }) => Math.max(most, count), 0)
    const spare = spareHits.pop()
    return spare !== undefined && spare.docs.length >= count ? spare : new Hits(roomFor(count))
  }

  release(): void {
    if (spareHits.length < spareCountMax) spareHits.push(this)
  }

  setAll(count: number): void {
    this.count = count
    this.isAll = true
  }

  /** Ends a pass that has written this many hits. */
  setCount(count: number): void {
    this.count = count
    this.isAll = false
  }

  /** Makes `docs` and `scores` valid. */
  list(): void {
    if (!this.isAll) return
    const { docs, count } = this
    for (let doc = 0; doc < count; doc++) docs[doc] = doc
    this.scores.fill(0, 0, count)
    this.isAll = false
  }

  /** Takes the docs of another list, with the score 0. */
  copyDocs({ docs, count, isAll }: Hits): void {
    this.count = count
    this.isAll = isAll
    if (isAll) return
    this.docs.set(docs.subarray(0, count))
    this.scores.fill(0, 0, count)
  }

  /** Keeps the hits whose doc passes a test. */
  keep(isKept: (doc: number) => boolean): void {
    this.list()
    const { docs, scores, count } = this
    let kept = 0
    for (let at = 0; at < count; at++) {
      const doc = docs[at] as number
      if (!isKept(doc)) continue
      docs[kept] = doc
      scores[kept++] = scores[at] as number
    }
    this.count = kept
  }
}

/** A set of docs with a score for each, which takes docs in any order. */
export class Sums {
  readonly #bits: Int32Array
  /** One bit for each word of `#bits` that is not 0, so that a set of few docs is quick to list and to empty. */
  readonly #usedWords: Int32Array
  readonly #scores: Float64Array

  constructor(room: number) {
    this.#bits = new Int32Array((room >> 5) + 1)
    this.#usedWords = new Int32Array((room >> 10) + 1)
    this.#scores = new Float64Array(room)
  }

  /** Returns an empty set for the docs below `count`. See `Hits.take`. */
  static take(count: number): Sums {
    const spare = spareSums.pop()
    return spare !== undefined && spare.#scores.length >= count ? spare : new Sums(roomFor(count))
  }

  release(): void {
    const usedWords = this.#usedWords
    for (let at = 0; at < usedWords.length; at++) {
      for (let used = usedWords[at] as number; used !== 0; used &= used - 1)
        this.#bits[32 * at + lowestBitOf(used)] = 0
      usedWords[at] = 0
    }
    if (spareSums.length < spareCountMax) spareSums.push(this)
  }

  has(doc: number): boolean {
    return ((this.#bits[doc >> 5] as number) & (1 << doc)) !== 0
  }

  /** Adds the hits of a list. With `takesBest` a doc keeps its highest score, and otherwise their sum. */
  add(hits: Hits, takesBest: boolean): void {
    hits.list()
    const { docs, scores, count } = hits
    const bits = this.#bits
    const usedWords = this.#usedWords
    const sums = this.#scores
    for (let at = 0; at < count; at++) {
      const doc = docs[at] as number
      const score = scores[at] as number
      const word = bits[doc >> 5] as number
      if ((word & (1 << doc)) === 0) sums[doc] = score
      else sums[doc] = takesBest ? Math.max(sums[doc] as number, score) : (sums[doc] as number) + score
      bits[doc >> 5] = word | (1 << doc)
      usedWords[doc >> 10] = (usedWords[doc >> 10] as number) | (1 << (doc >> 5))
    }
  }

  /** Keeps the hits that are in the set, and adds its scores to theirs. */
  narrow(hits: Hits): void {
    const { docs, scores, count } = hits
    const sums = this.#scores
    let kept = 0
    if (hits.isAll) {
      for (let group = 0; group <= count >> 10; group++) {
        for (let used = this.#usedWords[group] as number; used !== 0; used &= used - 1) {
          const at = 32 * group + lowestBitOf(used)
          for (let word = this.#bits[at] as number; word !== 0; word &= word - 1) {
            const doc = 32 * at + lowestBitOf(word)
            docs[kept] = doc
            scores[kept++] = sums[doc] as number
          }
        }
      }
    } else {
      for (let at = 0; at < count; at++) {
        const doc = docs[at] as number
        if (!this.has(doc)) continue
        docs[kept] = doc
        scores[kept++] = (scores[at] as number) + (sums[doc] as number)
      }
    }
    hits.setCount(kept)
  }
}
