import { QuorateError } from '../util/index.ts'
import { Semaphore } from './semaphore.ts'

/** Runs tasks one after the other, and bounds the work that waits. */
export class WorkQueue {
  readonly #workMax: number
  readonly #refusal: string
  #work = 0
  readonly #turn = new Semaphore(1)

  /** `refusal` is the text of the error for a full queue. */
  constructor(workMax: number, refusal: string) {
    this.#refusal = refusal
    this.#workMax = workMax
  }

  /** Runs `task` after those before it. Rejects with `overloaded` if `work` would take the queue over its limit. */
  async run<T>(task: () => Promise<T>, work = 1): Promise<T> {
    if (this.#work + work > this.#workMax) throw new QuorateError('overloaded', this.#refusal)
    this.#work += work
    await this.#turn.acquire()
    try {
      return await task()
    } finally {
      this.#work -= work
      this.#turn.release()
    }
  }
}
