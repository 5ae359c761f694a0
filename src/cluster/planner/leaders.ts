import { compareIds, type NodeId } from '../../base/util/index.ts'
import { lowest } from './spread.ts'

export interface LedGroup {
  readonly number: number
  /** The node that should lead the group. Undefined: none was chosen yet. */
  readonly leader: NodeId | undefined
  /** The nodes that may lead it. Default: all. */
  readonly candidates?: readonly NodeId[]
  /** The number of the group's partitions or slots, as a measure of its work that has no noise. */
  readonly units: number
  /** Operations a second. Default: 0. */
  readonly load?: number
}

interface Leader {
  readonly id: NodeId
  /** The leaderships that this node may hold. */
  readonly leaderships: Leadership[]
  count: number
  units: number
  load: number
}

/** The leadership of one group, and the node that holds it. */
interface Leadership {
  readonly group: LedGroup
  readonly candidates: readonly Leader[]
  holder: Leader | undefined
}

/** A node hands over busy groups when it leads this much more load than the mean, and only for a gain of this size. */
const loadSlack = { share: 0.25, min: 1_000 } as const

/**
 * The groups that need another leader, with that leader. Afterwards the numbers of groups that two nodes lead differ by one at
 * most, as far as the candidates allow. Among the smallest sets of changes that reach this, it evens out the units.
 */
export function placeLeaders(
  groups: readonly LedGroup[],
  nodes: readonly NodeId[],
): ReadonlyMap<number, NodeId> {
  const leaders = [...nodes]
    .sort(compareIds)
    .map((id): Leader => ({ id, leaderships: [], count: 0, units: 0, load: 0 }))
  const byId = new Map(leaders.map((leader) => [leader.id, leader]))
  const leaderships = groups.map((group) => {
    const candidates = group.candidates?.flatMap((id) => byId.get(id) ?? []) ?? leaders
    const leadership: Leadership = { group, candidates, holder: undefined }
    for (const candidate of candidates) candidate.leaderships.push(leadership)
    give(
      leadership,
      candidates.find(({ id }) => id === group.leader),
    )
    return leadership
  })
  const vacant = leaderships.filter(({ holder }) => holder === undefined)
  vacant.sort(({ group: left }, { group: right }) => right.units - left.units || left.number - right.number)
  for (const leadership of vacant)
    give(
      leadership,
      lowest(leadership.candidates, ({ count, units }) => [count, units]),
    )
  while (evenOutCounts(leaders));
  while (evenOutLoad(leaders));
  return new Map(
    leaderships.flatMap(({ group, holder }) =>
      holder === undefined || holder.id === group.leader ? [] : [[group.number, holder.id]],
    ),
  )
}

function give(leadership: Leadership, to: Leader | undefined): void {
  const count = (leader: Leader | undefined, sign: number): void => {
    if (leader === undefined) return
    leader.count += sign
    leader.units += sign * leadership.group.units
    leader.load += sign * (leadership.group.load ?? 0)
  }
  count(leadership.holder, -1)
  count(to, 1)
  leadership.holder = to
}

/**
 * Takes one group from a node that leads at least two more than another. If the two share no group, the nodes between them each
 * take one and give one. Returns false if there is no such chain.
 */
function evenOutCounts(leaders: readonly Leader[]): boolean {
  const most = Math.max(...leaders.map(({ count }) => count))
  /** For each node that a search has reached, the group that it would give, and to whom. */
  const transfers = new Map<Leader, { readonly leadership: Leadership; readonly to: Leader } | undefined>()
  for (const first of leaders.toSorted(
    (left, right) => left.count - right.count || left.units - right.units,
  )) {
    if (most - first.count <= 1) return false
    if (transfers.has(first)) continue
    transfers.set(first, undefined)
    const reached = [first]
    for (const to of reached) {
      const offers = to.leaderships.filter(
        ({ holder }) => holder !== undefined && holder.count > first.count + 1,
      )
      const best = lowest(offers, (leadership) => rankOfOffer(leadership, to))
      if (best !== undefined) {
        give(best, to)
        for (let transfer = transfers.get(to); transfer !== undefined; transfer = transfers.get(transfer.to))
          give(transfer.leadership, transfer.to)
        return true
      }
      for (const leadership of to.leaderships) {
        if (leadership.holder === undefined || transfers.has(leadership.holder)) continue
        transfers.set(leadership.holder, { leadership, to })
        reached.push(leadership.holder)
      }
    }
  }
  return false
}

/**
 * Ranks a leadership that `to` could take; lower is better. The best one comes from the node that leads most groups, and leaves
 * the smallest sum of squares of units. On a tie, few units move, and not the first group, which has the most to take over.
 */
function rankOfOffer({ group: { units, number }, holder }: Leadership, to: Leader): number[] {
  return [-(holder?.count ?? 0), units * (units + to.units - (holder?.units ?? 0)), units, -number]
}

/**
 * Relieves one node that leads too much load, by handing over or exchanging a group so that the counts stay as even as they are.
 */
function evenOutLoad(leaders: readonly Leader[]): boolean {
  const mean = leaders.reduce((sum, { load }) => sum + load, 0) / leaders.length
  const slack = Math.max(loadSlack.share * mean, loadSlack.min)
  for (const from of leaders.filter(({ load }) => load > mean + slack)) {
    const options = from.leaderships
      .filter(({ holder }) => holder === from)
      .flatMap((leadership) =>
        leadership.candidates.flatMap((to) => {
          const returns =
            to.count < from.count ? [undefined] : from.leaderships.filter(({ holder }) => holder === to)
          return returns.map((back) => {
            const moved = (leadership.group.load ?? 0) - (back?.group.load ?? 0)
            return { leadership, to, back, gain: Math.min(moved, from.load - to.load - moved) }
          })
        }),
      )
    const best = lowest(options, ({ gain }) => [-gain])
    if (best === undefined || best.gain <= slack) continue
    give(best.leadership, best.to)
    if (best.back !== undefined) give(best.back, from)
    return true
  }
  return false
}
