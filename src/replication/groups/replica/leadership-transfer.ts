import type { Logger, Time } from '../../../base/io/index.ts'
import { formatId, type NodeId, noNode, QuorateError } from '../../../base/util/index.ts'
import type { RaftNode } from '../../raft/index.ts'
import type { AppliedWaiters } from '../calls/index.ts'
import { type CallOptions, type GroupLimits, notLeaderError } from '../contract/index.ts'
import type { DegradedNodes } from '../host/index.ts'

export interface LeadershipTransferOptions {
  readonly group: number
  readonly raft: RaftNode
  readonly time: Time
  readonly logger: Logger
  readonly limits: GroupLimits
  readonly waiters: AppliedWaiters
  degradedNodes(): DegradedNodes
  /** Whether clients could use that node as the leader. Default: yes. */
  readonly canServe?: ((id: NodeId) => boolean) | undefined
  /** Runs `action` in the next turn of the group. */
  event(action: () => void): void
}

/** Pause between two attempts to move the leadership, in election timeouts: the first and the longest one. */
const pauseMin = 2
const pauseMax = 64
/** A leader that leaves the group waits this many election timeouts for its successor. */
const leavingTimeouts = 2

/**
 * Moves the leadership to another node: on request, before this node stops, and to the preferred leader of a group, so that the
 * leaders of many groups are spread over the nodes.
 *
 * A degraded node would refuse or delay writes that the others could take. So it gives the leadership to one that is less
 * degraded, and does not get it back before it is healthy. While all are equally degraded, nothing moves.
 */
export class LeadershipTransfer {
  readonly #options: LeadershipTransferOptions
  #preferred: NodeId | undefined
  #pause = pauseMin
  #degradedPause = pauseMin
  #ticks = 0
  #degradedTicks = 0
  #leavingTicks = 0

  constructor(options: LeadershipTransferOptions) {
    this.#options = options
  }

  /** Resolves when `to` leads. Errors: `not-leader`, `transferee-invalid`, `outcome-unknown`. */
  async transfer(to: NodeId, options: CallOptions): Promise<void> {
    const { raft, waiters } = this.#options
    if (raft.role !== 'leader') throw notLeaderError(raft.leader)
    if (to === raft.id) return
    if (!raft.configuration.voters.includes(to)) {
      throw new QuorateError('transferee-invalid', `${formatId(to)} is not a voting member`)
    }
    this.#options.event(() => {
      raft.transferLeadership(to)
    })
    await waiters.waitForEnd(() => raft.leader === to, options)
  }

  /** Resigns and waits for the next leader, for one election timeout at most. */
  async handOver(): Promise<void> {
    const { raft, time, limits, logger, waiters } = this.#options
    const startMs = time.monotonicMs()
    this.#options.event(() => raft.resign())
    const isOver = (): boolean => raft.leader !== noNode && raft.leader !== raft.id
    await waiters.wait(isOver, { timeoutMs: limits.tickMs * limits.electionTicks }).catch(() => undefined)
    const ms = Math.round(time.monotonicMs() - startMs)
    if (isOver()) logger.log('info', 'leadership-handed-over', { to: formatId(raft.leader), ms })
    else logger.log('warn', 'leadership-not-handed-over', { ms })
  }

  leaderChanged(): void {
    this.#ticks = 0
    this.#degradedTicks = 0
    this.#leavingTicks = 0
  }

  /**
   * Moves the leadership to one of `staying` if that is less degraded than this node. Called with every tick on the settled
   * leader, also while the voters change: the degraded leader may be what keeps that change from ending.
   */
  tickDegraded(staying: readonly NodeId[], preferred: NodeId | undefined): void {
    const { raft, limits, degradedNodes } = this.#options
    this.#degradedTicks++
    if (degradedNodes().ownSeverity === 0) {
      this.#degradedPause = pauseMin
      return
    }
    if (this.#degradedTicks < this.#degradedPause * limits.electionTicks) return
    const successor = this.#healthiest(staying, preferred)
    if (successor === undefined || !raft.transferLeadership(successor).ok) return
    this.#degradedTicks = 0
    this.#degradedPause = Math.min(2 * this.#degradedPause, pauseMax)
  }

  /**
   * Moves the leadership to `preferred` if that node is ready. Called with every tick on the settled leader. The pause doubles
   * with each attempt, so a node that cannot keep the leadership, for example because its disk is full, gets it ever more rarely.
   */
  tickTowards(preferred: NodeId | undefined): void {
    const { raft, limits, degradedNodes, canServe } = this.#options
    this.#ticks++
    if (preferred !== this.#preferred) this.#pause = pauseMin
    this.#preferred = preferred
    if (preferred === undefined || preferred === raft.id) return
    if (degradedNodes().severityOf(preferred) > 0 && canServe?.(raft.id) !== false) return
    if (this.#ticks < this.#pause * limits.electionTicks || !this.#isReady(preferred)) return
    this.#ticks = 0
    this.#pause = Math.min(2 * this.#pause, pauseMax)
    raft.transferLeadership(preferred)
  }

  /**
   * Moves the leadership to `preferred` before this leader gives up its vote. Otherwise it would go to any voter, and
   * from there to the preferred one. Called with every tick. Returns false when the group need not wait for that any longer.
   */
  tickLeaving(preferred: NodeId | undefined): boolean {
    const { raft, limits } = this.#options
    if (preferred === undefined || ++this.#leavingTicks > leavingTimeouts * limits.electionTicks) return false
    // `preferred` may still be this node, until the leaders are spread anew.
    if (preferred !== raft.id && this.#isReady(preferred)) raft.transferLeadership(preferred)
    return true
  }

  /**
   * Returns the least degraded of the ready voters in `staying` that are healthier than this node. Among equals it takes
   * `preferred`, or else chooses by the number of the group, so that they share the groups of this node.
   */
  #healthiest(staying: readonly NodeId[], preferred: NodeId | undefined): NodeId | undefined {
    const { raft, group, degradedNodes, canServe } = this.#options
    const { ownSeverity, severityOf } = degradedNodes()
    const better = raft.configuration.voters.filter(
      (id) =>
        staying.includes(id) && severityOf(id) < ownSeverity && canServe?.(id) !== false && this.#isReady(id),
    )
    const least = Math.min(...better.map(severityOf))
    const fit = better.filter((id) => severityOf(id) === least)
    return fit.find((id) => id === preferred) ?? fit[group % fit.length]
  }

  /**
   * Whether the node responds and has all committed entries. Under load, a few later ones are always in flight. They reach the
   * node before it is asked to take over.
   */
  #isReady(id: NodeId): boolean {
    const { raft } = this.#options
    const progress = raft.progress().get(id)
    return progress !== undefined && progress.match >= raft.commitIndex && progress.silentTicks <= 1
  }
}
