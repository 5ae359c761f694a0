import type { ReportedPartition } from '../topic-data.ts'

/** Undefined if the offsets of a partition are not known. */
export function recordCountOf(partitions: readonly ReportedPartition[]): number | undefined {
  return sumOf(partitions, ({ start = 0, end }) => (end === undefined ? undefined : end - start))
}

/** Undefined if one part is. */
export function sumOf<Item>(
  items: readonly Item[],
  partOf: (item: Item) => number | undefined,
): number | undefined {
  const sum = items.reduce((total, item) => total + (partOf(item) ?? Number.NaN), 0)
  return Number.isNaN(sum) ? undefined : sum
}
