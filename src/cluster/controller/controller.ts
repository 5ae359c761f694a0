import type { Logger, Time } from '../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { Catalog } from '../catalog/index.ts'
import type { NodeTable } from '../nodes/index.ts'
import {
  adoptions,
  movedTo,
  type Placement,
  type PlacementServices,
  placementChange,
} from '../placement/index.ts'
import { type Balancing, type Plan, plan, type WaitingMove } from '../planner/index.ts'
import { cancelledReason, reconciled } from './entries.ts'
import { checkChange } from './invariants.ts'
import { Observations } from './observations.ts'
import type { NodeReport } from './reports.ts'
import { type Situation, situationOf } from './situation.ts'

export interface ControllerOptions extends Pick<PlacementServices, 'placements' | 'replicas'> {
  readonly node: Pick<QuorateNode<unknown>, 'lastingVoters'>
  readonly nodes: Pick<NodeTable, 'all' | 'get' | 'remove'>
  readonly catalog: Catalog
  readonly time: Time
  readonly logger: Logger
  /** Fetches the report of a node. Errors: those of an RPC. */
  askForReport(id: NodeId): Promise<NodeReport>
}

/** A round goes on without the nodes that have not reported by then. */
const reportWaitMs = 300
const commitTimeoutMs = 5_000
/** The most changes in one commit, because one conflict fails all of them. The next round writes the rest. */
const changesMax = 200
/** How long the planner leaves a group alone after an operator has cancelled its move. */
const holdMs = 600_000

/** Plans for one term of the leader of group 0. Everything that its successor needs is in the catalog. */
export class Controller {
  readonly observations: Observations
  /** The moves that the last plan had to leave waiting. */
  waiting: readonly WaitingMove[] = []
  /** Silent nodes whose replicas an operator has given up. A node leaves the set when it reports again. */
  readonly abandoned: Set<NodeId> = new Set()
  readonly #options: ControllerOptions
  readonly #asked = new Set<NodeId>()
  /** When this controller first saw the cancellation of each group. */
  readonly #holds = new Map<number, { readonly epoch: number; readonly sinceMs: number }>()
  /** Whether each group was splitting in the last round. */
  #known = new Map<number, boolean>()
  #lastingVoters: readonly NodeId[] | undefined
  #balancing: Balancing | undefined

  constructor(options: ControllerOptions) {
    this.#options = options
    this.observations = new Observations(options.time.monotonicMs())
  }

  /** Whether the controller has heard enough to know which nodes are silent. */
  get isReady(): boolean {
    return this.#lastingVoters !== undefined && this.observations.isComplete(this.#options.time.monotonicMs())
  }

  /** Returns the cluster as the planner sees it. With `leaving`, as if that node were being removed. */
  situation(leaving?: NodeId): Situation {
    const { time, nodes } = this.#options
    const nowMs = time.monotonicMs()
    return situationOf(this.#options, {
      observations: this.observations,
      silentMs: (id) => this.observations.silentMs(id, nowMs),
      isLeaving: (id) =>
        id === leaving || (nodes.get(id)?.role === 'voter' && this.#lastingVoters?.includes(id) === false),
      isHeld: (placement) => this.#isHeld(placement, nowMs),
    })
  }

  /**
   * Gathers the reports, plans and writes the result. `isCurrent` is false once this node does not lead in this term any more.
   */
  async round(isCurrent: () => boolean): Promise<void> {
    const { node, time, logger } = this.#options
    await this.#gatherReports()
    try {
      if (isCurrent()) await this.#write([...this.#reconciled(), ...this.#adopted()])
      this.#lastingVoters = node.lastingVoters ?? this.#lastingVoters
      if (!isCurrent() || !this.isReady || node.lastingVoters === undefined) return
      this.#noticeSplits()
      const isSettling = this.observations.isSettling(time.monotonicMs())
      const next = plan({ ...this.situation(), balancing: this.#balancing, isSettling })
      this.waiting = next.waiting
      await this.#write(this.#carriedOut(next))
      this.#balancing = next.balancing
      await this.#removeRetired()
    } catch (error) {
      if (!isQuorateError(error)) throw error
      logger.log('debug', 'placement-not-changed', { cause: error.message })
    }
  }

  async #gatherReports(): Promise<void> {
    const { nodes, placements, time, askForReport } = this.#options
    const ids = nodes
      .all()
      .flatMap(({ id, role, roles }) => (role !== 'data' || roles.length > 0 ? [id] : []))
    this.observations.expect(ids, time.monotonicMs())
    const wanted = new Map(ids.map((id): [NodeId, number[]] => [id, []]))
    for (const { number, voters } of placements.all()) for (const id of voters) wanted.get(id)?.push(number)
    const ask = async (id: NodeId): Promise<void> => {
      this.#asked.add(id)
      try {
        const report = await askForReport(id)
        this.abandoned.delete(id)
        this.observations.hear(id, report, wanted.get(id) ?? [], time.monotonicMs())
      } catch (error) {
        if (!isQuorateError(error)) throw error
      } finally {
        this.#asked.delete(id)
      }
    }
    const { promise: isLate, resolve } = Promise.withResolvers<void>()
    const timer = time.startTimer(reportWaitMs, resolve)
    await Promise.race([Promise.all(ids.filter((id) => !this.#asked.has(id)).map(ask)), isLate])
    timer.cancel()
  }

  /** Ends the moves that the groups have committed, and the holds whose time is over. */
  #reconciled(): Change[] {
    const { placements, nodes, time } = this.#options
    return placements.all().flatMap((placement): Change[] => {
      const led = this.observations.group(placement.number)
      const next = led && reconciled(placement, led, (id) => nodes.get(id) !== undefined)
      if (next !== undefined) return [{ next, event: next.former ? 'move-started' : 'move-ended' }]
      const isOver = placement.reason === cancelledReason && !this.#isHeld(placement, time.monotonicMs())
      return isOver ? [{ next: { ...placement, reason: undefined } }] : []
    })
  }

  #adopted(): Change[] {
    const voters = this.#options.node.lastingVoters
    return voters === undefined ? [] : adoptions(this.#options, voters).map((next) => ({ next }))
  }

  /** Removes each retired role process whose last replica has moved away. */
  async #removeRetired(): Promise<void> {
    const { nodes, placements, logger } = this.#options
    const isSpare = (id: NodeId): boolean =>
      nodes.get(id)?.isRetired === true && placements.groupsOn(id).length === 0
    for (const { id, name } of nodes.all().filter((node) => isSpare(node.id))) {
      await nodes.remove(id, () => {
        if (!isSpare(id)) throw new QuorateError('placement-refused', `${name} is needed again`)
      })
      logger.log('info', 'process-removed', { name })
    }
  }

  #noticeSplits(): void {
    const { placements, time } = this.#options
    const known = new Map(placements.all().map(({ number, split }) => [number, split !== undefined]))
    for (const [number, isSplitting] of known) {
      const wasSplitting = this.#known.get(number)
      if (wasSplitting === undefined) this.observations.unsettle(time.monotonicMs())
      else if (wasSplitting && !isSplitting) this.observations.remeasure(number, time.monotonicMs())
    }
    this.#known = known
  }

  #carriedOut({ moves, reversals, leaders, splits }: Plan): Change[] {
    const { placements } = this.#options
    const changes = new Map<number, Change>()
    const change = (number: number, edit: (placement: Placement) => Change | undefined): void => {
      const before = changes.get(number)
      const placement = before?.next ?? placements.get(number)
      const after = placement && edit(placement)
      if (after !== undefined) changes.set(number, { ...before, ...after })
    }
    for (const { group, voters, reason } of moves)
      change(group, (placement) => ({ next: movedTo(placement, voters, reason), event: 'move-started' }))
    for (const [group, leader] of leaders) change(group, (placement) => ({ next: { ...placement, leader } }))
    for (const { group, cause } of reversals) {
      const led = this.observations.group(group)
      change(group, (placement) =>
        led?.isSettled
          ? { next: movedTo(placement, led.voters, 'reversal'), event: 'move-reversed', cause }
          : undefined,
      )
    }
    const children = new Set<number>()
    for (const { group, reason } of splits) {
      let child = group + 1
      while (placements.isTaken(child) || children.has(child)) child++
      children.add(child)
      change(group, (placement) => ({
        next: { ...placement, split: { child } },
        event: 'split-requested',
        cause: reason,
      }))
    }
    return [...changes.values()]
  }

  /**
   * Writes the changes to the catalog. Call it in the turn that has made them, because it expects the entries' current versions.
   */
  async #write(all: readonly Change[]): Promise<void> {
    const { catalog, placements, nodes, logger } = this.#options
    const changes = all.slice(0, changesMax)
    if (changes.length === 0) return
    for (const { next } of changes)
      checkChange(placements.get(next.number), next, this.observations.group(next.number))
    const written = changes.map(({ next }) => placementChange(next, placements.versionOf(next.number)))
    await catalog.commit(placements.fenced(written), { timeoutMs: commitTimeoutMs })
    for (const { next, event, cause } of changes) {
      if (event === undefined || (next.reason === 'adoption' && event === 'move-ended')) continue
      const voters = next.voters.map((id) => nodes.get(id)?.name || formatId(id)).join()
      logger.log('info', event, { group: next.number, voters, reason: cause ?? next.reason ?? '' })
    }
  }

  #isHeld({ number, epoch, reason }: Placement, nowMs: number): boolean {
    if (reason !== cancelledReason) return false
    if (this.#holds.get(number)?.epoch !== epoch) this.#holds.set(number, { epoch, sinceMs: nowMs })
    return nowMs - (this.#holds.get(number)?.sinceMs ?? 0) < holdMs
  }
}

interface Change {
  readonly next: Placement
  /** The event to log for the change. */
  readonly event?: 'move-started' | 'move-ended' | 'move-reversed' | 'split-requested'
  readonly cause?: string
}
