import type { Time } from '../../base/io/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import type { CrdtKeyspace } from '../../redis/commands/index.ts'
import type { CrdtMap } from '../../redis/crdt/index.ts'

/** The interval between sweeps of expired keys, and a shorter one while a backlog remains. */
const sweepMs = 1_000
const sweepSoonMs = 2
const sweptCountMax = 200
/** A sweep is followed by a pause of at least this many times its duration. */
const sweepRests = 10
/** The most tombstones that are garbage-collected in one turn. */
const collectedCountMax = 2_000

/** Frees the memory of expired keys and of tombstones, a little at a time. */
export class Sweeper {
  readonly #keyspace: CrdtKeyspace
  readonly #data: CrdtMap
  readonly #time: Time
  /** When the last sweep was, and how long the next one waits. */
  #sweptMs = 0
  #sweepMs = sweepMs
  #isCollecting = false

  constructor(keyspace: CrdtKeyspace, data: CrdtMap, time: Time) {
    this.#keyspace = keyspace
    this.#data = data
    this.#time = time
  }

  /** Whether the next sweep is due. The distance is absolute, so that a clock that was set back does not stop the sweeps. */
  get isDue(): boolean {
    return Math.abs(this.#keyspace.nowMs - this.#sweptMs) >= this.#sweepMs
  }

  /** Removes some keys that expired before `watermarkMs`. */
  sweep(watermarkMs: number): void {
    this.#sweptMs = this.#keyspace.nowMs
    const beganMs = this.#time.monotonicMs()
    const isAll = this.#keyspace.expireSome(watermarkMs, sweptCountMax)
    // The pause grows with the duration, because a sweep scans whole slots, and all keys can be in one.
    const restMs = sweepRests * (this.#time.monotonicMs() - beganMs)
    this.#sweepMs = Math.max(isAll ? sweepMs : sweepSoonMs, restMs)
  }

  /** As `CrdtMap.collectTombstonesBefore`. Many tombstones take several turns. */
  collectTombstonesBefore(watermark: Timestamp): void {
    if (!this.#data.collectTombstonesBefore(watermark, collectedCountMax) && !this.#isCollecting)
      void this.#collectRest()
  }

  async #collectRest(): Promise<void> {
    this.#isCollecting = true
    do await this.#time.yieldTurn()
    while (!this.#data.collectTombstonesBefore(this.#data.watermark, collectedCountMax))
    this.#isCollecting = false
  }
}
