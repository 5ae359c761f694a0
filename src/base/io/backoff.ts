/** Exponential backoff. Each caller has a policy of its own, and decides which errors it retries. */
import { sleep, type Time } from './time.ts'

export interface BackoffPolicy {
  /** The first delay. Each further one is twice as long, up to `maxMs`. */
  readonly firstMs: number
  readonly maxMs: number
  /** A random factor from this range is applied last, so that callers who have failed together do not retry together. */
  readonly jitter?: { readonly min: number; readonly max: number }
}

interface BackoffOptions {
  readonly time: Time
  /** Returns a number in [0, 1). A policy with jitter needs it. */
  readonly random?: () => number
  /** The time on the monotonic clock at which the caller gives up; see `isLate`. */
  readonly deadlineMs?: number
  /** Ends a wait early. */
  readonly signal?: AbortSignal
}

/** More doublings would overflow to infinity, and a first delay of 0 would then give NaN. */
const doublingsMax = 64

/** Returns the delay that follows `earlierCount` others. `random` is in [0, 1); without it, there is no jitter. */
export function backoffMs(policy: BackoffPolicy, earlierCount: number, random?: number): number {
  const { firstMs, maxMs, jitter } = policy
  const delayMs = Math.min(firstMs * 2 ** Math.min(earlierCount, doublingsMax), maxMs)
  if (jitter === undefined || random === undefined) return delayMs
  return delayMs * (jitter.min + random * (jitter.max - jitter.min))
}

/** The waits of one retry loop. */
export class Backoff {
  readonly #policy: BackoffPolicy
  readonly #options: BackoffOptions
  #waitCount = 0

  constructor(policy: BackoffPolicy, options: BackoffOptions) {
    this.#policy = policy
    this.#options = options
  }

  /** Whether the next wait may last until the deadline, so that the caller should give up instead. */
  get isLate(): boolean {
    const { time, deadlineMs = Number.POSITIVE_INFINITY } = this.#options
    return time.monotonicMs() + backoffMs(this.#policy, this.#waitCount, 1) >= deadlineMs
  }

  /** Resolves after the next delay, or as soon as the signal is aborted. */
  wait(): Promise<void> {
    const { time, random, signal } = this.#options
    const delayMs = backoffMs(this.#policy, this.#waitCount++, random?.())
    return signal === undefined ? sleep(time, delayMs) : sleep(time, delayMs, signal)
  }
}
