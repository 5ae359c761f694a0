import { sleep, type Time } from '../../../base/io/index.ts'
import type { NodeId } from '../../../base/util/index.ts'
import type { LogRead, Message, RaftView } from '../../raft/index.ts'
import type { GroupLimits } from '../contract/index.ts'
import { epochOf, type WantedVoters } from '../membership/index.ts'

/**
 * Unused allowance is saved for this long. That is enough: an append that was held back is sent again with the next heartbeat.
 */
const savedMsMax = 1_000
/** A transfer that waits notices a new pace, or its end, within this time. */
const pollMs = 50

/** The throttle for moves: what they send from this node, and what they fetch to it. Default: none. */
export interface Transfers {
  bytesPerSecond: number
  /** Rates that replace `bytesPerSecond` for one direction. */
  overrides: { readonly sent?: number | undefined; readonly fetched?: number | undefined }
  /** The bytes moved since the start. Each byte of a move counts on only one of its two nodes. */
  readonly movedBytes: number
}

/**
 * The throttle of a node. All moves together send at most this many bytes a second from it, and fetch at most as many. The leader
 * paces the log that it sends, and a new replica paces snapshots and files, because it requests them.
 */
export class MovePace implements Transfers {
  bytesPerSecond: number = Number.POSITIVE_INFINITY
  overrides: Transfers['overrides'] = {}
  readonly #time: Time
  readonly #sent: Allowance
  readonly #fetched: Allowance

  constructor(time: Time) {
    this.#time = time
    this.#sent = new Allowance(time, () => this.overrides.sent ?? this.bytesPerSecond)
    this.#fetched = new Allowance(time, () => this.overrides.fetched ?? this.bytesPerSecond)
  }

  get movedBytes(): number {
    return this.#sent.used + this.#fetched.used
  }

  /** Whether these bytes may be sent now. If so, they are counted as sent. */
  maySend(bytes: number): boolean {
    if (this.isSendingAhead) return false
    this.#sent.used += bytes
    return true
  }

  get isSendingAhead(): boolean {
    return this.#sent.allowed() < this.#sent.used
  }

  /** Resolves when the pace allows these bytes, in the order of the calls, or soon after they are no longer wanted. */
  async fetched(bytes: number, isWanted: () => boolean): Promise<void> {
    const fetched = this.#fetched
    fetched.allowed()
    fetched.used += bytes
    for (const { used } = fetched; fetched.allowed() < used && isWanted();) await sleep(this.#time, pollMs)
  }
}

/** A token bucket, as two totals. */
class Allowance {
  used = 0
  readonly #time: Time
  readonly #bytesPerSecond: () => number
  #allowed = 0
  #lastMs: number

  constructor(time: Time, bytesPerSecond: () => number) {
    this.#time = time
    this.#bytesPerSecond = bytesPerSecond
    this.#lastMs = time.monotonicMs()
  }

  allowed(): number {
    const bytesPerMs = this.#bytesPerSecond() / 1_000
    const nowMs = this.#time.monotonicMs()
    this.#allowed = Number.isFinite(bytesPerMs)
      ? Math.min(this.#allowed + (nowMs - this.#lastMs) * bytesPerMs, this.used + savedMsMax * bytesPerMs)
      : this.used
    this.#lastMs = nowMs
    return this.#allowed
  }
}

export interface MoveCopyOptions {
  readonly raft: RaftView
  readonly host: { readonly pace: MovePace }
  readonly time: Time
  readonly limits: Pick<GroupLimits, 'appendBytesMax'>
  placement(): WantedVoters | undefined
  isStopped(): boolean
}

/**
 * Applies the pace to one group. It slows only the copy of what the group had when a move began. A voter that catches up is not
 * slowed, and neither is what clients write during the move, so that a busy group still arrives.
 */
export class MoveCopy {
  /** Bytes of snapshots and files that this replica has fetched for a move. */
  fetchedBytes = 0
  /** This replica has installed a snapshot since it started. */
  hasInstalled = false
  readonly #options: MoveCopyOptions

  constructor(options: MoveCopyOptions) {
    this.#options = options
  }

  /** A move adds this replica, and it has no vote yet. */
  get isArriving(): boolean {
    const { raft, placement } = this.#options
    const wanted = placement()
    if (wanted?.former === undefined || wanted.former.includes(raft.id)) return false
    const { voters, context } = raft.configuration
    return epochOf(context) < wanted.epoch || !voters.includes(raft.id)
  }

  /** On the new replica: resolves when it may request more. */
  async fetched(bytes: number, isWanted: () => boolean): Promise<void> {
    if (!this.isArriving) return
    this.fetchedBytes += bytes
    if (!this.hasInstalled) await this.#options.host.pace.fetched(bytes, isWanted)
  }

  /** On the leader: whether the append may leave now. */
  maySend({ to, previous, entries }: Extract<Message, { kind: 'appendRequest' }>): boolean {
    const count = this.#pacedEnd(to) - previous.index - 1
    if (count <= 0 || entries.length === 0) return true
    const bytes = entries.slice(0, count).reduce((sum, { payload }) => sum + payload.length, 0)
    return this.#options.host.pace.maySend(bytes)
  }

  /**
   * On the leader: calls `start` when the entries could be sent. Otherwise each heartbeat would read them again. A paced read is
   * cut to one append, because the pace would refuse the next.
   */
  whenDue(read: LogRead, start: (read: LogRead) => void): void {
    const { raft, host, time, limits, isStopped } = this.#options
    if (isStopped()) return
    const isPaced = read.to !== raft.id && read.first < this.#pacedEnd(read.to)
    if (!isPaced) start(read)
    else if (host.pace.isSendingAhead) time.startTimer(pollMs, () => this.whenDue(read, start))
    else start({ ...read, bytesMax: Math.min(read.bytesMax, limits.appendBytesMax) })
  }

  /** The entries before this index are paced for the peer. */
  #pacedEnd(to: NodeId): number {
    const { raft } = this.#options
    const { learners, context } = raft.configuration
    return learners.includes(to) && epochOf(context) > 0 ? (raft.configurations.at(-1)?.index ?? 0) : 0
  }
}
