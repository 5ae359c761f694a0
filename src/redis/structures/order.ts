/** A larger chunk is split in half. */
const chunkSizeMax = 512

/** Negative if `one` comes first, positive if `other` does, 0 for the same item. */
export type Compare<T> = (one: T, other: T) => number

/**
 * A sorted set of distinct items with ranks from 0. It is a chunked array, so a change moves few items: a million of them are in
 * a few thousand chunks.
 */
export class Order<T> implements Iterable<T> {
  readonly #compare: Compare<T>
  readonly #chunks: T[][] = []
  #count = 0

  /** `items` come in any order. */
  constructor(compare: Compare<T>, items: Iterable<T>) {
    this.#compare = compare
    const sorted = [...items].sort(compare)
    this.#count = sorted.length
    for (let first = 0; first < sorted.length; first += chunkSizeMax / 2) {
      this.#chunks.push(sorted.slice(first, first + chunkSizeMax / 2))
    }
  }

  get count(): number {
    return this.#count
  }

  add(one: T): void {
    const at = Math.max(
      0,
      this.#chunkOf((first) => this.#compare(first, one) <= 0),
    )
    const chunk = this.#chunks[at]
    this.#count++
    if (chunk === undefined) {
      this.#chunks.push([one])
      return
    }
    chunk.splice(
      countWhile(chunk, (other) => this.#compare(other, one) < 0),
      0,
      one,
    )
    if (chunk.length > chunkSizeMax) this.#chunks.splice(at + 1, 0, chunk.splice(chunkSizeMax / 2))
  }

  /** The stored item that compares equal to `one`. */
  find(one: T): T | undefined {
    const chunk = this.#chunks[this.#chunkOf((first) => this.#compare(first, one) <= 0)] ?? []
    const found = chunk[countWhile(chunk, (other) => this.#compare(other, one) < 0)]
    return found !== undefined && this.#compare(found, one) === 0 ? found : undefined
  }

  /** Returns whether the item was there. */
  remove(one: T): boolean {
    const at = this.#chunkOf((first) => this.#compare(first, one) <= 0)
    const chunk = this.#chunks[at] ?? []
    const index = countWhile(chunk, (other) => this.#compare(other, one) < 0)
    const found = chunk[index]
    if (found === undefined || this.#compare(found, one) !== 0) return false
    chunk.splice(index, 1)
    this.#count--
    if (chunk.length === 0) this.#chunks.splice(at, 1)
    return true
  }

  /** The number of items that satisfy `isBefore`, which must hold for a prefix of the order. */
  countBefore(isBefore: (one: T) => boolean): number {
    const at = this.#chunkOf(isBefore)
    if (at < 0) return 0
    let count = countWhile(this.#chunks[at] as T[], isBefore)
    for (let i = 0; i < at; i++) count += (this.#chunks[i] as T[]).length
    return count
  }

  /** The position of an item that is in the order. */
  rankOf(one: T): number {
    return this.countBefore((other) => this.#compare(other, one) < 0)
  }

  /** The item at a position, or undefined. */
  at(position: number): T | undefined {
    return this.slice(position, position + 1)[0]
  }

  /** The items at the positions [first, end). */
  slice(first: number, end: number): readonly T[] {
    const found: T[] = []
    let position = Math.max(0, first)
    if (position >= Math.min(end, this.#count)) return found
    for (let [at, start] = this.#chunkAt(position); position < end && at < this.#chunks.length; at++) {
      const chunk = this.#chunks[at] as T[]
      for (; position < end && position - start < chunk.length; position++)
        found.push(chunk[position - start] as T)
      start += chunk.length
    }
    return found
  }

  /** Valid until the next change. */
  *[Symbol.iterator](): Iterator<T> {
    for (const chunk of this.#chunks) yield* chunk
  }

  /** The chunk with a position, and the position of its first item. The ends are found at once. */
  #chunkAt(position: number): [at: number, start: number] {
    if (position < this.#count / 2) {
      let [at, end] = [0, this.#sizeOf(0)]
      while (end <= position) end += this.#sizeOf(++at)
      return [at, end - this.#sizeOf(at)]
    }
    let at = this.#chunks.length - 1
    let start = this.#count - this.#sizeOf(at)
    while (start > position) start -= this.#sizeOf(--at)
    return [at, start]
  }

  #sizeOf(at: number): number {
    return (this.#chunks[at] as T[]).length
  }

  /** The last chunk whose first item fulfils the condition, or -1. */
  #chunkOf(isBefore: (first: T) => boolean): number {
    return countWhile(this.#chunks, ([first]) => isBefore(first as T)) - 1
  }
}

/** Binary search: the length of the prefix that satisfies `condition`. */
function countWhile<T>(items: readonly T[], condition: (item: T) => boolean): number {
  let [low, high] = [0, items.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (condition(items[middle] as T)) low = middle + 1
    else high = middle
  }
  return low
}
