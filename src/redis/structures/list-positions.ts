/** The elements of a list, from left to right. */
interface Elements {
  readonly count: number
  at(index: number): { readonly position: number } | undefined
}

/**
 * Returns the position for a new element in front of the one at `index`. Undefined if no double lies between the positions of its
 * two neighbours; `spread` then makes room.
 */
export function positionFor(elements: Elements, index: number): number | undefined {
  const [before, after] = [elements.at(index - 1)?.position, elements.at(index)?.position]
  if (before === undefined) return after === undefined ? 0 : after - 1
  if (after === undefined) return before + 1
  const middle = (before + after) / 2
  return before < middle && middle < after ? middle : undefined
}

/**
 * New positions, with room between them, for some elements around `index`. The first of these elements is at `first`.
 *
 * Each attempt takes twice as many elements and wants more room for each. So few elements move on average, however often
 * clients insert at the same place.
 */
export function spread(
  elements: Elements,
  index: number,
): { readonly first: number; readonly positions: readonly number[] } {
  for (let reach = 16; ; reach *= 2) {
    const first = Math.max(0, index - reach)
    const end = Math.min(elements.count, index + reach)
    const count = end - first
    const low = elements.at(first - 1)?.position ?? (elements.at(first)?.position ?? 0) - count
    const high = elements.at(end)?.position ?? (elements.at(end - 1)?.position ?? 0) + count
    const step = (high - low) / (count + 1)
    // This is an upper bound of the distance between two adjacent doubles in the range.
    const smallest = Math.max(Math.abs(low), Math.abs(high)) * Number.EPSILON
    if (step > 16 * count * smallest || count === elements.count) {
      return { first, positions: Array.from({ length: count }, (_, i) => low + (i + 1) * step) }
    }
  }
}
