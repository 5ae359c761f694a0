import type { ReportedPartition } from '../topic-data.ts'

/** Returns the number of records in the partitions, or undefined if the offsets of one are not known. */
export function recordCountOf(partitions: readonly ReportedPartition[]): number | undefined {
  return sumOf(partitions, ({ start = 0, end }) => (end === undefined ? undefined : end - start))
}

/** Returns the sum, or undefined if one part is undefined. */
export function sumOf<Item>(
  items: readonly Item[],
  partOf: (item: Item) => number | undefined,
): number | undefined {
  const sum = items.reduce((total, item) => total + (partOf(item) ?? Number.NaN), 0)
  return Number.isNaN(sum) ? undefined : sum
}
