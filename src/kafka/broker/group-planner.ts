import type { Logger } from '../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { Catalog, CatalogChange } from '../../cluster/catalog/index.ts'
import type { PlacementTable } from '../../cluster/placement/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { Topic } from './contract.ts'
import { type PlacedGroup, placeLeaders, placePartitions } from './placement.ts'
import { groupChange, type PartitionGroupEntry, type TopicTable } from './topic-table.ts'

export interface GroupPlannerOptions {
  readonly node: Pick<QuorateNode<unknown>, 'group' | 'raft' | 'lastingVoters'>
  readonly table: TopicTable
  readonly placements: Pick<PlacementTable, 'isActive'>
  readonly logger: Logger
  readonly groupsMax: number
  readonly catalog: Pick<Catalog, 'update'>
}

/** This group also keeps the consumer groups and the producer ids. */
export const firstGroupNumber = 1
/**
 * A new member takes over whole groups, so each voter leads several. More of them would spread the work more evenly, but a
 * request with many partitions needs a log entry for each group.
 */
const groupsPerVoter = 4
const updateTimeoutMs = 5_000

/** Plans the partition groups in the catalog: how many there are, who should lead them, and which partitions they get. */
export class GroupPlanner {
  readonly #options: GroupPlannerOptions
  #spreading: Promise<void> | undefined

  constructor(options: GroupPlannerOptions) {
    this.#options = options
  }

  /**
   * The partition groups of the next `count` partitions of a topic that has partitions in `present`, and the changes that
   * create the missing groups.
   *
   * A partition returns to the group in `former`, which it had in a deleted topic of the same name. Its leader epoch is the term
   * of its group, and librdkafka ignores a leader whose epoch is lower than the one that it knows for this name.
   */
  planPartitions(
    present: readonly number[],
    count: number,
    former: readonly number[] = [],
  ): { readonly partitions: number[]; readonly changes: readonly CatalogChange[] } {
    const { node, table, groupsMax } = this.#options
    const { voters } = node.raft.configuration
    const groups = [...table.groups]
    const wanted = Math.min(groupsPerVoter * voters.length, groupsMax)
    for (let number = firstGroupNumber; groups.length < wanted; number++) {
      if (!table.hasGroup(number)) groups.push({ number, voters })
    }
    const placed = withPartitions(groups, table.topics)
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

  /** The groups that need another leader. While the voters change, or the planner places them, there are none. */
  #plannedLeaders(): ReadonlyMap<number, NodeId> {
    const { node, table, placements } = this.#options
    if (placements.isActive) return new Map()
    const { groups } = table
    const voters = node.lastingVoters ?? []
    // Whether a leader must change does not depend on the partitions, which take longer to count.
    const isSpread = placeLeaders(withPartitions(groups, []), voters).size === 0
    return isSpread ? new Map() : placeLeaders(withPartitions(groups, table.topics), voters)
  }

  /** Stores these leaders, and the groups that are new. */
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

function withPartitions(groups: readonly PartitionGroupEntry[], topics: readonly Topic[]): PlacedGroup[] {
  const counts = new Map<number, number>()
  for (const topic of topics) {
    for (const number of topic.partitions) counts.set(number, (counts.get(number) ?? 0) + 1)
  }
  return groups.map(({ number, leader }) => ({ number, leader, partitions: counts.get(number) ?? 0 }))
}
