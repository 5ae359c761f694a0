import type { Logger } from '../../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../../base/util/index.ts'
import type { Catalog, CatalogChange } from '../../../cluster/catalog/index.ts'
import type { PlacementTable } from '../../../cluster/placement/index.ts'
import type { QuorateNode } from '../../../replication/groups/index.ts'
import { groupChange, type PartitionGroupEntry, type TopicTable } from '../metadata/index.ts'
import { firstGroupNumber } from '../partitions/index.ts'
import type { NewPartitions, PlacedGroups, PlannedPartitions } from './placed-groups.ts'
import { groupsPerNode, type PlacedGroup, placeLeaders, placePartitions } from './placement.ts'

export interface GroupPlannerOptions {
  readonly node: Pick<QuorateNode<unknown>, 'group' | 'raft' | 'lastingVoters'>
  readonly table: TopicTable
  readonly placements: Pick<PlacementTable, 'isActive'>
  readonly placed: PlacedGroups
  readonly logger: Logger
  readonly groupsMax: number
  readonly catalog: Pick<Catalog, 'update'>
}

const updateTimeoutMs = 5_000

/**
 * Plans the partition groups in the catalog while they follow the members of group 0: how many there are, who should lead them,
 * and which partitions they get. Once placement is active, `PlacedGroups` and the cluster's planner do that.
 */
export class GroupPlanner {
  readonly #options: GroupPlannerOptions
  #spreading: Promise<void> | undefined

  constructor(options: GroupPlannerOptions) {
    this.#options = options
  }

  /**
   * The partition groups of new partitions. Errors: those of `PlacedGroups.plan`.
   *
   * A partition returns to the group in `former`, which it had in a deleted topic of the same name. Its leader epoch is the term
   * of its group, and librdkafka ignores a leader whose epoch is lower than the one that it knows for this name.
   */
  planPartitions(wanted: NewPartitions): PlannedPartitions {
    const { node, table, groupsMax, placements } = this.#options
    if (placements.isActive) return this.#options.placed.plan(wanted)
    const { present, count, former } = wanted
    const { voters } = node.raft.configuration
    const groups = [...table.groups]
    const groupCount = Math.min(groupsPerNode * voters.length, groupsMax)
    for (let number = firstGroupNumber; groups.length < groupCount; number++) {
      if (!table.hasGroup(number)) groups.push({ number, voters })
    }
    const placed = withPartitions(groups, table)
    const leaders = placeLeaders(placed, node.lastingVoters ?? voters)
    const led = placed.map((group) => ({ ...group, leader: leaders.get(group.number) ?? group.leader }))
    const before = former.slice(present.length, present.length + count)
    const kept = before.every((number) => groups.some((group) => group.number === number)) ? before : []
    const partitions = [...kept, ...placePartitions(led, [...present, ...kept], count - kept.length)]
    return { partitions, changes: this.#changesFor(groups, leaders) }
  }

  /** Spreads the leaders anew after the members have changed. Only the leader of group 0 does that. Called with each tick. */
  poll(): void {
    if (this.#spreading !== undefined || !this.#options.node.group.isSettledLeader) return
    if (this.#plannedLeaders().size === 0) return
    this.#spreading = this.#spread().finally(() => {
      this.#spreading = undefined
    })
  }

  async #spread(): Promise<void> {
    const { table, logger, catalog } = this.#options
    try {
      const moved = await catalog.update(updateTimeoutMs, () => {
        const leaders = this.#plannedLeaders()
        return { value: leaders.size, changes: this.#changesFor(table.groups, leaders) }
      })
      if (moved > 0) logger.log('info', 'event-groups-spread', { moved, groups: table.groups.length })
    } catch (error) {
      if (!isQuorateError(error)) throw error
      logger.log('debug', 'event-groups-not-spread', { cause: error.message })
    }
  }

  /**
   * Returns the groups that need another leader, with that leader. It is empty while the voters change or placement is active.
   */
  #plannedLeaders(): ReadonlyMap<number, NodeId> {
    const { node, table, placements } = this.#options
    if (placements.isActive) return new Map()
    return placeLeaders(withPartitions(table.groups, table), node.lastingVoters ?? [])
  }

  /** Returns the catalog changes that store these leaders, and the groups that are new. */
  #changesFor(groups: readonly PartitionGroupEntry[], leaders: ReadonlyMap<number, NodeId>): CatalogChange[] {
    const { table } = this.#options
    return groups.flatMap((group) => {
      const version = table.versionOfGroup(group.number)
      const leader = leaders.get(group.number)
      if (leader === undefined) return version === 0 ? [groupChange(group, version)] : []
      return [groupChange({ ...group, leader }, version)]
    })
  }
}

function withPartitions(groups: readonly PartitionGroupEntry[], table: TopicTable): PlacedGroup[] {
  return groups.map(({ number, leader }) => ({ number, leader, partitions: table.partitionsIn(number) }))
}
