import { formatId, type NodeId, noNode } from '../../base/util/index.ts'
import {
  type GroupRole,
  type PlannedGroup,
  type PlannedNode,
  quietMsMax,
  type WaitingMove,
} from '../planner/index.ts'
import type { Observations } from './observations.ts'
import type { PlacementSettings } from './settings.ts'
import type { Situation } from './situation.ts'

/** What each node holds, and what moves. It is plain JSON. Groups and moves refer to members by their names. */
export interface PlacementView {
  /** False: every voter holds every group, and nothing moves. */
  readonly isActive: boolean
  /** False: the controller did not respond, so bytes, load and progress are 0, and waiting moves are missing. */
  readonly isMeasured: boolean
  /** The settings of placement. `replicas` is 0 for the default. */
  readonly settings: PlacementSettings
  readonly nodes: readonly NodeView[]
  readonly groups: readonly GroupView[]
  /** The running moves, then the waiting ones. */
  readonly moves: readonly MoveView[]
}

export interface NodeView {
  /** The id, in sixteen hexadecimal digits. */
  readonly id: string
  readonly name: string
  /** Whether the node votes in group 0. */
  readonly isVoter: boolean
  readonly roles: readonly GroupRole[]
  readonly zone: string
  readonly host: string
  readonly isDraining: boolean
  /** How long the node has been silent. 0 while it reports. */
  readonly silentSeconds: number
  /** The number of its replicas, including those that a move brings or takes. A drain has ended when this is 0. */
  readonly replicas: number
  /** Whether the node has a share of the sharded always-writable data, which a drain moves too. */
  readonly hasRedisSlots: boolean
  readonly leaders: number
  readonly bytes: number
  /** Writes a second to its replicas. */
  readonly load: number
  /** The bytes that the node may still write to its disk. -1: unknown. */
  readonly freeBytes: number
  /** Only for a member with role processes, which the figures above include. The main process is first. */
  readonly processes?: readonly ProcessView[]
}

export type ProcessView = Pick<
  NodeView,
  'id' | 'name' | 'roles' | 'silentSeconds' | 'replicas' | 'leaders' | 'bytes'
>

export interface GroupView {
  readonly number: number
  readonly role: GroupRole
  /** The names of the voters. During a move, those that the group will have. */
  readonly voters: readonly string[]
  /** The name of the leader. Empty if none is known. */
  readonly leader: string
  /** The number of voters that the group should have. `liveCopies` counts those that vote and run now. */
  readonly copies: number
  readonly liveCopies: number
  readonly bytes: number
  readonly load: number
  readonly units: number
  readonly isPinned: boolean
  readonly isSplitting: boolean
}

export interface MoveView {
  readonly group: number
  /** The members that lose a replica. A move inside a member names its processes, such as `n1/kafka-1`. */
  readonly from: readonly string[]
  /** The members that get a replica. Empty if the group only loses one, or no target is found. */
  readonly to: readonly string[]
  /** Why the group moves, such as repair, copies, spread, drain, disk, balance or cancelled. */
  readonly reason: string
  readonly isRunning: boolean
  readonly bytes: number
  readonly copiedBytes: number
  /** Why the move does not begin or go on. Empty if nothing hinders it. */
  readonly obstacle: string
}

export interface ViewSources {
  readonly isActive: boolean
  readonly observations: Observations | undefined
  readonly waiting: readonly WaitingMove[]
  readonly slotHolders: readonly NodeId[]
  isVoter(id: NodeId): boolean
  leaderOf(group: number): NodeId
  reasonOf(group: number): string
}

export function viewOf({ nodes, groups, settings }: Situation, sources: ViewSources): PlacementView {
  const { isActive, observations, waiting } = sources
  const byId = new Map(nodes.map((node) => [node.id, node]))
  const nameOf = (id: NodeId): string => byId.get(id)?.name || formatId(id)
  const memberNameOf = (id: NodeId): string => nameOf(byId.get(id)?.partOf ?? id)
  const endsOf = (from: readonly NodeId[], to: readonly NodeId[]): Pick<MoveView, 'from' | 'to'> => {
    const isInside = from.some((id) => to.map(memberNameOf).includes(memberNameOf(id)))
    const name = isInside ? nameOf : memberNameOf
    return { from: from.map(name), to: to.map(name) }
  }
  const isLive = (id: NodeId): boolean => (byId.get(id)?.silentMs ?? Number.POSITIVE_INFINITY) <= quietMsMax
  const replicaOn = (id: NodeId, number: number) =>
    observations?.reportOf(id)?.replicas.find((one) => one.number === number)
  const runs = (id: NodeId, number: number): boolean =>
    isLive(id) && (observations === undefined || replicaOn(id, number) !== undefined)
  const bytesOf = (number: number): number => {
    const observed = observations?.group(number)
    return Math.round((observed && replicaOn(observed.leader, number)?.bytes) ?? observed?.bytes ?? 0)
  }
  const leaders = new Map(groups.map(({ number }) => [number, sources.leaderOf(number)]))
  const runningMove = ({ number, voters, move }: PlannedGroup): MoveView[] => {
    if (move === undefined) return []
    const to = voters.filter((id) => !move.former.includes(id) || move.joining.includes(id))
    const silent = move.joining.find((id) => !isLive(id))
    const bytes = bytesOf(number)
    const copied = move.joining.map((id) =>
      Math.max(replicaOn(id, number)?.bytes ?? 0, replicaOn(id, number)?.copiedBytes ?? 0),
    )
    const absent = move.joining.find((id) => (observations?.absentMs(id, number) ?? 0) > quietMsMax)
    const stalled = absent === undefined ? '' : `${nameOf(absent)} cannot run its replica`
    const hindrance = isLive(leaders.get(number) ?? noNode) ? stalled : 'the group has no leader'
    return [
      {
        group: number,
        ...endsOf(
          move.former.filter((id) => !voters.includes(id)),
          to,
        ),
        reason: sources.reasonOf(number),
        isRunning: true,
        bytes,
        copiedBytes: Math.min(bytes, ...copied),
        obstacle: silent === undefined ? hindrance : `${nameOf(silent)} is silent`,
      },
    ]
  }
  const listOf = (id: NodeId | undefined): NodeId[] => (id === undefined ? [] : [id])
  const groupsOn = (some: readonly PlannedNode[]): PlannedGroup[] =>
    groups.filter(({ voters, move }) =>
      some.some(({ id }) => voters.includes(id) || move?.former.includes(id)),
    )
  const figuresOf = (some: readonly PlannedNode[]): Omit<ProcessView, 'id' | 'name'> => {
    const live = some.map(({ id }) => id).filter(isLive)
    const replicas = some.flatMap(({ id }) => observations?.reportOf(id)?.replicas ?? [])
    const held = groupsOn(some)
    return {
      roles: [...new Set(some.flatMap(({ roles }) => roles))].sort(),
      silentSeconds:
        live.length > 0 ? 0 : Math.floor(Math.min(...some.map(({ silentMs }) => silentMs)) / 1_000),
      replicas: held.length,
      leaders: held.filter(({ number }) => live.includes(leaders.get(number) ?? noNode)).length,
      bytes: replicas.reduce((sum, { bytes }) => sum + bytes, 0),
    }
  }
  const memberView = (member: PlannedNode): NodeView => {
    const { id, name, zone, host, isDraining, isLeaving } = member
    const parts = nodes.filter(({ partOf }) => partOf === id)
    const all = [member, ...parts.sort((left, right) => (left.name < right.name ? -1 : 1))]
    return {
      id: formatId(id),
      name,
      zone,
      host,
      isDraining: isDraining || isLeaving,
      isVoter: sources.isVoter(id),
      ...figuresOf(all),
      hasRedisSlots: sources.slotHolders.includes(id),
      load: Math.round(groupsOn(all).reduce((sum, { load }) => sum + load, 0)),
      freeBytes: observations?.reportOf(id)?.diskBytes ?? -1,
      ...(parts.length > 0 && {
        processes: all.map((one) => ({ id: formatId(one.id), name: one.name, ...figuresOf([one]) })),
      }),
    }
  }
  return {
    isActive,
    isMeasured: observations !== undefined,
    settings,
    nodes: nodes.filter(({ partOf }) => partOf === undefined).map(memberView),
    groups: groups
      .map(({ number, role, voters, copies, load, units, isPinned, isSplitting }) => {
        const leader = leaders.get(number) ?? noNode
        return {
          number,
          role,
          voters: voters.map(memberNameOf),
          leader: isLive(leader) ? memberNameOf(leader) : '',
          copies,
          liveCopies: (observations?.group(number)?.voters ?? voters).filter((id) => runs(id, number)).length,
          bytes: bytesOf(number),
          load: Math.round(load),
          units,
          isPinned,
          isSplitting,
        }
      })
      .sort((left, right) => left.number - right.number),
    moves: [
      ...groups.flatMap(runningMove),
      ...waiting.map(({ group, from, to, reason, obstacle }) => ({
        group,
        ...endsOf(listOf(from), listOf(to)),
        reason,
        isRunning: false,
        bytes: bytesOf(group),
        copiedBytes: 0,
        obstacle,
      })),
    ],
  }
}
