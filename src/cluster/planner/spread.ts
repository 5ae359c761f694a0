import type { PlannedNode } from './contract.ts'

export type Location = Pick<PlannedNode, 'zone' | 'host'>

/** The cost of a shared zone. It exceeds the replicas of any group, so one shared zone outweighs any number of shared hosts. */
const zoneCost = 1_000

/** How badly a replica on `node` fits to those on `others`. 0: it shares neither a zone nor a host with them. */
export function crowding(node: Location, others: readonly Location[]): number {
  let cost = 0
  for (const other of others) {
    if (node.zone !== '' && node.zone === other.zone) cost += zoneCost
    if (node.host !== '' && node.host === other.host) cost++
  }
  return cost
}

/** The first of the items with the lowest rank. Ranks are compared number by number. */
export function lowest<Item>(
  items: Iterable<Item>,
  rankOf: (item: Item) => readonly number[],
): Item | undefined {
  let best: { readonly item: Item; readonly rank: readonly number[] } | undefined
  for (const item of items) {
    const rank = rankOf(item)
    if (best === undefined || isBefore(rank, best.rank)) best = { item, rank }
  }
  return best?.item
}

function isBefore(one: readonly number[], other: readonly number[]): boolean {
  const at = one.findIndex((value, i) => value !== other[i])
  return at >= 0 && (one[at] ?? 0) < (other[at] ?? 0)
}
