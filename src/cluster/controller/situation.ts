import type { NodeId } from '../../base/util/index.ts'
import type { CatalogReads } from '../catalog/index.ts'
import type { NodeTable } from '../nodes/index.ts'
import type { Placement, PlacementTable } from '../placement/index.ts'
import {
  defaultCopies,
  type GroupRole,
  memberCount,
  type PlannedGroup,
  type PlannedNode,
} from '../planner/index.ts'
import { joiningOf } from './entries.ts'
import type { Observations } from './observations.ts'
import { type PlacementSettings, settingsIn } from './settings.ts'

export interface SituationSources {
  readonly catalog: CatalogReads
  readonly nodes: Pick<NodeTable, 'all'>
  readonly placements: PlacementTable
}

/** What a node knows besides the catalog. Only the controller has `observations`. */
export interface Knowledge {
  readonly observations?: Observations | undefined
  silentMs(id: NodeId): number
  isLeaving(id: NodeId): boolean
  isHeld?(placement: Placement): boolean
}

/** The cluster in the planner's terms. */
export interface Situation {
  readonly nodes: readonly PlannedNode[]
  readonly groups: readonly PlannedGroup[]
  readonly settings: PlacementSettings
  /** By role, the number of copies of a group that has no number of its own. */
  readonly copies: Readonly<Record<GroupRole, Pick<PlannedGroup, 'copies' | 'copiesMax'>>>
}

export function situationOf(sources: SituationSources, knowledge: Knowledge): Situation {
  const { observations } = knowledge
  const settings = settingsIn(sources.catalog)
  // A voter without roles is here too, since it may still hold replicas.
  const members = sources.nodes.all().filter(({ role, roles }) => role !== 'data' || roles.length > 0)
  const nodes = members.map(({ id, name, heldRoles, zone, host, partOf, isDraining }): PlannedNode => {
    const report = observations?.reportOf(id)
    const usedBy = (isCounted: (number: number) => boolean): number =>
      report?.replicas.reduce(
        (sum, one) => sum + (isCounted(one.number) ? Math.max(one.bytes, one.copiedBytes) : 0),
        0,
      ) ?? 0
    const isRedis = (number: number): boolean => sources.placements.get(number)?.role === 'redis'
    return {
      id,
      name,
      zone,
      host,
      partOf,
      isDraining,
      isLeaving: knowledge.isLeaving(id) || (partOf !== undefined && knowledge.isLeaving(partOf)),
      silentMs: knowledge.silentMs(id),
      roles: heldRoles.filter((role) => role !== 'etcd'),
      lacksListener: report?.hasKafkaListener === false,
      diskBytes: report?.diskBytes === undefined ? undefined : report.diskBytes + usedBy(() => true),
      memoryBytes: report?.memoryBytes === undefined ? undefined : report.memoryBytes + usedBy(isRedis),
    }
  })
  const voters = members.filter(({ id, role }) => role === 'voter' && !knowledge.isLeaving(id)).length
  const copiesOf = (role: GroupRole): Situation['copies'][GroupRole] => {
    const able = memberCount(nodes.filter(({ roles, isLeaving }) => roles.includes(role) && !isLeaving))
    if (settings.replicas === 0) return defaultCopies(voters, able)
    // A topic is never on fewer than three nodes where there are three.
    return exactly(
      role === 'kafka' ? Math.max(settings.replicas, defaultCopies(1, able).copies) : settings.replicas,
    )
  }
  const copies = { kafka: copiesOf('kafka'), redis: copiesOf('redis') }
  const groups = sources.placements.all().map((placement): PlannedGroup => {
    const { number, role, voters: wanted, former, leader, isPinned = false } = placement
    const observed = observations?.group(number)
    const own = placement.copies ?? (isPinned ? wanted.length : undefined)
    return {
      number,
      role,
      voters: wanted,
      leader,
      isPinned,
      ...(own === undefined ? copies[role] : exactly(own)),
      move: former && {
        former,
        joining: joiningOf(placement, observed),
        isForBalance: placement.reason === 'balance',
      },
      broken: wanted.filter((id) => (observations?.absentMs(id, number) ?? 0) >= settings.repairAfterMs),
      isSplitting: placement.split !== undefined,
      isHeld: knowledge.isHeld?.(placement) ?? false,
      bytes: observed?.bytes ?? 0,
      load: observed?.load ?? 0,
      units: observed?.units ?? 1,
      dutyPercent: observed?.dutyPercent ?? 0,
    }
  })
  return { nodes, groups, settings, copies }
}

function exactly(copies: number): Pick<PlannedGroup, 'copies' | 'copiesMax'> {
  return { copies, copiesMax: copies }
}
