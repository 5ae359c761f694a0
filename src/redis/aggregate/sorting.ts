// Stable sorts that pause by the work of their comparisons. `sortInSteps` pauses by their count, which long keys would defeat.
import type { Steps } from '../../base/util/index.ts'
import type { Budget } from './limits.ts'
import { compareValues, sizeOfRow, type Values } from './values.ts'

export interface SortSlot {
  readonly slot: number
  readonly isDescending: boolean
}

export type Compare<Item> = (one: Item, other: Item) => number

/** The order of rows. */
export interface RowOrder extends Compare<Values> {
  /** Returns a number that orders rows as far as the numbers differ, or NaN if the first key is no number. */
  readonly leadOf: (values: Values) => number
}

/** The memory of a kept row without its values, with an allowance for its document. */
const rowBytes = 80
/** `TopRows` keeps at least this many rows beyond its limit before it sorts them. */
const surplusMin = 16

/** Returns the order of rows by their keys. A row that lacks a key comes last in both directions. */
export function orderBy(keys: readonly SortSlot[], budget: Budget): RowOrder {
  const [first] = keys
  const leadOf = (values: Values): number => {
    const value = first && values[first.slot]
    return typeof value !== 'number' ? Number.NaN : first?.isDescending ? -value : value
  }
  const compare: Compare<Values> = (one, other) => {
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
  return Object.assign(compare, { leadOf })
}

/**
 * Returns the numbers below `count` in the order of `compare`, and asks `isPauseDue` after each move. It merges two runs as soon
 * as both exist, while their items are in the processor's cache. It moves no object that the garbage collector would follow.
 */
export function* sortedIndexes(
  count: number,
  compare: Compare<number>,
  isPauseDue: () => boolean,
): Steps<Int32Array> {
  const [even, odd] = [new Int32Array(count), new Int32Array(count)]
  let to = even
  for (let next = 0; next < count; next++) {
    even[next] = next
    to = even
    // A run moves to the other array with each merge. The last index ends all runs, also those without a partner.
    for (let size = 1; size < count && ((next & size) !== 0 || next === count - 1); size *= 2) {
      const from = to
      to = from === even ? odd : even
      const first = next - (next % (2 * size))
      const middle = Math.min(first + size, next + 1)
      for (let at = first, left = first, right = middle; at <= next; at++) {
        const isLeft =
          right > next || (left < middle && compare(from[left] as number, from[right] as number) <= 0)
        to[at] = from[isLeft ? left++ : right++] as number
        if (isPauseDue()) yield
      }
    }
  }
  return to
}

/** Returns the items in order. It calls `compare` only where the numbers of `leadOf`, which lie side by side, do not decide. */
export function* sort<Item>(
  items: Item[],
  leadOf: (item: Item) => number,
  compare: Compare<Item>,
  budget: Budget,
): Steps<Item[]> {
  if (items.length < 2) return items
  const isPauseDue = (): boolean => {
    budget.pace(1)
    return budget.takePause()
  }
  const leads = new Float64Array(items.length)
  for (let at = 0; at < items.length; at++) {
    leads[at] = leadOf(items[at] as Item)
    if (isPauseDue()) yield
  }
  const byLead: Compare<number> = (one, other) => {
    const difference = (leads[one] as number) - (leads[other] as number)
    if (difference < 0) return -1
    return difference > 0 ? 1 : compare(items[one] as Item, items[other] as Item)
  }
  const order = yield* sortedIndexes(items.length, byLead, isPauseDue)
  const sorted: Item[] = []
  for (let at = 0; at < order.length; at++) {
    sorted.push(items[order[at] as number] as Item)
    if (isPauseDue()) yield
  }
  return sorted
}

/** Keeps the first `countMax` rows of an order. It holds at most about twice as many. */
export class TopRows<Row extends { readonly values: Values }> {
  readonly #order: RowOrder
  readonly #countMax: number
  readonly #budget: Budget
  #rows: Row[] = []
  /** The last row of the top, as of the latest sort. A new row must come before it. */
  #last: Row | undefined

  constructor(order: RowOrder, countMax: number, budget: Budget) {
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
    const rows = yield* sort(
      this.#rows,
      ({ values }) => this.#order.leadOf(values),
      (one, other) => this.#order(one.values, other.values),
      budget,
    )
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
