/**
 * Placement: which member should lead each partition group, and which partition group gets a new partition.
 *
 * A partition never changes its partition group, because its records are in the log of that group. Only the leadership of
 * whole groups moves. So there are more groups than members, and a new member takes over some groups from all others.
 *
 * The rules see only what the catalog has, and their responses are stored there. So a leader that is down for a while gets its
 * groups back, and members never disagree about who should lead.
 */
import type { NodeId } from '../../base/util/index.ts'

/** A partition group, as the rules see it. */
export interface PlacedGroup {
  readonly number: number
  /** The member that should lead the group. Undefined: none was chosen yet. */
  readonly leader: NodeId | undefined
  /** Partitions of all topics in this group, as a measure of its work. */
  readonly partitions: number
}

interface Load {
  readonly id: NodeId
  readonly groups: PlacedGroup[]
  partitions: number
}

/**
 * The groups that need another leader, with that leader. Afterwards the numbers of groups that two voters lead differ by one at
 * most, and no smaller set of changes reaches that. Among such sets, this one evens out the partitions.
 */
export function placeLeaders(
  groups: readonly PlacedGroup[],
  voters: readonly NodeId[],
): ReadonlyMap<number, NodeId> {
  const moved = new Map<number, NodeId>()
  const loads = [...voters].sort(compare).map((id): Load => {
    const led = groups.filter(({ leader }) => leader === id)
    return { id, groups: led, partitions: sum(led) }
  })
  if (loads.length === 0) return moved
  const give = (group: PlacedGroup, to: Load): void => {
    to.groups.push(group)
    to.partitions += group.partitions
    moved.set(group.number, to.id)
  }
  const leaderless = groups.filter(({ leader }) => leader === undefined || !voters.includes(leader))
  leaderless.sort((left, right) => right.partitions - left.partitions || left.number - right.number)
  for (const group of leaderless) give(group, leastLoaded(loads))
  for (;;) {
    const to = leastLoaded(loads)
    const most = Math.max(...loads.map((load) => load.groups.length))
    if (most - to.groups.length <= 1) return moved
    const from = loads.filter((load) => load.groups.length === most)
    const { load, group } = bestMove(from, to)
    load.groups.splice(load.groups.indexOf(group), 1)
    load.partitions -= group.partitions
    give(group, to)
  }
}

function leastLoaded(loads: readonly Load[]): Load {
  return loads.reduce((least, load) => {
    const difference = load.groups.length - least.groups.length || load.partitions - least.partitions
    return difference < 0 ? load : least
  })
}

/** The group whose move leaves the smallest sum of squares of partitions. If it makes no difference, few partitions move. */
function bestMove(from: readonly Load[], to: Load): { readonly load: Load; readonly group: PlacedGroup } {
  const moves = from.flatMap((load) => load.groups.map((group) => ({ load, group })))
  const costOf = ({ load, group: { partitions } }: (typeof moves)[number]): number =>
    partitions * (partitions + to.partitions - load.partitions)
  return moves.reduce((best, move) => {
    const difference =
      costOf(move) - costOf(best) ||
      move.group.partitions - best.group.partitions ||
      // The first group has the most to take over, because it is also the coordinator.
      best.group.number - move.group.number
    return difference < 0 ? move : best
  })
}

/**
 * The partition groups of the next `count` partitions of a topic that has partitions in `present` already. They are spread
 * over the leaders first, so that all members work for a topic, and then over the groups with the fewest partitions.
 */
export function placePartitions(
  groups: readonly PlacedGroup[],
  present: readonly number[],
  count: number,
): number[] {
  const places = groups.map((group) => ({ ...group }))
  const ofTopic = new Map<NodeId | undefined, number>()
  const use = ({ leader }: PlacedGroup): void => void ofTopic.set(leader, (ofTopic.get(leader) ?? 0) + 1)
  for (const number of present) for (const place of places) if (place.number === number) use(place)
  return Array.from({ length: count }, () => {
    const next = places.reduce((best, place) => {
      const difference =
        (ofTopic.get(place.leader) ?? 0) - (ofTopic.get(best.leader) ?? 0) ||
        place.partitions - best.partitions ||
        place.number - best.number
      return difference < 0 ? place : best
    })
    use(next)
    next.partitions++
    return next.number
  })
}

function sum(groups: readonly PlacedGroup[]): number {
  return groups.reduce((total, { partitions }) => total + partitions, 0)
}

function compare(left: NodeId, right: NodeId): number {
  return left < right ? -1 : 1
}
