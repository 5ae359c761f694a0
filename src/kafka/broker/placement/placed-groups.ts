import { type NodeId, present, QuorateError } from '../../../base/util/index.ts'
import type { CatalogChange } from '../../../cluster/catalog/index.ts'
import type { PlacementControl } from '../../../cluster/controller/index.ts'
import type { NodeTable } from '../../../cluster/nodes/index.ts'
import {
  type AllVoters,
  type Placement,
  type PlacementTable,
  placementChange,
} from '../../../cluster/placement/index.ts'
import type { Topic } from '../contract/index.ts'
import { type BrokerView, groupChange, type TopicTable } from '../metadata/index.ts'
import { groupsPerNode, type PlacedGroup, placePartitions } from './placement.ts'
import { fulfils, pinningProblem, safeCopies, type Target } from './reassignment-rules.ts'

export interface PlacedGroupsOptions {
  readonly controller: Pick<PlacementControl, 'activate' | 'defaultCopies' | 'newGroups'>
  readonly nodes: Pick<NodeTable, 'all' | 'memberOf'>
  readonly placements: PlacementTable
  readonly table: TopicTable
  readonly allVoters: Pick<AllVoters, 'voters' | 'placesNewGroups'>
  readonly view: BrokerView
  /** Default: `defaultGroupsMax`. */
  readonly partitionGroupsMax?: number
}

/** The next `count` partitions of a topic. */
export interface NewPartitions extends Pick<Topic, 'replicationFactor' | 'assignments'> {
  /** The groups of the partitions that the topic has already. */
  readonly present: readonly number[]
  readonly count: number
  /** The groups in which deleted topics of this name had their partitions. */
  readonly former: readonly number[]
}

export interface PlannedPartitions {
  readonly partitions: number[]
  /** The catalog changes that create the missing groups. */
  readonly changes: readonly CatalogChange[]
}

/** A group in the catalog, or one that the plan adds. */
interface Candidate extends PlacedGroup, Pick<Placement, 'voters' | 'copies' | 'isPinned' | 'former'> {
  readonly isNew?: true
}

/**
 * One plan adds at most this many groups, because a commit changes at most 1,000 entries and a group has two. Later topics add
 * more.
 */
const newGroupsMax = 200
/** The most groups until the planner is active. Every voter then has a replica of each, which costs memory and heartbeats. */
const defaultGroupsMax = 32

/**
 * Chooses the groups of new partitions.
 *
 * Most topics share the groups with the default number of copies. A higher replication factor has groups of its own. A partition
 * with an assignment gets a pinned group, which it shares with all others of the same leader and nodes.
 */
export class PlacedGroups {
  readonly #options: PlacedGroupsOptions

  constructor(options: PlacedGroupsOptions) {
    this.#options = options
  }

  /** Returns the nodes that can take further replicas. */
  ableNodes(): NodeId[] {
    const able = this.#options.nodes
      .all()
      .filter(({ heldRoles, isDraining }) => heldRoles.includes('kafka') && !isDraining)
    return able.map(({ id }) => id)
  }

  readonly memberOf = (id: NodeId): NodeId => this.#options.nodes.memberOf(id)

  /** Returns how many copies of a partition these nodes can hold. The processes of one member hold only one together. */
  copiesOn(ids: readonly NodeId[]): number {
    return new Set(ids.map(this.memberOf)).size
  }

  get defaultCopies(): number {
    return Math.min(this.#options.controller.defaultCopies('kafka'), this.copiesOn(this.ableNodes()))
  }

  /** The first number above `after` that no group has. */
  freeNumber(after = 0): number {
    const { table, placements } = this.#options
    let number = after + 1
    while (table.hasGroup(number) || placements.isTaken(number)) number++
    return number
  }

  /** Returns the groups for new partitions. Error `placement-refused`: there are too few nodes, or too many pinned groups. */
  plan(wanted: NewPartitions): PlannedPartitions {
    const groups = this.#candidates()
    const shared = this.#sharedGroups(groups, undefined, this.#sharedCount())
    const { present, count, assignments } = wanted
    // On all voters, a group has as many copies as there can be.
    const replicationFactor = this.#options.placements.isActive ? (wanted.replicationFactor ?? 0) : 0
    const isAssigned = count > 0 && assignments?.[present.length] !== undefined
    const own = (): Candidate[] =>
      this.#sharedGroups(groups, replicationFactor, Math.min(present.length + count, this.ableNodes().length))
    const partitions = isAssigned
      ? this.#assign(groups, wanted)
      : spread(groups, replicationFactor > this.defaultCopies ? own() : shared, {
          ...wanted,
          replicationFactor,
        })
    const used = new Set(partitions)
    const changes = groups.flatMap((group) => this.#changesFor(group, used.has(group.number)))
    return { partitions, changes: this.#options.placements.fenced(changes) }
  }

  /** The number of groups with the default number of copies that the cluster should have. */
  #sharedCount(): number {
    const { placements, allVoters, partitionGroupsMax = defaultGroupsMax } = this.#options
    if (placements.isActive) return groupsPerNode * this.ableNodes().length
    return Math.min(groupsPerNode * allVoters.voters.length, partitionGroupsMax)
  }

  /**
   * Returns the groups that can get partitions: all but those whose replicas were all on removed nodes, which no move can repair.
   */
  #candidates(): Candidate[] {
    const { table, placements, nodes } = this.#options
    const ids = new Set(nodes.all().map(({ id }) => id))
    return table.groups.flatMap(({ number, voters, leader }) => {
      const placement = placements.get(number)
      const holders = placements.isActive ? (placement?.former ?? placement?.voters) : undefined
      if (holders?.some((id) => ids.has(id)) === false) return []
      const placed = placement ?? { voters, leader }
      return { ...placed, number, leader: placed.leader, partitions: table.partitionsIn(number) }
    })
  }

  /** The groups with `copies` that are not pinned. Adds some to `groups` if there are fewer than `count`. */
  #sharedGroups(groups: Candidate[], copies: number | undefined, count: number): Candidate[] {
    const isShared = (group: Candidate): boolean => !group.isPinned && group.copies === copies
    const missing = Math.min(Math.max(count, 1) - groups.filter(isShared).length, newGroupsMax)
    if (missing > 0) this.#add(groups, { count: missing, copies }, { copies })
    return groups.filter(isShared)
  }

  #assign(groups: Candidate[], { present: before, count, former, assignments }: NewPartitions): number[] {
    const { view } = this.#options
    const pinned = (): Candidate[] => groups.filter(({ isPinned }) => isPinned)
    const byNumber = new Map(groups.map((group) => [group.number, group]))
    const byAssignment = new Map<string, number>()
    return Array.from({ length: count }, (_, i) => {
      const brokers = present(assignments?.[before.length + i], 'each new partition has an assignment')
      const target: Target = brokers.map((broker) => view.memberOf(broker) ?? 0n)
      const fits = (group: Candidate): boolean => group.former === undefined && fulfils(group, target)
      const last = byNumber.get(former[before.length + i] ?? 0)
      if (last?.isPinned && fits(last)) return last.number
      const known = byAssignment.get(brokers.join())
      const number = known ?? pinned().find(fits)?.number ?? this.#addPinned(groups, target)
      byAssignment.set(brokers.join(), number)
      return number
    })
  }

  #addPinned(groups: Candidate[], target: Target): number {
    const pinned = groups.flatMap(({ isPinned, voters }) => (isPinned ? [voters] : []))
    const copies = Math.max(target.length, Math.min(safeCopies, this.copiesOn(this.ableNodes())))
    const settings = { isPinned: true, leader: target[0], copies: Math.max(copies, safeCopies) }
    this.#add(groups, { count: 1, copies, including: target }, settings)
    const { number, voters } = present(groups.at(-1), 'a group was added')
    const isComplete = target.every((id) => voters.includes(id))
    if (!isComplete)
      throw new QuorateError('placement-refused', 'a broker of the assignment takes no replicas any more')
    const problem = pinningProblem(pinned, [voters])
    if (problem !== undefined) throw new QuorateError('placement-refused', problem)
    return number
  }

  #add(
    groups: Candidate[],
    wanted: { readonly count: number; readonly copies: number | undefined; readonly including?: Target },
    settings: Pick<Placement, 'copies' | 'isPinned' | 'leader'>,
  ): void {
    const added = this.#options.controller.newGroups({ ...wanted, role: 'kafka' })
    let number = groups.findLast(({ isNew }) => isNew)?.number ?? 0
    for (const { voters, leader } of added) {
      number = this.freeNumber(number)
      groups.push({
        ...settings,
        number,
        voters,
        leader: settings.leader ?? leader,
        partitions: 0,
        isNew: true,
      })
    }
  }

  #changesFor(
    { number, voters, leader, copies, isPinned, isNew }: Candidate,
    isUsed: boolean,
  ): CatalogChange[] {
    const { placements, allVoters } = this.#options
    const placement = placements.get(number)
    // The placement of a pinned group is written again unchanged. So a concurrent reassignment, which may move the group only
    // with the partitions that it has seen, gets a conflict.
    if (isUsed && placement?.isPinned) return [placementChange(placement, placements.versionOf(number))]
    if (!isNew) return []
    if (!placements.isActive && !allVoters.placesNewGroups)
      return [groupChange({ number, voters, ...(leader && { leader }) }, 0)]
    return [
      groupChange({ number, voters }, 0),
      placementChange({ number, role: 'kafka', epoch: 1, voters, leader, copies, isPinned }, 0),
    ]
  }
}

/**
 * Returns the groups of new partitions without an assignment. A partition returns to its former group if that has enough copies,
 * because the leader epoch of another one may be lower.
 */
function spread(groups: readonly Candidate[], shared: readonly Candidate[], wanted: NewPartitions): number[] {
  const { present: before, count, former, replicationFactor = 0 } = wanted
  const fitting = new Set(
    groups.flatMap(({ number, voters }) => (voters.length >= replicationFactor ? number : [])),
  )
  const kept = Array.from({ length: count }, (_, i) => former[before.length + i]).map((number) =>
    fitting.has(number ?? 0) ? number : undefined,
  )
  const taken = kept.filter((number) => number !== undefined)
  // Groups with enough copies are preferred: in a cluster that has just grown, the older groups are still getting theirs.
  const complete = shared.filter(({ number }) => fitting.has(number))
  const others = placePartitions(
    complete.length > 0 ? complete : shared,
    [...before, ...taken],
    count - taken.length,
  ).reverse()
  return kept.map((number) => number ?? present(others.pop(), 'each new partition is placed'))
}
