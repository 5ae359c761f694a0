import { sleep, type Time } from '../io/index.ts'
import { QuorateError } from '../util/index.ts'
import { delayMsMin, type Outages, outagesOf } from './outages.ts'
import { readPendingInput } from './pending-input.ts'

/**
 * - `start`: the write may be executed, proposed or forwarded in this turn.
 * - `wait`: ask again after the pending input was read.
 * - `left`: the client has given up.
 * - `unseen`: the client may have given up while this node was cut off.
 */
export type Verdict = 'start' | 'wait' | 'left' | 'unseen'

/** What the transport knows of a client. */
export interface Caller {
  /** It has closed its side of the connection, or cancelled the call. */
  hasLeft(): boolean
  /** Whether bytes were read but not yet parsed. They may cancel the call. Default: never. */
  hasUnparsedInput?(): boolean
  /** Set only if the connection carries calls that each have a guard, as with HTTP and gRPC. */
  readonly history?: CallHistory | undefined
}

/** The state that the guards of all calls on one connection share. */
export interface CallHistory {
  /** When the last call arrived. Before the first call, when the connection was accepted. */
  calledMs: number
  retransmittedByMs: number
}

/**
 * How long to wait for the rest of a client's input after a partition. TCP first retransmits one segment. The other segments and
 * the close follow its acknowledgement, which may be delayed.
 */
const retransmissionMs = 300

/**
 * The rule for a write that may have outlived its client. That client may have written something newer through another node,
 * which the old write would undo. A guard serves one connection, or one call.
 *
 * 1. A write that was not delayed starts, also if its client has left: programs write and close.
 * 2. A delayed write starts only if its client is still there after all pending input was read.
 * 3. It does not start if this node was cut off, or has stayed isolated, after it last heard the client, because the close may
 *    not have arrived.
 *
 * A write is delayed if it is retried, if it has waited for `delayMsMin`, or if an outage may have held it in the network. The
 * wait does not count if the client closed right after sending. A leader may still run a late write that can undo nothing; see
 * `lateSinceMs`.
 */
export class WriteGuard {
  readonly #time: Time
  readonly #outages: Outages
  readonly #caller: Caller
  #heardMs: number
  /** The earliest time at which the oldest unfinished request of the connection can have been sent. */
  #sentMs = Number.NEGATIVE_INFINITY
  /** Whether the client closed right after sending, so that its close does not mean that it gave up. */
  #isFinished = false
  /** When the client's requests last made progress. */
  #advancedMs: number
  /** Whether the input that arrived during the delay was read. Undefined while the write is not delayed. */
  #input: 'unread' | 'reading' | 'read' | undefined
  #reading: Promise<void> | undefined
  /** By this time, everything that the client sent during the last partition has arrived. */
  #retransmittedByMs = Number.NEGATIVE_INFINITY
  /** Whether the next drop counts in the metric. */
  #isCounted = true

  private constructor(time: Time, caller: Caller) {
    this.#time = time
    this.#outages = outagesOf(time)
    this.#caller = caller
    this.#heardMs = time.monotonicMs()
    this.#advancedMs = this.#heardMs
  }

  /** Returns the guard for a connection that has just been accepted. */
  static ofConnection(time: Time, hasLeft: () => boolean): WriteGuard {
    const guard = new WriteGuard(time, { hasLeft })
    // A new connection is not part of the backlog of a freeze, although that backlog may still be being read.
    guard.#heardMs = Math.max(guard.#heardMs, guard.#outages.cutOffAtMs)
    return guard
  }

  /** Returns the guard for a call that was read `ageMs` ago. */
  static ofCall(time: Time, caller: Caller, ageMs = 0): WriteGuard {
    const guard = new WriteGuard(time, caller)
    const [outages, nowMs] = [guard.#outages, guard.#heardMs]
    const arrivedMs = nowMs - ageMs
    guard.#heardMs = arrivedMs
    guard.#advancedMs = arrivedMs
    if (outages.hasJustStalled(nowMs) || outages.mayBeRetransmitted(Number.NEGATIVE_INFINITY, nowMs))
      guard.delay()
    const { history } = caller
    if (history === undefined) return guard
    if (outages.mayBeRetransmitted(history.calledMs, nowMs))
      history.retransmittedByMs = arrivedMs + retransmissionMs
    history.calledMs = Math.max(history.calledMs, arrivedMs)
    guard.#retransmittedByMs = history.retransmittedByMs
    return guard
  }

  /** Returns the guard for a call from this process. No partition can hide that such a caller has left. */
  static ofLocalCall(time: Time, hasLeft: () => boolean): WriteGuard {
    const guard = new WriteGuard(time, { hasLeft })
    guard.#heardMs = Number.POSITIVE_INFINITY
    guard.#isCounted = false
    return guard
  }

  /**
   * Returns the guard for a write that another node has forwarded. Only that node sees the client, so a delayed write is refused,
   * and that node decides about a retry.
   */
  static ofForwarded(time: Time): WriteGuard {
    return WriteGuard.ofLocalCall(time, () => true)
  }

  /** Records that bytes of the client were read. `isIdle`: none of its earlier requests waits to be started or retried. */
  heard(nowMs: number, isIdle: boolean): void {
    if (isIdle) {
      this.#input = undefined
      this.#advancedMs = nowMs
      this.#sentMs = this.#outages.unreadSinceMs(nowMs)
    }
    const outages = this.#outages
    if (outages.mayBeRetransmitted(this.#heardMs, nowMs)) {
      this.#retransmittedByMs = nowMs + retransmissionMs
      this.#sentMs = Number.NEGATIVE_INFINITY
      this.delay()
      // Retransmitted bytes do not show that the client still waits for its earlier requests.
      if (!isIdle && !outages.isCutOff) return
    }
    if (nowMs < this.#retransmittedByMs || outages.hasJustStalled(nowMs)) this.#input ??= 'unread'
    this.#heardMs = Math.max(this.#heardMs, nowMs)
  }

  /** Records that the end of the client's input was read. */
  ended(nowMs: number): void {
    this.#isFinished = this.#input === undefined && nowMs - this.#sentMs < delayMsMin
  }

  /** Marks the write as delayed, for example because an attempt had no effect and it will be tried again. */
  delay(): void {
    this.#input = 'unread'
    this.#isFinished = false
  }

  /**
   * Records that the client's next requests get their turn, and marks them as delayed if they have waited too long. `isDelayed`,
   * and so `check`, call it themselves.
   */
  advance(nowMs: number): void {
    if (nowMs - this.#advancedMs >= delayMsMin) {
      this.#input = 'unread'
      if (this.#outages.hasJustStalled(nowMs)) this.#isFinished = false
    }
    this.#advancedMs = nowMs
  }

  /** Whether the write counts as delayed. Always false on a single node, whose clients have nowhere else to write. */
  isDelayed(nowMs: number): boolean {
    this.advance(nowMs)
    return this.#input !== undefined && !this.#outages.isAlone
  }

  /**
   * Returns when a late write was sent, or undefined if the write is not late. It is late if `check` would say `left`, but no
   * partition has held it up before it was read. Such a write can undo only the writes that have run after that time.
   */
  lateSinceMs(nowMs: number): number | undefined {
    if (!this.#caller.hasLeft() || this.#sentMs === Number.NEGATIVE_INFINITY) return undefined
    return this.isDelayed(nowMs) && !this.#isFinished ? this.#sentMs : undefined
  }

  check(nowMs: number): Verdict {
    if (!this.isDelayed(nowMs)) return 'start'
    if (this.#caller.hasLeft()) return this.#isFinished ? 'start' : this.#drop('left')
    if (this.#outages.mayHaveMissedClose(this.#heardMs, nowMs)) return this.#drop('unseen')
    if (this.#input === 'unread') this.#read()
    if (this.#input === 'reading') return 'wait'
    this.#input = undefined
    return 'start'
  }

  /**
   * Whether a partition may hide that the client has closed. For a request that waits on purpose, such as a blocking pop, whose
   * age says nothing.
   */
  mayHaveLeftUnseen(nowMs: number): boolean {
    return this.#outages.mayHideClose(this.#heardMs, nowMs)
  }

  /** Resolves when a `check` that has returned `wait` is worth repeating. */
  async inputRead(): Promise<void> {
    await this.#reading
  }

  /** Resolves when the write may start. Rejects with `abandonedError` if it must be dropped. */
  async admit(): Promise<void> {
    for (;;) {
      const verdict = this.check(this.#time.monotonicMs())
      if (verdict === 'start') return
      if (verdict !== 'wait') throw abandonedError(verdict)
      await this.#reading
    }
  }

  #drop(verdict: Verdict): Verdict {
    if (this.#isCounted) this.#outages.abandonedCount++
    this.#isCounted = false
    return verdict
  }

  #read(): void {
    this.#input = 'reading'
    const reading = this.#readInput().then(() => {
      if (this.#reading !== reading || this.#input !== 'reading') return
      this.#input = 'read'
      // Reading counts as progress. Otherwise a node with long turns would find the write delayed again, and never start it.
      this.#advancedMs = this.#time.monotonicMs()
    })
    this.#reading = reading
  }

  /**
   * Reads all input that may show that the client has left. The backlog of a stall is parsed in slices, and the end of the
   * connection is read only after them.
   */
  async #readInput(): Promise<void> {
    const leftMs = this.#retransmittedByMs - this.#time.monotonicMs()
    if (leftMs > 0) await sleep(this.#time, leftMs)
    const isBehind = (): boolean =>
      this.#caller.hasUnparsedInput?.() === true && this.#outages.hasJustStalled(this.#time.monotonicMs())
    const untilMs = this.#time.monotonicMs() + delayMsMin
    do await this.#time.yieldTurn()
    while (isBehind() && this.#time.monotonicMs() < untilMs)
    await readPendingInput(this.#time)
    await this.#outages.stallJudged
  }
}

/** Returns the error for a dropped write. Its code tells the client that nothing was done, and that a retry may succeed. */
export function abandonedError(verdict: 'left' | 'unseen'): QuorateError {
  const cause = verdict === 'left' ? 'its client has given up' : 'this node was cut off meanwhile'
  return new QuorateError('leader-wait-timeout', `the write was delayed, and ${cause}: nothing was done`)
}
