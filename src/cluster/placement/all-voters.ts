import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { isQuorateError, type NodeId } from '../../base/util/index.ts'
import { isSameSet, type QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog, CatalogChange } from '../catalog/index.ts'
import { type NewGroup, placeLeaders, quietMsMax } from '../planner/index.ts'
import { adoptions } from './adoption.ts'
import type { Placement } from './contract.ts'
import {
  allVotersClusterVersion,
  borrowPlanner,
  isPlannerBorrowed,
  needsPlanner,
  returnPlanner,
} from './mixed-releases.ts'
import { isHolder, movedTo, type PlacementTable, placementChange, removalFence } from './placement-table.ts'
import type { Nodes, ReplicaHost } from './replica-host.ts'

export interface AllVotersOptions {
  readonly node: Pick<
    QuorateNode<unknown>,
    'group' | 'raft' | 'lastingVoters' | 'voterChanges' | 'unreachableMs' | 'fail'
  >
  readonly nodes: Nodes
  readonly catalog: Catalog
  readonly placements: PlacementTable
  readonly replicas: Pick<ReplicaHost, 'get' | 'named' | 'hasFailed'>
  readonly time: Time
  readonly logger: Logger
}

const tickMs = 100
const updateTimeoutMs = 5_000
/** The most placements in one commit. The next tick writes the rest. */
const changesMax = 200

/**
 * The default placement: until the planner is active, the leader of group 0 keeps every group on all voters, and spreads their
 * leaders. A member gets its vote in the groups before it does in group 0, and loses it there before group 0 removes it. So every
 * group survives the loss of as many members as group 0 does.
 *
 * It sends no messages: this node has a replica of every group, which shows when a move has been committed.
 */
export class AllVoters {
  readonly #options: AllVotersOptions
  #ticker: Timer | undefined
  #isWriting = false
  #isStopped = false

  constructor(options: AllVotersOptions) {
    this.#options = options
  }

  /** Call it on a member of group 0 when the cluster has groups. There is no timer before that, or under the planner. */
  start(): void {
    const { time, catalog, placements } = this.#options
    if (this.#ticker !== undefined || this.#isStopped) return
    if (placements.isActive && !isPlannerBorrowed(catalog)) return
    this.#ticker = time.startTimer(tickMs, () => {
      this.#ticker = undefined
      this.start()
      if (!this.#isWriting && this.#changes().length > 0) void this.#write()
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#ticker?.cancel()
  }

  /** The voters of a new group. */
  get voters(): readonly NodeId[] {
    const { node } = this.#options
    return node.lastingVoters ?? node.raft.configuration.voters
  }

  /** Whether a new group may get its placement at once. Otherwise it is adopted when the upgrade ends. */
  get placesNewGroups(): boolean {
    return this.#options.nodes.clusterVersion >= allVotersClusterVersion
  }

  /** Chooses the leaders of `count` new groups. */
  newGroups(count: number): NewGroup[] {
    const { voters } = this
    const present = this.#options.placements
      .all()
      .flatMap(({ role, leader }) =>
        role === 'kafka' && leader !== undefined
          ? [{ number: -1, leader, candidates: [leader], units: 0 }]
          : [],
      )
    const added = Array.from({ length: count }, (_, number) => ({ number, leader: undefined, units: 0 }))
    const leaders = placeLeaders([...present, ...added], voters)
    return added.map(({ number }) => ({ voters, leader: leaders.get(number) ?? voters[0] ?? 0n }))
  }

  /** Whether a group may still count the vote of this member. */
  mayCountVote(id: NodeId): boolean {
    return this.#isWriting || this.#awaitsAny((placement) => isHolder(placement, id))
  }

  /** Whether a group has not committed the vote of this member. */
  owesVote(id: NodeId): boolean {
    return this.#awaitsAny(({ voters, former }) => !voters.includes(id) || former !== undefined)
  }

  /** A group whose replica has failed on this node is not awaited, because this node would never see its move end. */
  #awaitsAny(isAwaited: (placement: Placement) => boolean): boolean {
    const { placements, replicas } = this.#options
    return placements.all().some((placement) => !replicas.hasFailed(placement.number) && isAwaited(placement))
  }

  async #write(): Promise<void> {
    const { catalog, node, logger } = this.#options
    this.#isWriting = true
    try {
      await catalog.update(updateTimeoutMs, () => ({ changes: this.#changes(), value: undefined }))
    } catch (error) {
      if (isQuorateError(error)) logger.log('debug', 'placement-not-changed', { cause: error.message })
      else node.fail(error)
    }
    this.#isWriting = false
  }

  /** Returns what this node should commit to the catalog now. */
  #changes(): readonly CatalogChange[] {
    const { node, catalog, placements } = this.#options
    if (this.#isStopped) return []
    if (!this.placesNewGroups) {
      const { joining, isRemoving } = node.voterChanges
      return !placements.isActive && (isRemoving || joining.length > 0) ? [borrowPlanner()] : []
    }
    if (!node.group.isSettledLeader) return []
    if (placements.isActive) return isPlannerBorrowed(catalog) ? [returnPlanner(this.#options)] : []
    // An activation does nothing while the planner is borrowed, so its cause can arrive just after the return.
    if (needsPlanner(this.#options)) return [returnPlanner(this.#options)]
    const changes = this.#nextPlacements()
      .slice(0, changesMax)
      .map((next) => placementChange(next, placements.versionOf(next.number)))
    // The fence fails the commit if the planner has become active meanwhile.
    return changes.length === 0 ? [] : [...changes, removalFence(catalog)]
  }

  /** Returns the placements that must change. */
  #nextPlacements(): Placement[] {
    const { node, placements } = this.#options
    const lasting = node.lastingVoters
    if (lasting === undefined) return []
    // A move waits for all of its new voters. So it has none that is down, and none while a removal waits for it.
    const { joining, isRemoving } = node.voterChanges
    const added = isRemoving ? [] : joining.filter((id) => node.unreachableMs(id) <= quietMsMax)
    const voters = [...lasting, ...added]
    const leaders = this.#changedLeaders(lasting)
    const changed = placements.all().flatMap((placement) => {
      const moved = this.#moved(placement, voters)
      const leader = leaders.get(placement.number)
      return leader === undefined ? (moved ?? []) : { ...(moved ?? placement), leader }
    })
    return [...adoptions(this.#options, voters), ...changed]
  }

  /** Returns the placement after the beginning or the end of a move to `voters`, or undefined if it stays. */
  #moved(placement: Placement, voters: readonly NodeId[]): Placement | undefined {
    const own = this.#options.replicas.get(placement.number)?.group.replicas
    // Only after a forced new cluster can the catalog be older than the group.
    if (own !== undefined && own.epoch > placement.epoch) {
      const former = [...(placement.former ?? []), ...own.voters]
      return movedTo({ ...placement, epoch: own.epoch, former, voters }, voters, 'recovery')
    }
    if (!isSameSet(placement.voters, voters)) return movedTo(placement, voters, 'copies')
    const isThere = own?.isSettled === true && own.epoch === placement.epoch && isSameSet(own.voters, voters)
    return isThere && placement.former !== undefined ? { ...placement, former: undefined } : undefined
  }

  /** Returns the partition groups that need another leader, with that leader. Redis keeps the leader that it has elected. */
  #changedLeaders(voters: readonly NodeId[]): ReadonlyMap<number, NodeId> {
    const { placements, replicas } = this.#options
    const groups = placements.all().filter(({ role }) => role === 'kafka')
    const spread = (unitsOf: (number: number) => number): ReadonlyMap<number, NodeId> =>
      placeLeaders(
        groups.map(({ number, leader }) => ({ number, leader, units: unitsOf(number) })),
        voters,
      )
    // Measuring is costly, and the units only decide which leaders change.
    const unweighed = spread(() => 0)
    return unweighed.size === 0 ? unweighed : spread((number) => replicas.get(number)?.measure().units ?? 0)
  }
}
