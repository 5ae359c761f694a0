import type { Arguments } from './arguments.ts'
import type { Frame } from './frames.ts'
import { costs } from './meter.ts'
import { none, type Value } from './values.ts'

/** The additional `CallStack.depth` of sorting. */
const sortDepth = 10

type IsBefore = (a: Value, b: Value) => boolean

/**
 * `table.sort`: a quicksort with the median of three. It picks the pivots that Lua picks, because scripts see the order in which
 * equal values end up.
 */
export function* sort(args: Arguments): Frame {
  const { machine } = args
  const table = args.table(1)
  const order = args.has(2) ? args.function(2) : undefined
  if (table.list.length > 0) machine.setRaw(table, 1, table.list[0])
  machine.stack.depth += sortDepth
  const isBefore: IsBefore = (a, b) => {
    machine.meter.spend(costs.field)
    return order === undefined
      ? machine.isLess(a, b, '')
      : machine.is(machine.first(machine.call2(order, '', a, b)))
  }
  // A copy is sorted, because the order function can change the table.
  machine.meter.spend(2 * table.list.length)
  const items = [...table.list]
  const ranges: (readonly [first: number, last: number])[] = [[0, items.length - 1]]
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    const [first, last] = range
    if (first >= last) continue
    if (machine.meter.isPauseDue) yield 'pause'
    const pivot = partition(items, range, isBefore)
    if (pivot === 'invalid') throw machine.error('invalid order function for sorting')
    if (pivot === 'sorted') continue
    const halves = [[first, pivot - 1] as const, [pivot + 1, last] as const]
    // The smaller half is next, so few ranges wait.
    ranges.push(...(pivot - first < last - pivot ? halves.reverse() : halves))
  }
  for (const [at, value] of items.entries()) table.set(at + 1, value)
  return none
}

/** Moves the smaller values before a pivot and the larger ones after it, and returns its index. */
function partition(
  items: Value[],
  [first, last]: readonly [number, number],
  isBefore: IsBefore,
): number | 'sorted' | 'invalid' {
  const swap = (i: number, j: number): void => {
    const item = items[i]
    items[i] = items[j]
    items[j] = item
  }
  if (isBefore(items[last], items[first])) swap(first, last)
  if (last - first === 1) return 'sorted'
  const middle = (first + last) >> 1
  if (isBefore(items[middle], items[first])) swap(middle, first)
  else if (isBefore(items[last], items[middle])) swap(middle, last)
  if (last - first === 2) return 'sorted'
  const pivot = items[middle]
  swap(middle, last - 1)
  let [left, right] = [first, last - 1]
  for (;;) {
    while (isBefore(items[++left], pivot)) if (left > last) return 'invalid'
    while (isBefore(pivot, items[--right])) if (right < first) return 'invalid'
    if (right < left) break
    swap(left, right)
  }
  swap(last - 1, left)
  return left
}
