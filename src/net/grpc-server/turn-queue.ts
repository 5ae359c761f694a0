import type { Time } from '../../base/io/index.ts'

/** When a queue gets its turns, and for how long. The last item of a turn may exceed that time. */
export interface Pace {
  nextTurn(time: Time): Promise<void>
  turnMs(waitedMs: number): number
}

/** Large reads and snapshots use the same turns, one kind of work at a time. */
const bulkPace: Pace = { nextTurn: (time) => time.yieldBulkTurn(), turnMs: () => 0.3 }

/** Spreads work on many connections over event-loop turns, so that other connections are served in between. */
export class TurnQueue<Item> {
  readonly #time: Time
  readonly #countPerTurn: number
  readonly #process: (item: Item) => boolean
  readonly #pace: Pace
  readonly #items = new Set<Item>()
  #isScheduled = false

  /** Finishes at most `countPerTurn` items per turn. `process` returns false to queue the item again. */
  constructor(time: Time, countPerTurn: number, process: (item: Item) => boolean, pace: Pace = bulkPace) {
    this.#time = time
    this.#countPerTurn = countPerTurn
    this.#process = process
    this.#pace = pace
  }

  add(item: Item): void {
    this.#items.add(item)
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled || this.#items.size === 0) return
    this.#isScheduled = true
    const sinceMs = this.#time.monotonicMs()
    void this.#pace.nextTurn(this.#time).then(() => this.#run(sinceMs))
  }

  #run(sinceMs: number): void {
    this.#isScheduled = false
    const nowMs = this.#time.monotonicMs()
    const endMs = nowMs + this.#pace.turnMs(nowMs - sinceMs)
    let left = this.#countPerTurn
    // An unfinished item moves to the end. The loop reaches it again if there is time left.
    for (const item of this.#items) {
      this.#items.delete(item)
      if (this.#process(item)) left--
      else this.#items.add(item)
      if (left === 0 || this.#time.monotonicMs() >= endMs) break
    }
    this.#schedule()
  }
}
