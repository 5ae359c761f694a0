// Typed arrays that grow, and a list of strings in two of them.
import { latin1FromRange, putLatin1, type Steps } from '../../base/util/index.ts'
import { sortedIndexes } from '../aggregate/index.ts'
import type { Work } from './limits.ts'

type Numbers = Uint8Array | Uint16Array | Int32Array | Uint32Array | Float32Array | Float64Array

const copiedPerStep = 262_144
const comparisonUnits = 6

function allocateLike<Array extends Numbers>(array: Array, length: number): Array {
  return new (array.constructor as new (length: number) => Array)(length)
}

/** Returns the array, or a longer copy if it has fewer than `length` items. */
export function withRoom<Array extends Numbers>(array: Array, length: number): Array {
  if (length <= array.length) return array
  const longer = allocateLike(array, Math.max(length, 2 * array.length))
  longer.set(array)
  return longer
}

/** Returns an array with only the first `length` items. */
export function* trimmed<Array extends Numbers>(array: Array, length: number): Steps<Array> {
  if (length === array.length) return array
  const shorter = allocateLike(array, length)
  for (let at = 0; at < length; at += copiedPerStep) {
    if (at > 0) yield
    shorter.set(array.subarray(at, Math.min(length, at + copiedPerStep)), at)
  }
  return shorter
}

/** Returns the first index from `first` up to `end` whose item is at least `value`, or `end`. The items ascend. */
export function lowerBound(array: Uint16Array | Float64Array, end: number, value: number, first = 0): number {
  let low = first
  let high = end
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((array[middle] as number) < value) low = middle + 1
    else high = middle
  }
  return low
}

/** Returns the numbers below `count` in the order of `compare`, and counts the work of the sort. */
export function indexesBy(
  count: number,
  compare: (one: number, other: number) => number,
  work: Work,
): Steps<Int32Array> {
  return sortedIndexes(count, compare, () => work.spend(comparisonUnits))
}

/** Strings outside the object heap. The list only grows. */
export class TextList {
  count = 0
  bytes: Uint8Array
  /** Text `i` has the bytes from `offsets[i]` up to `offsets[i + 1]`. */
  offsets: Int32Array

  /** The arguments are the room that it begins with. */
  constructor(count = 0, size = 0) {
    this.bytes = new Uint8Array(size)
    this.offsets = new Int32Array(count + 1)
  }

  size(): number {
    return this.offsets[this.count] as number
  }

  heldBytes(): number {
    return this.bytes.length + this.offsets.byteLength
  }

  add(text: string): void {
    const first = this.size()
    this.bytes = withRoom(this.bytes, first + text.length)
    this.offsets = withRoom(this.offsets, this.count + 2)
    putLatin1(this.bytes, first, text)
    this.offsets[++this.count] = first + text.length
  }

  at(index: number): string {
    return latin1FromRange(this.bytes, this.offsets[index] as number, this.offsets[index + 1] as number)
  }

  /** Returns a negative number if the text at `index` sorts before `text`, and 0 if they are equal. */
  compare(index: number, text: string): number {
    const { bytes } = this
    const first = this.offsets[index] as number
    const size = (this.offsets[index + 1] as number) - first
    for (let at = 0, end = Math.min(size, text.length); at < end; at++) {
      const difference = (bytes[first + at] as number) - text.charCodeAt(at)
      if (difference !== 0) return difference
    }
    return size - text.length
  }

  /** Compares a text with one of any list: by their sizes, and then by their bytes. */
  compareBySize(index: number, other: TextList, otherIndex: number, work: Work): number {
    const first = this.offsets[index] as number
    const otherFirst = other.offsets[otherIndex] as number
    const size = (this.offsets[index + 1] as number) - first
    let order = size - ((other.offsets[otherIndex + 1] as number) - otherFirst)
    let at = 0
    for (; order === 0 && at < size; at++)
      order = (this.bytes[first + at] as number) - (other.bytes[otherFirst + at] as number)
    work.add(comparisonUnits + (at >> 1))
    return order
  }

  /** Returns the first index from `first` on whose text begins with `prefix`, or `end`. */
  findPrefix(prefix: string, first: number, end: number): number {
    const { bytes, offsets } = this
    if (prefix === '') return first
    const firstByte = prefix.charCodeAt(0)
    for (let index = first; index < end; index++) {
      const start = offsets[index] as number
      if (bytes[start] !== firstByte) continue
      let shared = 1
      while (shared < prefix.length && bytes[start + shared] === prefix.charCodeAt(shared)) shared++
      if (shared === prefix.length && start + shared <= (offsets[index + 1] as number)) return index
    }
    return end
  }

  *trim(): Steps<void> {
    this.bytes = yield* trimmed(this.bytes, this.size())
    this.offsets = yield* trimmed(this.offsets, this.count + 1)
  }
}
