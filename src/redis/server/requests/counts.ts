import type { Steps } from '../../../base/util/index.ts'

/** Counters since the start of the server. `connections` and `heldBytes` are gauges. */
export interface RedisCounts {
  /** Open connections. */
  connections: number
  connectionsAccepted: number
  connectionsRefused: number
  /** Connections that the server closed because they held too much memory. */
  connectionsOverfull: number
  commands: number
  /** Error replies. */
  errors: number
  bytesReceived: number
  bytesSent: number
  /** Memory for incomplete, waiting and queued requests, unsent replies, watched keys and subscriptions. */
  heldBytes: number
}

export function createCounts(): RedisCounts {
  return {
    connections: 0,
    connectionsAccepted: 0,
    connectionsRefused: 0,
    connectionsOverfull: 0,
    commands: 0,
    errors: 0,
    bytesReceived: 0,
    bytesSent: 0,
    heldBytes: 0,
  }
}

/** The share of the time that may go into counting keys. */
const countShare = 1 / 100
/**
 * The longest time for which a count is cached.
 * A count can also take long because it waits for other work, or the process stalls.
 */
const cachedMsMax = 10_000

/** Counts the keys, and caches the result in proportion to the time that the count took. */
export class KeyCount {
  /** The result of the last `read`. */
  latest = 0
  readonly #count: () => Steps<number>
  readonly #monotonicMs: () => number
  #validUntilMs = Number.NEGATIVE_INFINITY

  constructor(count: () => Steps<number>, monotonicMs: () => number) {
    this.#count = count
    this.#monotonicMs = monotonicMs
  }

  *read(): Steps<number> {
    const startedMs = this.#monotonicMs()
    if (startedMs < this.#validUntilMs) return this.latest
    this.latest = yield* this.#count()
    const endedMs = this.#monotonicMs()
    this.#validUntilMs = endedMs + Math.min((endedMs - startedMs) / countShare, cachedMsMax)
    return this.latest
  }
}
