// Which partition group gets a new partition.
import type { NodeId } from '../../../base/util/index.ts'

/**
 * A new node takes over whole groups, so each node leads several. More of them would spread the work more evenly, but a request
 * with many partitions needs a log entry for each group.
 */
export const groupsPerNode = 4

/** A partition group, as the rules see it. */
export interface PlacedGroup {
  readonly number: number
  /** The member that should lead the group. Undefined: none was chosen yet. */
  readonly leader: NodeId | undefined
  /** Partitions of all topics in this group, as a measure of its work. */
  readonly partitions: number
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
  const leaders = new Map(groups.map(({ leader }) => [leader, { ofTopic: 0 }]))
  const places = groups.map((group) => ({ ...group, leader: leaders.get(group.leader) ?? { ofTopic: 0 } }))
  const byNumber = new Map(places.map((place) => [place.number, place]))
  for (const number of present) {
    const place = byNumber.get(number)
    if (place !== undefined) place.leader.ofTopic++
  }
  return Array.from({ length: count }, () => {
    const next = places.reduce((best, place) => {
      const difference =
        place.leader.ofTopic - best.leader.ofTopic ||
        place.partitions - best.partitions ||
        place.number - best.number
      return difference < 0 ? place : best
    })
    next.leader.ofTopic++
    next.partitions++
    return next.number
  })
}
