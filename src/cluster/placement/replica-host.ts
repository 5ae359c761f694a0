import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { assert, isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { QuorateNode, WantedVoters } from '../../replication/groups/index.ts'
import type { GroupKind, GroupRole, LocalReplica, NamedGroup, Placement } from './contract.ts'
import { isHolder, type PlacementTable } from './placement-table.ts'

/** The nodes of the cluster: see `NodeTable`. */
export interface Nodes {
  readonly clusterVersion: number
  all(): readonly { readonly id: NodeId; readonly role: string; readonly roles: readonly string[] }[]
  memberOf(id: NodeId): NodeId
  processesOf(id: NodeId): readonly NodeId[]
}

interface ReplicaHostOptions {
  readonly self: NodeId
  readonly node: Pick<QuorateNode<unknown>, 'seeds' | 'storedGroups' | 'dropGroup'>
  /** This node has no replica of group 0, so it holds only what the planner gives it. */
  readonly isOutsideCore: boolean
  readonly nodes: Nodes
  readonly placements: PlacementTable
  readonly time: Time
  readonly logger: Logger
  /** A replica has started or ended. */
  changed(): void
}

export interface HostedReplica extends LocalReplica {
  readonly number: number
  readonly role: GroupRole
}

/** Pause before another attempt to start or drop a replica, for example because the disk was full. */
const retryMs = 5_000
const notStartedEvents = { kafka: 'event-group-not-started', redis: 'redis-group-not-started' } as const

/** Runs the replicas that the catalog puts on this node, for all protocols, and drops the others. One at a time. */
export class ReplicaHost {
  /** Whether an operator has given up the replicas of a node, so that they do not keep it in the cluster. */
  isAbandoned: (id: NodeId) => boolean = () => false
  readonly #options: ReplicaHostOptions
  readonly #kinds: GroupKind[] = []
  readonly #running = new Map<number, HostedReplica>()
  /** Replicas that were started, also those that have failed since. */
  readonly #started = new Set<number>()
  /** Replicas that have stopped for a drop. It must finish before they start again. */
  readonly #dropping = new Set<number>()
  /** Replicas that know a later placement than this node's catalog, with the epoch in the catalog. They keep running. */
  readonly #ahead = new Map<number, number>()
  /** Replicas that could not start or be dropped, with the timer that allows the next attempt. */
  readonly #retries = new Map<number, Timer>()
  readonly #stopListening: () => void
  #named = new Map<number, { readonly kind: GroupKind; readonly named: NamedGroup }>()
  /** The children of local replicas that the catalog does not name yet. */
  #children = new Map<
    number,
    { readonly kind: GroupKind; readonly named: NamedGroup; parent: HostedReplica }
  >()
  /** What `withFiles` has returned for each protocol, less the replicas that were dropped since. */
  readonly #withFiles = new Map<GroupKind, Set<number>>()
  #working: Promise<void> | undefined
  #isStopped = false

  constructor(options: ReplicaHostOptions) {
    this.#options = options
    this.#stopListening = options.placements.onChange(() => void this.update())
  }

  get(number: number): HostedReplica | undefined {
    return this.#running.get(number)
  }

  get all(): Iterable<HostedReplica> {
    return this.#running.values()
  }

  /** All groups of the protocols that this node serves, whether it holds a replica of them or not. */
  get named(): Iterable<{ readonly kind: GroupKind; readonly named: NamedGroup }> {
    return this.#named.values()
  }

  /** Whether the replica has run on this node, and has ended with an error. */
  hasFailed(number: number): boolean {
    return this.#started.has(number) && !this.#running.has(number)
  }

  /** Whether a group may lack a placement. A stopped host always says yes, because it does not learn of new groups any more. */
  get hasUnadopted(): boolean {
    const { node, placements } = this.#options
    const isUnadopted = (number: number): boolean => !placements.isTaken(number)
    return this.#isStopped || [...this.#named.keys(), ...node.storedGroups].some(isUnadopted)
  }

  /** Whether this node should have a replica of the group. */
  holds(number: number): boolean {
    const { placements, self, isOutsideCore } = this.#options
    const placement = placements.get(number)
    if (placement !== undefined && placements.isActive)
      return isHolder(placement, self) || this.#ahead.get(number) === placement.epoch
    return this.#children.get(number)?.parent.group.replicas.voters.includes(self) ?? !isOutsideCore
  }

  /** Registers a protocol. It must call `update` whenever its groups have changed. */
  host(kind: GroupKind): void {
    this.#kinds.push(kind)
  }

  /** Resolves when each replica that this node should have runs and the others are dropped, or that has failed. */
  update(): Promise<void> {
    this.#named = new Map(
      this.#kinds.flatMap((kind) => kind.groups().map((named) => [named.number, { kind, named }])),
    )
    this.#findChildren()
    this.#options.changed()
    if (this.#nextStep() !== undefined) this.#working ??= this.#work()
    return this.#working ?? Promise.resolve()
  }

  /** Stops starting and dropping replicas. The replicas themselves stop with the node. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#stopListening()
    for (const timer of this.#retries.values()) timer.cancel()
    await this.#working
  }

  async #work(): Promise<void> {
    for (let step = this.#nextStep(); step !== undefined; step = this.#nextStep()) await step()
    this.#working = undefined
  }

  /** Returns the next start or drop. Starts come first, because a group may be waiting for its majority. */
  #nextStep(): (() => Promise<void>) | undefined {
    const { node, placements } = this.#options
    if (this.#isStopped) return undefined
    const next = this.#nextToStart()
    if (next !== undefined) return () => this.#start(next.kind, next.named)
    const unlisted = this.#kinds.find((kind) => !this.#withFiles.has(kind))
    if (unlisted !== undefined && placements.isActive) return () => this.#listFiles(unlisted)
    for (const number of [
      ...node.storedGroups,
      ...[...this.#withFiles.values()].flatMap((set) => [...set]),
    ]) {
      const placement = placements.get(number)
      const isInSplit = node.seeds.isSeeding(number) || node.seeds.isBase(number)
      if (placement === undefined || this.#retries.has(number) || isInSplit) continue
      const kind = this.#named.get(number)?.kind ?? this.#kinds.find(({ role }) => role === placement.role)
      if (kind !== undefined && (this.#dropping.has(number) || !this.holds(number)))
        return () => this.#drop(kind, placement)
    }
    return undefined
  }

  async #listFiles(kind: GroupKind): Promise<void> {
    // After an error the files stay until the next start.
    const numbers = await kind.withFiles?.().catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      return []
    })
    this.#withFiles.set(kind, new Set(numbers))
  }

  #nextToStart(): { readonly kind: GroupKind; readonly named: NamedGroup } | undefined {
    return [...this.#named.values(), ...this.#children.values()].find(
      ({ named: { number } }) =>
        !this.#started.has(number) &&
        !this.#retries.has(number) &&
        !this.#dropping.has(number) &&
        this.holds(number) &&
        !this.#awaitsSeed(number),
    )
  }

  #findChildren(): void {
    this.#children = new Map()
    for (const parent of this.#running.values()) {
      const kind =
        this.#named.get(parent.number)?.kind ?? this.#kinds.find(({ role }) => role === parent.role)
      for (const number of parent.children?.() ?? [])
        if (kind !== undefined && !this.#named.has(number))
          this.#children.set(number, { kind, named: { number, voters: [] }, parent })
    }
  }

  /** Whether the parent on this node may still seed the group. If the group started empty, all its data would be copied. */
  #awaitsSeed(number: number): boolean {
    const { node, placements, self } = this.#options
    if (node.seeds.isSeeding(number)) return true
    const parent = placements.get(number)?.parent
    if (parent === undefined || node.seeds.hasRun(number)) return false
    const replica = this.#running.get(parent)
    if (replica === undefined)
      return this.#named.has(parent) && this.holds(parent) && !this.#started.has(parent)
    return replica.group.replicas.voters.includes(self) && !hasChild(replica, number)
  }

  async #start(kind: GroupKind, { number, voters }: NamedGroup): Promise<void> {
    const { self, placements, changed } = this.#options
    try {
      const replica = await kind.start({
        group: number,
        // A replica that a move has added starts without voters. It must not take part in an election among the first voters.
        voters: placements.get(number) === undefined || voters.includes(self) ? voters : [],
        placement: () => this.#wantedVoters(number),
        isOnAllMembers: !placements.isActive,
        childrenChanged: () => void this.update(),
        preferredLeader: () => (placements.get(number) ?? this.#named.get(number)?.named)?.leader,
        failed: () => {
          this.#running.delete(number)
          changed()
        },
      })
      this.#started.add(number)
      this.#running.set(number, { ...replica, number, role: kind.role })
      this.#findChildren()
      changed()
    } catch (error) {
      this.#retryLater(number, notStartedEvents[kind.role], error)
    }
  }

  #wantedVoters(number: number): WantedVoters | undefined {
    const { self, nodes, placements } = this.#options
    const wanted = placements.wantedVoters(number)
    if (wanted !== undefined && !placements.isActive)
      return { ...wanted, learners: nodes.all().flatMap(({ id, role }) => (role === 'data' ? [] : id)) }
    return wanted?.former === undefined
      ? wanted
      : { ...wanted, siblings: nodes.processesOf(nodes.memberOf(self)) }
  }

  async #drop(kind: GroupKind, placement: Placement): Promise<void> {
    const { self, node, changed } = this.#options
    const { number, epoch } = placement
    assert(
      !isHolder(placement, self) || this.#dropping.has(number),
      'a drop begins only when the entry of the group no longer names this node',
    )
    const forget = (): void => {
      this.#dropping.add(number)
      this.#started.delete(number)
      this.#running.delete(number)
      this.#findChildren()
      changed()
    }
    try {
      const isDropped = await node.dropGroup(number, epoch, {
        stopped: forget,
        deleteFiles: () => kind.dropped(number),
      })
      if (!isDropped) this.#ahead.set(number, epoch)
      this.#dropping.delete(number)
      this.#withFiles.get(kind)?.delete(number)
    } catch (error) {
      this.#retryLater(number, 'replica-not-dropped', error)
    }
  }

  #retryLater(number: number, event: string, error: unknown): void {
    const { time, logger } = this.#options
    if (!isQuorateError(error)) throw error
    this.#isStopped ||= error.code === 'stopped'
    if (this.#isStopped) return
    logger.log('error', event, { group: number, cause: error.message })
    const retry = (): void => {
      this.#retries.delete(number)
      void this.update()
    }
    this.#retries.set(number, time.startTimer(retryMs, retry))
  }
}

export function hasChild(parent: LocalReplica | undefined, child: number): boolean {
  return [...(parent?.children?.() ?? [])].includes(child)
}
