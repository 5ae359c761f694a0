import type { Steps } from '../../base/util/index.ts'
import { indexesBy, lowerBound, TextList, trimmed, withRoom } from './arrays.ts'
import type { Work } from './limits.ts'

/**
 * The values of one field in a segment, in the order of their documents. A document can have any number of them. A column has
 * either numbers or texts. A point is two numbers: its longitude, then its latitude.
 */
export class Column {
  count = 0
  /** The document of each value. */
  docs: Uint16Array
  numbers: Float64Array
  readonly texts: TextList | undefined
  /** The range of the numbers, by which a query skips the segment. */
  min: number = Number.POSITIVE_INFINITY
  max: number = Number.NEGATIVE_INFINITY
  /** The indexes of the numbers in ascending order. Undefined until the column is sealed. */
  #order: Int32Array | undefined

  /** `count` and `textSize` are the room that it begins with. */
  constructor(hasTexts: boolean, count = 0, textSize = 0) {
    this.docs = new Uint16Array(count)
    this.numbers = new Float64Array(hasTexts ? 0 : count)
    this.texts = hasTexts ? new TextList(count, textSize) : undefined
  }

  heldBytes(): number {
    return (
      this.docs.byteLength +
      this.numbers.byteLength +
      (this.texts?.heldBytes() ?? this.#order?.byteLength ?? 0)
    )
  }

  add(doc: number, value: number | string): void {
    this.docs = withRoom(this.docs, this.count + 1)
    if (typeof value === 'string') this.texts?.add(value)
    else {
      this.numbers = withRoom(this.numbers, this.count + 1)
      this.numbers[this.count] = value
      if (value < this.min) this.min = value
      if (value > this.max) this.max = value
    }
    this.docs[this.count++] = doc
  }

  /** Returns the index of the first value of a document, or -1. */
  indexOf(doc: number): number {
    const { docs, count } = this
    // Usually each document has one value.
    if (doc < count && docs[doc] === doc && (doc === 0 || docs[doc - 1] !== doc)) return doc
    const index = lowerBound(docs, count, doc)
    return index < count && docs[index] === doc ? index : -1
  }

  valueAt(index: number): number | string {
    return this.texts === undefined ? (this.numbers[index] as number) : this.texts.at(index)
  }

  /** Returns the indexes of the numbers from `min` to `max`, or undefined if the column is not sealed. */
  indexesBetween(min: number, max: number): Int32Array | undefined {
    const { numbers } = this
    const order = this.#order
    if (order === undefined) return undefined
    const countWhile = (holds: (number: number) => boolean): number => {
      let [low, high] = [0, order.length]
      while (low < high) {
        const middle = (low + high) >>> 1
        if (holds(numbers[order[middle] as number] as number)) low = middle + 1
        else high = middle
      }
      return low
    }
    return order.subarray(
      countWhile((number) => number < min),
      countWhile((number) => number <= max),
    )
  }

  /** Ends the additions. */
  *seal(work: Work): Steps<void> {
    this.docs = yield* trimmed(this.docs, this.count)
    if (this.texts !== undefined) return yield* this.texts.trim()
    const numbers = yield* trimmed(this.numbers, this.count)
    this.numbers = numbers
    const compare = (one: number, other: number): number =>
      Number((numbers[one] as number) > (numbers[other] as number))
    this.#order = yield* indexesBy(this.count, compare, work)
  }
}
