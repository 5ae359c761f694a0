import type { Time } from '../../base/io/index.ts'

/** The time for the items of one turn. The last item may exceed it. */
const turnMs = 0.3

/** Spreads work on many connections over bulk turns, so that other connections are served in between. */
export class TurnQueue<Item> {
  readonly #time: Time
  readonly #countPerTurn: number
  readonly #process: (item: Item) => boolean
  readonly #items = new Set<Item>()
  #isScheduled = false

  /** Finishes at most `countPerTurn` items per turn. `process` returns false to queue the item again. */
  constructor(time: Time, countPerTurn: number, process: (item: Item) => boolean) {
    this.#time = time
    this.#countPerTurn = countPerTurn
    this.#process = process
  }

  add(item: Item): void {
    this.#items.add(item)
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled || this.#items.size === 0) return
    this.#isScheduled = true
    void this.#time.yieldBulkTurn().then(() => this.#run())
  }

  #run(): void {
    this.#isScheduled = false
    const endMs = this.#time.monotonicMs() + turnMs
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
