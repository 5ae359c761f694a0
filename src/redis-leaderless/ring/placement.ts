import { compareIds, type NodeId } from '../../base/util/index.ts'

/** How many members keep each slot. */
export type ReplicationFactor = number | 'all'

export interface PlacedMember {
  readonly id: NodeId
  /** What fails together, such as a data center. '' for unknown. */
  readonly zone: string
}

/** Says who keeps what. `all`: each member of the cluster keeps everything, also one that comes later. */
export type Layout = 'all' | { readonly count: number; readonly members: readonly PlacedMember[] }

/** Who keeps the data. The members agree on each version. */
export interface Placement {
  /** Grows with each step. */
  readonly version: number
  /** Its keepers have everything, and answer clients. */
  readonly now: Layout
  /** Data moves to its keepers. Undefined: nothing moves. */
  readonly next?: Layout
}

/** What a member has said about itself. */
export interface MemberReport extends PlacedMember {
  /** Its operator asks for this. */
  readonly wanted: ReplicationFactor
  /** It knows this version, each keeper has its data, and it knows what the others had accepted in its slots. */
  readonly isSettled: boolean
}

/** The placement with which a cluster begins. */
export const everywhere: Placement = { version: 0, now: 'all' }

/**
 * The next version, or the same if there is nothing to do yet. `present` are the members of the cluster, and `reports` is from
 * those that have answered.
 *
 * A move can begin or get another goal at any time, because the keepers of `now` take part in every decision meanwhile. It only
 * ends when every member is settled: one that knows an earlier version could decide without the new keepers.
 */
export function nextPlacement(
  placement: Placement,
  present: readonly NodeId[],
  reports: readonly MemberReport[],
): Placement {
  const { now, next } = placement
  const version = placement.version + 1
  const goal = goalOf(next ?? now, present, reports)
  if (!isSameLayout(goal, next ?? now))
    return isSameLayout(goal, now) ? { version, now } : { version, now, next: goal }
  const isOver = present.every((id) => reports.some((one) => one.id === id && one.isSettled))
  return next !== undefined && isOver ? { version, now: next } : placement
}

export function replicationFactorOf(layout: Layout): ReplicationFactor {
  return layout === 'all' ? layout : layout.count
}

/** The count changes when all members ask for the same, so all of them run a build that knows placements. */
function goalOf(last: Layout, present: readonly NodeId[], reports: readonly MemberReport[]): Layout {
  const reported = present.map((id) => reports.find((one) => one.id === id))
  const [wanted, ...others] = new Set(reported.map((report) => report?.wanted))
  const count = (others.length === 0 ? wanted : undefined) ?? replicationFactorOf(last)
  if (count === 'all') return count
  const placed = last === 'all' ? [] : last.members
  // A new member gets its part when it has answered once.
  const members = present.flatMap((id, at) => {
    const member = reported[at] ?? placed.find((one) => one.id === id)
    return member === undefined ? [] : [{ id, zone: member.zone }]
  })
  return { count, members: members.sort((one, other) => compareIds(one.id, other.id)) }
}

function isSameLayout(one: Layout, other: Layout): boolean {
  if (one === 'all' || other === 'all') return one === other
  return (
    one.count === other.count &&
    one.members.length === other.members.length &&
    one.members.every(({ id, zone }, at) => other.members[at]?.id === id && other.members[at].zone === zone)
  )
}
