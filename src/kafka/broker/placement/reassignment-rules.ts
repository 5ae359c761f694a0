/**
 * The rules that bring partitions to the brokers that a client has chosen.
 *
 * Only whole groups move. So the chosen partitions first leave their group by a split, together if they have the same target.
 * The child is pinned, and then moves. A pinned group whose partitions all have the same target just moves.
 */
import type { NodeId } from '../../../base/util/index.ts'
import type { Placement } from '../../../cluster/placement/index.ts'

/** Nodes that a client has chosen, the preferred leader first. */
export type Target = readonly NodeId[]

export type GroupPlace = Pick<Placement, 'voters' | 'leader' | 'former' | 'isPinned' | 'split'>

export interface MovingPartition {
  /** The nodes to move to. Undefined if one of them takes no replicas any more. */
  readonly target: Target | undefined
  /** The move was cancelled, so the target is where the partition came from. */
  readonly isCancelled: boolean
}

export type Step<Partition> =
  | { readonly kind: 'finish' | 'split'; readonly partitions: readonly Partition[] }
  | { readonly kind: 'move'; readonly target: Target }

/** A pinned group has at least this many copies. A shorter target gets further nodes, which clients do not see. */
export const safeCopies = 3
/** The limit of pinned groups on one node. Groups never merge, and each replica costs some CPU time even when it is idle. */
const pinnedPerNodeMax = 64

export function fulfils({ voters, leader }: GroupPlace, target: Target): boolean {
  const hasAll = leader === target[0] && target.every((id) => voters.includes(id))
  return hasAll && voters.length <= Math.max(target.length, safeCopies)
}

/** The partitions that need nothing more. */
export function finished<Partition extends MovingPartition>(
  group: GroupPlace,
  moving: readonly Partition[],
): Partition[] {
  if (group.split !== undefined) return []
  return moving.filter(({ target, isCancelled }) => {
    if (target === undefined || (isCancelled && !group.isPinned)) return true
    return group.former === undefined && fulfils(group, target)
  })
}

/** The partitions that are not on their way yet. Those with the same leader and the same nodes are in one list. */
export function byTarget<Partition extends MovingPartition>(
  group: GroupPlace,
  moving: readonly Partition[],
): { readonly target: Target; readonly partitions: Partition[] }[] {
  const lists = new Map<string, { target: Target; partitions: Partition[] }>()
  for (const partition of moving) {
    const { target, isCancelled } = partition
    if (target === undefined || fulfils(group, target) || (isCancelled && !group.isPinned)) continue
    const key = `${target[0]} ${target.slice(1).sort()}`
    const list = lists.get(key) ?? { target, partitions: [] }
    list.partitions.push(partition)
    lists.set(key, list)
  }
  return [...lists.values()]
}

/** The targets that will need a group of their own. `partitionCount` is that of the whole group. */
export function splitTargets(
  group: GroupPlace,
  partitionCount: number,
  moving: readonly MovingPartition[],
): Target[] {
  const lists = byTarget(group, moving)
  const leaving = lists.reduce((sum, { partitions }) => sum + partitions.length, 0)
  const keepsGroup = group.isPinned === true && leaving === partitionCount
  return lists.slice(keepsGroup ? 1 : 0).map(({ target }) => target)
}

/** Returns the next step for a group, or undefined if it must wait. No replica goes to a node that is offline. */
export function nextStep<Partition extends MovingPartition>(
  group: GroupPlace,
  partitionCount: number,
  moving: readonly Partition[],
  offline: ReadonlySet<NodeId>,
): Step<Partition> | undefined {
  if (group.split !== undefined) return undefined
  const done = finished(group, moving)
  if (done.length > 0) return { kind: 'finish', partitions: done }
  const holders = [...group.voters, ...(group.former ?? [])]
  const next = byTarget(group, moving).find(({ target }) =>
    target.every((id) => holders.includes(id) || !offline.has(id)),
  )
  if (next === undefined) return undefined
  if (group.isPinned && next.partitions.length === partitionCount)
    return { kind: 'move', target: next.target }
  return group.former === undefined ? { kind: 'split', partitions: next.partitions } : undefined
}

/**
 * The voters for a target. A short one is filled up with nodes that have the data already, but with no second process of a
 * member. By default each node is a member of its own.
 */
export function votersFor(
  target: Target,
  { voters, former = [] }: GroupPlace,
  memberOf: (id: NodeId) => NodeId = (id) => id,
): NodeId[] {
  const all = [...target, ...former, ...voters]
  const distinct = all.filter((id, at) => all.findIndex((other) => memberOf(other) === memberOf(id)) === at)
  return distinct.slice(0, Math.max(target.length, safeCopies))
}

/** Why there is no room for pinned groups on the nodes in `added`. Undefined: there is. */
export function pinningProblem(pinned: readonly Target[], added: readonly Target[]): string | undefined {
  const counts = new Map<NodeId, number>()
  for (const id of [...pinned, ...added].flat()) counts.set(id, (counts.get(id) ?? 0) + 1)
  const most = added.flat().reduce((most, id) => Math.max(most, counts.get(id) ?? 0), 0)
  if (most <= pinnedPerNodeMax) return undefined
  const advice = 'use fewer different ones, or let the cluster place the replicas'
  return `a broker would hold ${most} partition groups for assignments, and ${pinnedPerNodeMax} are allowed; ${advice}`
}
