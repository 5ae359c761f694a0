import { sleep, type Time } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'

/** The time slice of all speculative runs together. After it, the rest of the node gets a turn of the event loop. */
const sliceMs = 2
/** Longer work is followed by a pause of half its time, because a request of another client needs many turns. */
const overrunMs = 25
const restMsMax = 400

/** Shares the event loop between speculative runs and the rest of the node. Each request of a run can be a long script. */
export class SpeculationTurns {
  readonly #time: Time
  #spentMs = 0
  #pause: Promise<void> | undefined

  constructor(time: Time) {
    this.#time = time
  }

  async run<Result>(steps: Steps<Result>): Promise<Result> {
    for (;;) {
      while (this.#spentMs >= sliceMs) {
        this.#pause ??= this.#yield()
        await this.#pause
      }
      const beganMs = this.#time.monotonicMs()
      const step = steps.next()
      this.#spentMs += this.#time.monotonicMs() - beganMs
      if (step.done === true) return step.value
    }
  }

  async #yield(): Promise<void> {
    if (this.#spentMs > overrunMs) await sleep(this.#time, Math.min(this.#spentMs / 2, restMsMax))
    else await this.#time.yieldTurn()
    this.#spentMs = 0
    this.#pause = undefined
  }
}
