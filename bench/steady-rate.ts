/** How many items were done at a time. */
export type Progress = { readonly count: number; readonly atMs: number }

/**
 * The items per second from the end of the warm-up to the last count before the load ended. If the load was too short for that,
 * it includes the wait for the next count. The counts begin before the load, and the last one is its total.
 */
export function steadyRate(counts: readonly Progress[], warmUpCount: number): number {
  const total = counts.at(-1)?.count ?? 0
  const first = counts.findLast(({ count }) => count <= warmUpCount)
  const last =
    counts.findLast(({ count }) => count > warmUpCount && count < total) ??
    counts.find(({ count }) => count === total)
  if (first === undefined || last === undefined || last.count <= first.count)
    throw new Error('the load was too short to be measured')
  return ((last.count - first.count) * 1_000) / (last.atMs - first.atMs)
}
