import { Share } from './share.ts'
import type { Time } from './time.ts'

export type Protocol = 'etcd' | 'kafka' | 'redis'

/**
 * A slice lasts at least this fraction of the time that the scheduler waited for the turn. Otherwise a node would fall behind its
 * log when unscheduled work, such as the program that embeds it, takes most of the event loop.
 */
const partOfWait = 1 / 8
const sliceMsMax = 10

/**
 * Divides the turns of one event loop (docs/internals/design/limits.md#the-event-loop).
 *
 * 1. Timers, peer messages and lease renewals bypass the scheduler, so they wait for one turn at most.
 * 2. Each protocol has a `Share` for its requests and for applying its entries.
 * 3. One piece of bulk work follows.
 */
export class Scheduler implements Record<Protocol, Share> {
  readonly etcd: Share
  readonly kafka: Share
  readonly redis: Share
  readonly #time: Time
  readonly #shares: Share[] = []
  readonly #bulk: (() => void)[] = []
  #isTurnDue = false
  #waitingSinceMs = 0

  constructor(time: Time) {
    this.#time = time
    this.etcd = this.#addShare()
    this.kafka = this.#addShare()
    this.redis = this.#addShare()
  }

  /** How long a piece of bulk work should take: half of what an active protocol gets. */
  get bulkSliceMs(): number {
    return Math.max(this.etcd.sliceMs, this.kafka.sliceMs, this.redis.sliceMs) / 2
  }

  /** Implements `Time.yieldBulkTurn`. */
  bulkTurn(): Promise<void> {
    this.#requestTurn()
    return new Promise((resolve) => this.#bulk.push(resolve))
  }

  #addShare(): Share {
    const share: Share = new Share({
      time: this.#time,
      requestTurn: () => this.#requestTurn(),
      requested: (nowMs) => {
        for (const other of this.#shares) if (other !== share) other.contend(nowMs)
      },
    })
    this.#shares.push(share)
    return share
  }

  #requestTurn(): void {
    if (this.#isTurnDue) return
    this.#isTurnDue = true
    this.#waitingSinceMs = this.#time.monotonicMs()
    void this.#time.yieldTurn().then(() => this.#runTurn())
  }

  #runTurn(): void {
    const nowMs = this.#time.monotonicMs()
    const sliceMsMin = Math.min((nowMs - this.#waitingSinceMs) * partOfWait, sliceMsMax)
    for (const share of this.#shares) share.beginTurn(nowMs, sliceMsMin)
    this.#bulk.shift()?.()
    this.#isTurnDue = false
    if (this.#bulk.length > 0 || this.#shares.some((share) => share.needsTurn)) this.#requestTurn()
  }
}

const schedulers = new WeakMap<Time, Scheduler>()

/**
 * Returns the scheduler that belongs to `time`. All parts of a node use the same `Time`, also in the simulator, so they share one
 * scheduler.
 */
export function schedulerOf(time: Time): Scheduler {
  let scheduler = schedulers.get(time)
  if (scheduler === undefined) {
    scheduler = new Scheduler(time)
    schedulers.set(time, scheduler)
  }
  return scheduler
}
