import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { AntiEntropy, Members } from '../anti-entropy/index.ts'
import type { PaxosNode } from '../cas/index.ts'
import {
  type MemberReport,
  nextPlacement,
  type Placement,
  type ReplicationFactor,
  replicationFactorOf,
} from '../ring/index.ts'
import type { LocalStore } from '../store/index.ts'
import type { Drain } from './drain.ts'
import { requestStatus, type Status } from './messages.ts'
import type { StoredPlacement } from './stored-placement.ts'

export interface PlacerOptions {
  readonly stored: StoredPlacement
  readonly store: Pick<LocalStore, 'placement' | 'keepPlacement' | 'durable'>
  readonly drain: Pick<Drain, 'isLeaving'>
  readonly antiEntropy: AntiEntropy
  readonly paxos: PaxosNode
  readonly members: Members
  /** This node's `--redis-copies`. */
  readonly wanted: ReplicationFactor
  readonly zone: string
  readonly time: Time
  readonly logger: Logger
  readonly failed: (error: unknown) => void
}

const stepMs = 500
/** While idle, the leader polls at this interval for nodes that have restarted with another zone or replication factor. */
const quietMs = 10_000
const responseMsMax = 1_000

/** Applies each new placement on this node. On the leader of group 0, it also writes the next version. */
export class Placer {
  readonly #options: PlacerOptions
  readonly #stopFollowing: () => void
  /** The pause after a poll that found nothing to do. It ends at `untilMs`, or with the epoch. */
  #quiet: { readonly epoch: number; readonly untilMs: number } | undefined
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: PlacerOptions) {
    this.#options = options
    this.#stopFollowing = options.stored.follow(() => this.#follow())
    this.#follow()
    this.#schedule()
  }

  stop(): void {
    this.#isStopped = true
    this.#stopFollowing()
    this.#timer?.cancel()
  }

  /** Returns this node's report, once the reported state would survive a crash. */
  async status(): Promise<Status> {
    const { store, antiEntropy, paxos, drain, wanted, zone } = this.#options
    const status = {
      wanted,
      zone,
      epoch: antiEntropy.epoch,
      isSettled: antiEntropy.isSynced && paxos.hasTakenOver,
      isStaying: paxos.isVoting && !drain.isLeaving,
    }
    if (status.isSettled && antiEntropy.replicas.isMoving) await store.durable()
    return status
  }

  /** Messages for operators, each with its remedy. */
  get problems(): readonly string[] {
    const { store, wanted } = this.#options
    const count = replicationFactorOf(store.placement.next ?? store.placement.now)
    if (count === wanted) return []
    const what = `${count} members keep each key of Redis clients, and this one has --redis-copies ${wanted}`
    return [`${what}: the number changes when all members run with the same`]
  }

  #follow(): void {
    const { stored, store, antiEntropy, paxos, logger } = this.#options
    try {
      const { placement } = stored.read()
      if (placement.version <= store.placement.version) return
      store.keepPlacement(placement)
      logger.log(
        'info',
        placement.next === undefined ? 'redis-data-placed' : 'redis-data-moving',
        describe(placement),
      )
    } catch (error) {
      if (!isQuorateError(error)) throw error
      logger.log('error', 'redis-placement-unreadable', { cause: error.message })
    }
    antiEntropy.follow()
    paxos.followCluster()
  }

  #schedule(): void {
    const { time, failed } = this.#options
    if (this.#isStopped) return
    this.#timer = time.startTimer(stepMs, () => this.#step().then(() => this.#schedule(), failed))
  }

  async #step(): Promise<void> {
    const { stored, store, antiEntropy, paxos, members, wanted, time, logger } = this.#options
    // Paxos is told at each step, because the members can change during a rebalance.
    paxos.followCluster()
    const { epoch, replicas } = antiEntropy
    const isQuiet = this.#quiet?.epoch === epoch && time.monotonicMs() < this.#quiet.untilMs
    if (!stored.isLeader || isQuiet || (wanted === 'all' && !replicas.isSharded)) return
    try {
      const { replace } = stored.read()
      // The node's own placement is the base: after a new cluster was forced, the catalog can have an earlier version.
      const { placement } = store
      const { ids } = members.list()
      const reports = await this.#collectReports(epoch)
      if (antiEntropy.epoch !== epoch) return
      const next = nextPlacement(
        placement,
        ids,
        reports,
        ids.filter((id) => stored.isDraining?.(id)),
      )
      if (next !== placement) await replace(next)
      else if (!replicas.isMoving && reports.length === ids.length) {
        this.#quiet = { epoch, untilMs: time.monotonicMs() + quietMs }
      }
    } catch (error) {
      if (!isQuorateError(error)) throw error
      logger.log('debug', 'redis-placement-unchanged', { cause: error.message })
    }
  }

  async #collectReports(epoch: number): Promise<readonly MemberReport[]> {
    const { members } = this.#options
    const all = members.list().ids.map(async (id) => {
      const status = await (id === members.self ? this.status() : requestStatus(members, id, responseMsMax))
      return status === undefined
        ? []
        : [{ ...status, id, isSettled: status.isSettled && status.epoch === epoch }]
    })
    return (await Promise.all(all)).flat()
  }
}

function describe({ version, now, next = now }: Placement): Readonly<Record<string, string | number>> {
  return {
    version,
    copies: replicationFactorOf(next),
    ...(next !== 'all' && { members: next.members.length }),
  }
}
