// Stable sorts that pause by the work of their comparisons. `sortInSteps` pauses by their count, which long keys would defeat.
import type { Steps } from '../../base/util/index.ts'
import type { Budget } from './limits.ts'
import { compareValues, sizeOfRow, type Values } from './values.ts'

export interface SortSlot {
  readonly slot: number
  readonly isDescending: boolean
}

export type Compare<Item> = (one: Item, other: Item) => number

/** The memory of a kept row without its values, with an allowance for its document. */
const rowBytes = 80
/** `TopRows` keeps at least this many rows beyond its limit before it sorts them. */
const surplusMin = 16
/** A sort first orders blocks that fit the processor's cache. A power of four leaves each block in its own array. */
const blockSize = 1_024

/** Returns the order of rows by their keys. A row that lacks a key comes last in both directions. */
export function orderBy(keys: readonly SortSlot[], budget: Budget): Compare<Values> {
  return (one, other) => {
    budget.pace(keys.length)
    for (let at = 0; at < keys.length; at++) {
      const { slot, isDescending } = keys[at] as SortSlot
      const left = one[slot]
      const right = other[slot]
      if (left === undefined || right === undefined) {
        if (left !== right) return left === undefined ? 1 : -1
        continue
      }
      const order = compareValues(left, right, budget)
      if (order !== 0) return isDescending ? -order : order
    }
    return 0
  }
}

/** Returns the items in order, by a merge sort that overwrites `items`. */
export function* sort<Item>(items: Item[], compare: Compare<Item>, budget: Budget): Steps<Item[]> {
  const spare: Item[] = []

  /** Merges the sorted runs of `width` items in [first, last) until they have `widthEnd`. Returns the array that has them. */
  function* merge(first: number, last: number, width: number, widthEnd: number): Steps<Item[]> {
    let [from, to] = [items, spare]
    for (let size = width; size < widthEnd; size *= 2) {
      for (let start = first; start < last; start += 2 * size) {
        const middle = Math.min(start + size, last)
        const end = Math.min(middle + size, last)
        for (let at = start, left = start, right = middle; at < end; at++) {
          const isLeft =
            right === end || (left < middle && compare(from[left] as Item, from[right] as Item) <= 0)
          to[at] = from[isLeft ? left++ : right++] as Item
          budget.pace(0.5)
          if (budget.takePause()) yield
        }
      }
      ;[from, to] = [to, from]
    }
    return from
  }

  const count = items.length
  if (count <= blockSize) return yield* merge(0, count, 1, count)
  for (let first = 0; first < count; first += blockSize)
    yield* merge(first, Math.min(first + blockSize, count), 1, blockSize)
  return yield* merge(0, count, blockSize, count)
}

/** Keeps the first `countMax` rows of an order. It holds at most about twice as many. */
export class TopRows<Row extends { readonly values: Values }> {
  readonly #order: Compare<Values>
  readonly #countMax: number
  readonly #budget: Budget
  #rows: Row[] = []
  /** The last row of the top, as of the latest sort. A new row must come before it. */
  #last: Row | undefined

  constructor(order: Compare<Values>, countMax: number, budget: Budget) {
    this.#order = order
    this.#countMax = countMax
    this.#budget = budget
  }

  /** Returns steps if it is time to drop rows. The caller must run them before it adds another row. */
  add(row: Row): Steps<void> | undefined {
    if (this.#last !== undefined && this.#order(row.values, this.#last.values) >= 0) return undefined
    this.#budget.hold(rowBytes + sizeOfRow(row.values))
    const count = this.#rows.push(row)
    this.#budget.checkRowCount(Math.min(count, this.#countMax))
    return count >= 2 * this.#countMax + surplusMin ? this.#trim() : undefined
  }

  *finish(): Steps<Row[]> {
    yield* this.#trim()
    return this.#rows
  }

  *#trim(): Steps<void> {
    const budget = this.#budget
    const rows = yield* sort(this.#rows, (one, other) => this.#order(one.values, other.values), budget)
    while (rows.length > this.#countMax) {
      const { values } = rows.pop() as Row
      budget.hold(-rowBytes - sizeOfRow(values))
      budget.pace(values.length)
      if (budget.takePause()) yield
    }
    this.#rows = rows
    this.#last = rows.at(-1)
  }
}
