import { compareIds, formatId, type NodeId } from '../../base/util/index.ts'
import type { GroupRole, MoveReason, PlannedGroup, PlannedNode, PlannerInput } from './contract.ts'
import { isAmong } from './siblings.ts'
import { crowding } from './spread.ts'

/** A node reports every second. After this long without a report it gets no new replicas, and counts for no majority. */
export const quietMsMax = 5_000

/**
 * Shares of a node's space. The gaps between them keep a move from causing the next: a node gives replicas away above `full`, and
 * takes them only up to `roomy`, or up to `urgent` for a group that needs a replica. A move that passes `overflowing` goes back.
 */
export const spaceLevels = { roomy: 0.7, full: 0.8, urgent: 0.9, overflowing: 0.97 } as const

export interface Amount {
  bytes: number
  load: number
  count: number
}

export interface Holder extends PlannedNode {
  /** A dead node has been silent for the time after which it is repaired. */
  readonly state: 'live' | 'silent' | 'dead' | 'removed'
  readonly groups: Set<HeldGroup>
  /**
   * The node's amounts as the balance of each role sees them. That of Redis counts only Redis groups, which share the memory.
   * That of Kafka counts all groups, so that Kafka's level out the total.
   */
  readonly levels: Readonly<Record<GroupRole, Amount>>
  /**
   * The bytes of `levels`, with all replicas that come and without subtracting those that go: a move may begin before an earlier
   * one has freed space.
   */
  readonly peaks: Record<GroupRole, number>
}

export interface HeldGroup extends PlannedGroup {
  holders: readonly Holder[]
}

/** A move that the layout needs. With an `obstacle` it cannot even be planned. */
export interface Step {
  readonly group: HeldGroup
  readonly from: Holder | undefined
  readonly to: Holder | undefined
  readonly reason: MoveReason
  readonly obstacle?: string
}

/** Where the replicas will be once the running moves and all `steps` have ended. */
export class Layout {
  /** The nodes of the cluster, without the removed ones. */
  readonly nodes: readonly Holder[]
  readonly groups: readonly HeldGroup[]
  readonly steps: Step[] = []
  readonly #holders = new Map<NodeId, Holder>()

  constructor({ nodes, groups, settings }: Pick<PlannerInput, 'nodes' | 'groups' | 'settings'>) {
    this.nodes = nodes
      .toSorted((left, right) => compareIds(left.id, right.id))
      .map((node) => {
        const isDead = node.silentMs >= settings.repairAfterMs
        return this.#add(node, node.silentMs <= quietMsMax ? 'live' : isDead ? 'dead' : 'silent')
      })
    this.groups = groups.map((planned) => {
      const group = { ...planned, holders: planned.voters.map((id) => this.holder(id)) }
      for (const holder of group.holders) count(holder, group, 1)
      return group
    })
  }

  holder(id: NodeId): Holder {
    const gone = {
      roles: [],
      zone: '',
      host: '',
      isDraining: true,
      isLeaving: true,
      silentMs: Number.POSITIVE_INFINITY,
    }
    return this.#holders.get(id) ?? this.#add({ ...gone, id, name: formatId(id) }, 'removed')
  }

  /** The nodes that may get replicas of this role. */
  takers(role: GroupRole): Holder[] {
    return this.nodes.filter((node) => node.state === 'live' && mayKeep(node, role))
  }

  take(step: Step): void {
    const { group, from, to } = step
    this.steps.push(step)
    if (step.obstacle !== undefined) return
    group.holders = replaced(group.holders, from, to)
    if (from !== undefined) count(from, group, -1)
    if (to !== undefined) count(to, group, 1)
  }

  #add(node: PlannedNode, state: Holder['state']): Holder {
    const levels = { kafka: { bytes: 0, load: 0, count: 0 }, redis: { bytes: 0, load: 0, count: 0 } }
    const holder = { ...node, state, groups: new Set<HeldGroup>(), levels, peaks: { kafka: 0, redis: 0 } }
    this.#holders.set(node.id, holder)
    return holder
  }
}

export function replaced<Item>(items: readonly Item[], from: Item | undefined, to: Item | undefined): Item[] {
  return [...items.filter((item) => item !== from), ...(to === undefined ? [] : [to])]
}

export function mayKeep(node: PlannedNode, role: GroupRole): boolean {
  return node.roles.includes(role) && !node.isDraining && !node.isLeaving
}

/** Returns the nodes that the clients of the role can reach, or all if there is none. */
export function reachable<Node extends PlannedNode>(
  nodes: readonly Node[],
  role: GroupRole,
): readonly Node[] {
  const listening = nodes.filter(({ lacksListener }) => role !== 'kafka' || lacksListener !== true)
  return listening.length > 0 ? listening : nodes
}

export function hasMajority(holders: readonly Holder[]): boolean {
  return 2 * holders.filter(({ state }) => state === 'live').length > holders.length
}

/** Whether `node` stays below this share of its space with `bytes` more of a group of this role. */
export function hasRoom(node: Holder, role: GroupRole, bytes: number, share: number): boolean {
  const fits = (used: number, space: number | undefined): boolean =>
    space === undefined || used + bytes < share * space
  return (
    fits(node.peaks.kafka, node.diskBytes) && (role === 'kafka' || fits(node.peaks.redis, node.memoryBytes))
  )
}

/** Whether a replica on `to`, in place of that on `from`, would be on a member that has no other replica of the group. */
export function isNewCopy(group: HeldGroup, from: Holder | undefined, to: Holder): boolean {
  return !to.groups.has(group) && !isAmong(to, replaced(group.holders, from, undefined))
}

/** Whether the replica on `from` may go to `to` without need: there is ample room, and zones and hosts are as well separated. */
export function mayShift(group: HeldGroup, from: Holder, to: Holder): boolean {
  if (!isNewCopy(group, from, to) || !hasRoom(to, group.role, group.bytes, spaceLevels.roomy)) return false
  const others = replaced(group.holders, from, undefined)
  return crowding(to, others) <= crowding(from, others)
}

function count(holder: Holder, group: HeldGroup, sign: 1 | -1): void {
  if (sign > 0) holder.groups.add(group)
  else holder.groups.delete(group)
  for (const role of group.role === 'redis' ? (['kafka', 'redis'] as const) : (['kafka'] as const)) {
    const level = holder.levels[role]
    level.bytes += sign * group.bytes
    level.load += sign * group.load
    level.count += sign
    if (sign > 0) holder.peaks[role] += group.bytes
  }
}
