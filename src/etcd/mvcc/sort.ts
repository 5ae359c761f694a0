import { sliceWork } from './rows.ts'

/** Number of items that `Array.sort` sorts in one call, before the runs are merged. */
const runLength = 64
/** Comparisons of numbers or short byte strings that take about one unit of work. */
const comparisonsPerWork = 8

/**
 * Returns the items in order, and pauses between slices of work. Equal items keep their order. `workOf` is the extra work of
 * comparing an item, for large ones. A merge sort, bottom-up.
 */
export function* sortInSlices<Item>(
  items: readonly Item[],
  compare: (left: Item, right: Item) => number,
  workOf: (item: Item) => number,
): Generator<void, Item[], void> {
  let work = 0
  const counted = (left: Item, right: Item): number => {
    work += 1 / comparisonsPerWork + workOf(left)
    return compare(left, right)
  }
  let from: Item[] = []
  for (let first = 0; first < items.length; first += runLength) {
    from.push(...items.slice(first, first + runLength).sort(counted))
    if (work < sliceWork) continue
    work = 0
    yield
  }
  const { length } = from
  for (let width = runLength; width < length; width *= 2) {
    const to: Item[] = []
    for (let first = 0; first < length; first += 2 * width) {
      const middle = Math.min(first + width, length)
      const end = Math.min(middle + width, length)
      for (let left = first, right = middle; left < middle || right < end;) {
        const isLeft =
          right === end || (left < middle && counted(from[left] as Item, from[right] as Item) <= 0)
        to.push(from[isLeft ? left++ : right++] as Item)
        work += 1 / comparisonsPerWork
        if (work < sliceWork) continue
        work = 0
        yield
      }
    }
    from = to
  }
  return from
}
