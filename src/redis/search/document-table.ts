import { assert, type Steps } from '../../base/util/index.ts'
import { indexesBy, lowerBound, TextList } from './arrays.ts'
import type { Work } from './limits.ts'

/** What an index knows about a document besides its terms and columns. */
export interface DocumentFacts {
  readonly id: number
  readonly key: string
  readonly keyHash: number
  /** The number of its words, each counted with the weight of its field. */
  readonly length: number
  /** The same count for its most frequent word. */
  readonly frequencyMax: number
  readonly score: number
}

/** The version at which a document is deleted that no view may see. */
export const neverVisible = -1

/** The documents of a segment. A `doc` is an index into this table, and the ids ascend with it. */
export class DocumentTable {
  count = 0
  deletedCount = 0
  readonly ids: Float64Array
  readonly keys: TextList
  readonly lengths: Float32Array
  readonly frequencyMaxes: Float32Array
  readonly scores: Float32Array
  /** Whether one of `scores` is not 1. */
  hasScores = false
  /** The version of the index that deleted each document, or 0. Undefined until the first deletion. */
  deletedAt: Float64Array | undefined
  /** The place of each doc in the order of the keys. Undefined until the table is sealed. */
  keyRanks: Uint16Array | undefined
  readonly #keyHashes: Int32Array
  /** A hash table with linear probing. A slot has a doc plus one, or 0. */
  readonly #slots: Uint16Array

  constructor(countMax: number, keySize = 0) {
    this.ids = new Float64Array(countMax)
    this.keys = new TextList(countMax, keySize)
    this.lengths = new Float32Array(countMax)
    this.frequencyMaxes = new Float32Array(countMax)
    this.scores = new Float32Array(countMax)
    this.#keyHashes = new Int32Array(countMax)
    this.#slots = new Uint16Array(2 ** Math.ceil(Math.log2(1.5 * countMax + 1)))
  }

  heldBytes(): number {
    const numberBytes = this.ids.byteLength + 4 * this.lengths.byteLength + (this.deletedAt?.byteLength ?? 0)
    return numberBytes + this.keys.heldBytes() + this.#slots.byteLength + (this.keyRanks?.byteLength ?? 0)
  }

  add({ id, key, keyHash, length, frequencyMax, score }: DocumentFacts): void {
    const doc = this.count++
    assert(
      doc < this.ids.length && (doc === 0 || id > (this.ids[doc - 1] as number)),
      'ids ascend within the table',
    )
    this.ids[doc] = id
    this.keys.add(key)
    this.lengths[doc] = length
    this.frequencyMaxes[doc] = frequencyMax
    this.scores[doc] = score
    this.hasScores ||= score !== 1
    this.#keyHashes[doc] = keyHash
    const mask = this.#slots.length - 1
    let slot = keyHash & mask
    while (this.#slots[slot] !== 0) slot = (slot + 1) & mask
    this.#slots[slot] = doc + 1
  }

  /** Ends the additions. */
  *seal(work: Work): Steps<void> {
    const { keys, count } = this
    yield* keys.trim()
    const order = yield* indexesBy(count, (one, other) => keys.compareBySize(one, keys, other, work), work)
    this.keyRanks = new Uint16Array(count)
    for (let rank = 0; rank < count; rank++) this.keyRanks[order[rank] as number] = rank
  }

  factsOf(doc: number): DocumentFacts {
    return {
      id: this.ids[doc] as number,
      key: this.keys.at(doc),
      keyHash: this.#keyHashes[doc] as number,
      length: this.lengths[doc] as number,
      frequencyMax: this.frequencyMaxes[doc] as number,
      score: this.scores[doc] as number,
    }
  }

  delete(doc: number, version: number): void {
    this.deletedAt ??= new Float64Array(this.ids.length)
    assert(this.deletedAt[doc] === 0, 'a document is deleted once')
    this.deletedAt[doc] = version
    this.deletedCount++
  }

  /** Whether a document was not yet deleted at this version. */
  isLive(doc: number, version: number): boolean {
    if (this.deletedAt === undefined) return true
    const deletedAt = this.deletedAt[doc] as number
    return deletedAt === 0 || deletedAt > version
  }

  /** Returns the first doc with this key that was not yet deleted at `version`, or -1. */
  findKey(key: string, keyHash: number, version: number): number {
    const slots = this.#slots
    const mask = slots.length - 1
    for (let slot = keyHash & mask; slots[slot] !== 0; slot = (slot + 1) & mask) {
      const doc = (slots[slot] as number) - 1
      const isLikely = this.#keyHashes[doc] === (keyHash | 0) && this.isLive(doc, version)
      if (isLikely && this.keys.compare(doc, key) === 0) return doc
    }
    return -1
  }

  /** Returns the doc with this id, or -1. */
  findId(id: number): number {
    // Ids have gaps only where documents were deleted.
    const guess = id - (this.ids[0] as number)
    if (guess >= 0 && guess < this.count && this.ids[guess] === id) return guess
    const doc = lowerBound(this.ids, this.count, id)
    return doc < this.count && this.ids[doc] === id ? doc : -1
  }
}
