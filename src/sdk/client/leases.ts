import type { Time } from '../../base/io/index.ts'
import { type LeaseId, QuorateError } from '../../base/util/index.ts'
import type { CallOptions, Lease } from '../api/index.ts'
import { HeldLease } from '../embedded/index.ts'

/** A renewal may take this share of the remaining TTL. Then it is retried, at another member if this one was silent. */
const attemptShare = 1 / 3
const attemptMsMin = 500

export interface ClientLeaseOptions {
  readonly id: LeaseId
  readonly ttlSeconds: number
  readonly time: Time
  /** The time before the grant was requested. */
  readonly requestedMs: number
  renew(timeoutMs: number): Promise<unknown>
  revoke(options?: CallOptions): Promise<void>
  /** Called once, when renewal stops. */
  ended(): void
}

/**
 * A lease that is renewed until it is released or lost. It is lost when its TTL has passed since the last renewal was sent. That
 * is also checked whenever the program reads `signal`: after a pause of the program, no timer may have run yet.
 */
export class ClientLease implements Lease {
  readonly id: LeaseId
  readonly ttlSeconds: number
  readonly #time: Time
  readonly #held: HeldLease
  #heldUntilMs: number

  constructor(options: ClientLeaseOptions) {
    const { id, ttlSeconds, time, requestedMs, renew, revoke, ended } = options
    this.id = id
    this.ttlSeconds = ttlSeconds
    this.#time = time
    this.#heldUntilMs = requestedMs + 1000 * ttlSeconds
    this.#held = new HeldLease({
      id,
      ttlSeconds,
      time,
      requestedMs,
      revoke,
      ended,
      renew: async () => {
        const sentMs = time.monotonicMs()
        const leftMs = this.#heldUntilMs - sentMs
        if (leftMs <= 0) throw expired(id)
        await renew(Math.max(leftMs * attemptShare, Math.min(attemptMsMin, leftMs)))
        this.#heldUntilMs = sentMs + 1000 * ttlSeconds
      },
    })
  }

  get signal(): AbortSignal {
    if (this.#time.monotonicMs() >= this.#heldUntilMs) this.end(expired(this.id))
    return this.#held.signal
  }

  release(options?: CallOptions): Promise<void> {
    return this.#held.release(options)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  /** Stops renewing and aborts `signal` with the reason. */
  end(reason: QuorateError): void {
    this.#held.end(reason)
  }
}

function expired(id: LeaseId): QuorateError {
  const text = `the time of lease ${id} has passed without a renewal; another program may own its keys now`
  return new QuorateError('lease-not-found', text)
}
