import type { Time, Timer } from '../../base/io/index.ts'
import { isQuorateError, type LeaseId, QuorateError } from '../../base/util/index.ts'
import type { Lease } from '../api/index.ts'

/** A lease is renewed after this share of its time. So two renewals can fail before it is lost. */
const renewalShare = 1 / 3
/** Delay after a failed renewal. */
const retryMs = 250
/** Minimum timeout of a renewal. */
const lateAttemptMs = 1_000

export interface HeldLeaseOptions {
  readonly id: LeaseId
  readonly ttlSeconds: number
  readonly time: Time
  /** The time before the grant was requested. The lease lasts at least `ttlSeconds` from then on. */
  readonly requestedMs: number
  /** Error `lease-not-found`: the lease has ended. After any other error its state is unknown. */
  renew(timeoutMs: number): Promise<unknown>
  revoke: Lease['release']
  /**
   * Whether the lease can only expire in this process, whose lease clock stands still during a pause. It then gets one more
   * attempt after its time has passed. Default: false.
   */
  expiresOnlyHere?(): boolean
  /** Called once, when renewal stops. */
  ended(): void
}

/**
 * Renews a lease until it is released or lost. It is lost when the leader reports its end, or when its time has passed since the
 * start of the last successful renewal. The leader measures from a later moment, so the holder always stops first.
 */
export class HeldLease implements Lease {
  readonly id: LeaseId
  readonly ttlSeconds: number
  readonly #options: HeldLeaseOptions
  readonly #lost = new AbortController()
  #heldUntilMs: number
  #timer: Timer | undefined

  constructor(options: HeldLeaseOptions) {
    this.#options = options
    this.id = options.id
    this.ttlSeconds = options.ttlSeconds
    this.#heldUntilMs = options.requestedMs + 1000 * this.ttlSeconds
    this.#renewAfter(options.requestedMs)
  }

  get signal(): AbortSignal {
    return this.#lost.signal
  }

  async release(options?: Parameters<Lease['release']>[0]): Promise<void> {
    this.end(new QuorateError('cancelled', 'the lease was released by its holder'))
    await this.#options.revoke(options)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  /** Stops renewing and aborts `signal` with the reason. The lease itself ends when its time has passed. */
  end(reason: QuorateError): void {
    if (this.signal.aborted) return
    this.#timer?.cancel()
    this.#options.ended()
    this.#lost.abort(reason)
  }

  /** Schedules the next renewal, counted from when the last was sent: a pause of the program can delay its response. */
  #renewAfter(sentMs: number): void {
    const dueMs = sentMs + 1000 * this.ttlSeconds * renewalShare
    this.#renewIn(Math.max(0, dueMs - this.#options.time.monotonicMs()))
  }

  #renewIn(delayMs: number): void {
    this.#timer?.cancel()
    this.#timer = this.#options.time.startTimer(delayMs, () => void this.#renew())
  }

  async #renew(): Promise<void> {
    const { time, renew, expiresOnlyHere } = this.#options
    const startedMs = time.monotonicMs()
    const leftMs = this.#heldUntilMs - startedMs
    if (expiresOnlyHere?.() !== true) {
      // Another node may have ended the lease, so the holder must not wait for a response beyond its time.
      const expire = (): void =>
        this.end(lostError(this.id, new QuorateError('timeout', 'its time has passed')))
      if (leftMs <= 0) return expire()
      this.#timer = time.startTimer(leftMs, expire)
    }
    try {
      await renew(Math.max(leftMs, lateAttemptMs))
      this.#heldUntilMs = startedMs + 1000 * this.ttlSeconds
      if (!this.signal.aborted) this.#renewAfter(startedMs)
    } catch (error) {
      const isGone = isQuorateError(error, 'lease-not-found')
      if (isGone || time.monotonicMs() + retryMs >= this.#heldUntilMs) this.end(lostError(this.id, error))
      else if (!this.signal.aborted) this.#renewIn(retryMs)
    }
  }
}

function lostError(id: LeaseId, cause: unknown): QuorateError {
  const text = `lease ${id} has ended or could not be renewed in time; another program may own its keys now`
  return new QuorateError('lease-not-found', text, { cause })
}
