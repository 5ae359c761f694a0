import { compareIds, type NodeId } from '../../base/util/index.ts'

export type ReplicationFactor = number | 'all'

export interface PlacedMember {
  readonly id: NodeId
  /** The failure domain, such as a data center. '' for unknown. */
  readonly zone: string
}

/** `count` is the replication factor. `all`: every node stores everything, including nodes that join later. */
export type Layout = 'all' | { readonly count: number; readonly members: readonly PlacedMember[] }

/** Determines the replicas of all slots. Each version is committed to the catalog. */
export interface Placement {
  readonly version: number
  /** The current layout, whose replicas have all data and serve clients. */
  readonly now: Layout
  /** The target of a rebalance, if one is under way. */
  readonly next?: Layout
}

export interface MemberReport extends PlacedMember {
  /** The node's configured replication factor. */
  readonly wanted: ReplicationFactor
  /** True if the node knows this version, all replicas have its data, and it has copied the accepted proposals of its slots. */
  readonly isSettled: boolean
}

/** The placement with which a cluster begins. */
export const everywhere: Placement = { version: 0, now: 'all' }

/**
 * Returns the next version, or `placement` itself if there is nothing to do yet. `present` are the members, and `reports` come
 * from those that have responded.
 *
 * A rebalance can begin or change its target at any time, because the replicas of `now` take part in every decision meanwhile. It
 * ends only when every node is settled: a node with an earlier version could decide without the new replicas. The `draining`
 * members give up their slots, if enough others remain.
 */
export function nextPlacement(
  placement: Placement,
  present: readonly NodeId[],
  reports: readonly MemberReport[],
  draining: readonly NodeId[] = [],
): Placement {
  const { now, next } = placement
  const version = placement.version + 1
  const goal = without(goalOf(next ?? now, present, reports), draining)
  if (!isSameLayout(goal, next ?? now))
    return isSameLayout(goal, now) ? { version, now } : { version, now, next: goal }
  const isOver = present.every((id) => reports.some((one) => one.id === id && one.isSettled))
  return next !== undefined && isOver ? { version, now: next } : placement
}

export function replicationFactorOf(layout: Layout): ReplicationFactor {
  return layout === 'all' ? layout : layout.count
}

/**
 * Returns the layout that the cluster should have. The replication factor changes only when all nodes ask for the same, which
 * also shows that all builds know placements.
 */
function goalOf(last: Layout, present: readonly NodeId[], reports: readonly MemberReport[]): Layout {
  const reported = present.map((id) => reports.find((one) => one.id === id))
  const [wanted, ...others] = new Set(reported.map((report) => report?.wanted))
  const count = (others.length === 0 ? wanted : undefined) ?? replicationFactorOf(last)
  if (count === 'all') return count
  const placed = last === 'all' ? [] : last.members
  // A new node joins the ring after its first report.
  const members = present.flatMap((id, at) => {
    const member = reported[at] ?? placed.find((one) => one.id === id)
    return member === undefined ? [] : [{ id, zone: member.zone }]
  })
  return { count, members: members.sort((one, other) => compareIds(one.id, other.id)) }
}

function without(layout: Layout, draining: readonly NodeId[]): Layout {
  if (layout === 'all') return layout
  const members = layout.members.filter(({ id }) => !draining.includes(id))
  return members.length < layout.count ? layout : { ...layout, members }
}

function isSameLayout(one: Layout, other: Layout): boolean {
  if (one === 'all' || other === 'all') return one === other
  return (
    one.count === other.count &&
    one.members.length === other.members.length &&
    one.members.every(({ id, zone }, at) => other.members[at]?.id === id && other.members[at].zone === zone)
  )
}
