import type { Maybe, Time } from '../../../base/io/index.ts'
import { type ErrorCode, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { type CallOptions, stoppedError, unknownOutcome } from '../contract/index.ts'

export interface Reader {
  readonly deadlineMs: number
  /** If set, the read fails with `leader-changed` as soon as this node does not lead that term, and asks no other leader. */
  readonly leaderTerm: number | undefined
  resolve(): void
  reject(error: QuorateError): void
}

interface Round {
  readonly readers: readonly Reader[]
  readonly startedMs: number
}

/**
 * Linearizable reads that wait. A read first waits for a quorum round that confirms the leader, and then until the index of that
 * round is applied here. All reads of one turn share a round.
 *
 * A round must begin after the read that it serves. So a round without a response is retried under a new number, and a late
 * response to the old number is ignored.
 */
export class ReaderQueue {
  readonly bound: number
  readonly #maybe: Maybe | undefined
  /** Reads that wait for the next round. */
  #waiting: Reader[] = []
  /** Reads whose round failed. They join the next round as soon as a leader is known, at the latest with the next tick. */
  #retry: Reader[] = []
  /** Pending rounds, by number. */
  readonly #rounds = new Map<number, Round>()
  /** Reads whose round has confirmed the leader. They wait until `index` is applied. */
  #confirmed: { index: number; readers: readonly Reader[] }[] = []
  /** Pending reads. While it is 0, a turn of the group does nothing here. */
  size = 0
  #lastRequest = 0

  constructor(bound: number, maybe?: Maybe) {
    this.bound = bound
    this.#maybe = maybe
  }

  /** Returns false if the queue is full. */
  add(reader: Reader): boolean {
    if (this.size >= this.bound || this.#maybe?.('reads-full')) return false
    this.size++
    this.#waiting.push(reader)
    return true
  }

  /**
   * Starts a round for all waiting reads and returns its number. Undefined if no read waits. `leaderTerm` is the term that this
   * node leads now. Reads for another term are refused here, because the round of a deposed leader would succeed too: its
   * successor answers it.
   */
  startRound(nowMs: number, leaderTerm?: number): number | undefined {
    if (this.#waiting.length === 0) return undefined
    const readers: Reader[] = []
    for (const reader of this.#waiting.splice(0)) {
      if (reader.leaderTerm === undefined || reader.leaderTerm === leaderTerm) readers.push(reader)
      else this.#refuseDeposed(reader)
    }
    if (readers.length === 0) return undefined
    this.#lastRequest++
    this.#rounds.set(this.#lastRequest, { readers, startedMs: nowMs })
    return this.#lastRequest
  }

  confirmed(request: number, index: number): void {
    const round = this.#rounds.get(request)
    if (round === undefined) return
    this.#rounds.delete(request)
    this.#confirmed.push({ index, readers: round.readers })
  }

  /**
   * Ends a round that will get no response. Its reads wait for `askAgain`, except that those with a `leaderTerm` are rejected.
   */
  failed(request: number): void {
    const round = this.#rounds.get(request)
    if (round === undefined) return
    this.#rounds.delete(request)
    for (const reader of round.readers) {
      if (reader.leaderTerm === undefined) this.#retry.push(reader)
      else this.#refuseDeposed(reader)
    }
  }

  /** Reads whose round failed join the next one. */
  askAgain(): void {
    this.#waiting.push(...this.#retry)
    this.#retry = []
  }

  applied(index: number): void {
    if (this.#confirmed.length === 0) return
    this.#confirmed = this.#confirmed.filter((batch) => {
      if (batch.index > index) return true
      for (const reader of batch.readers) this.#finish(reader)
      return false
    })
  }

  /** Rejects reads past their deadline with `timeout`. Retries rounds that failed or have no response after `retryMs`. */
  tick(nowMs: number, retryMs: number, lateText: string): void {
    for (const [request, round] of this.#rounds) {
      if (nowMs - round.startedMs > retryMs || this.#maybe?.('read-round-lost')) this.failed(request)
    }
    this.askAgain()
    // All reads share one error, because thousands of errors with their stacks would block the event loop.
    let error: QuorateError | undefined
    const inTime = (reader: Reader): boolean => {
      if (reader.deadlineMs > nowMs) return true
      error ??= new QuorateError('timeout', lateText)
      this.#refuse(reader, error)
      return false
    }
    this.#waiting = this.#waiting.filter(inTime)
    this.#confirmed = this.#confirmed
      .map((batch) => ({ index: batch.index, readers: batch.readers.filter(inTime) }))
      .filter((batch) => batch.readers.length > 0)
  }

  rejectAll(code: ErrorCode, text: string): void {
    const all = [
      ...this.#waiting,
      ...this.#retry,
      ...[...this.#rounds.values()].flatMap((round) => round.readers),
      ...this.#confirmed.flatMap((batch) => batch.readers),
    ]
    this.#waiting = []
    this.#retry = []
    this.#rounds.clear()
    this.#confirmed = []
    const error = new QuorateError(code, text)
    for (const reader of all) this.#refuse(reader, error)
  }

  #finish(reader: Reader): void {
    this.size--
    reader.resolve()
  }

  #refuseDeposed(reader: Reader): void {
    this.#refuse(reader, new QuorateError('leader-changed', 'this node lost its leadership'))
  }

  #refuse(reader: Reader, error: QuorateError): void {
    this.size--
    reader.reject(error)
  }
}

/**
 * Calls that wait for a condition on the applied state of this replica. The conditions are tested after each slice of applied
 * entries and with each tick. Each call has a deadline.
 */
export class AppliedWaiters {
  readonly bound: number
  readonly #time: Time
  /** While it is empty, a turn of the group does nothing here. */
  readonly waiters: Set<Waiter> = new Set()
  #isStopped = false

  constructor(bound: number, time: Time) {
    this.bound = bound
    this.#time = time
  }

  /** Resolves when `isReached` returns true. Errors: `revision-wait-timeout`, `overloaded`, `stopped`. */
  wait(isReached: () => boolean, options: CallOptions): Promise<void> {
    if (isReached()) return Promise.resolve()
    if (this.#isStopped) return Promise.reject(stoppedError())
    if (this.waiters.size >= this.bound) {
      return Promise.reject(
        new QuorateError('overloaded', `${this.waiters.size} calls wait for a revision already`),
      )
    }
    const deadlineMs = this.#time.monotonicMs() + options.timeoutMs
    return new Promise((resolve, reject) => {
      this.waiters.add({ isReached, resolve, reject, deadlineMs })
    })
  }

  /**
   * Like `wait`, for the end of an operation that was already started. It may still end after the deadline: `outcome-unknown`.
   */
  async waitForEnd(isReached: () => boolean, options: CallOptions): Promise<void> {
    await this.wait(isReached, options).catch((error: unknown) => {
      throw isQuorateError(error) ? unknownOutcome(error) : error
    })
  }

  wake(): void {
    for (const waiter of this.waiters) {
      if (!waiter.isReached()) continue
      this.waiters.delete(waiter)
      waiter.resolve()
    }
  }

  tick(nowMs: number): void {
    this.wake()
    for (const waiter of this.waiters) {
      if (waiter.deadlineMs > nowMs) continue
      this.waiters.delete(waiter)
      waiter.reject(
        new QuorateError('revision-wait-timeout', 'the expected state was not applied here in time'),
      )
    }
  }

  /** Rejects all waiting calls. Later calls are rejected with `stopped`. */
  stop(code: ErrorCode, text: string): void {
    this.#isStopped = true
    for (const waiter of this.waiters) waiter.reject(new QuorateError(code, text))
    this.waiters.clear()
  }
}

interface Waiter {
  isReached(): boolean
  resolve(): void
  reject(error: QuorateError): void
  readonly deadlineMs: number
}
