import { QuorateError } from '../util/index.ts'

/** Runs tasks one after the other, and bounds the work that waits. */
export class WorkQueue {
  readonly #workMax: number
  readonly #refusal: string
  #work = 0
  /** Resolves when the tasks before the next one are done. */
  #last: Promise<unknown> = Promise.resolve()

  /** `refusal` is the text of the error for a full queue. */
  constructor(workMax: number, refusal: string) {
    this.#refusal = refusal
    this.#workMax = workMax
  }

  /** Error `overloaded`, besides those of the task. */
  async run<T>(task: () => Promise<T>, work = 1): Promise<T> {
    if (this.#work + work > this.#workMax) throw new QuorateError('overloaded', this.#refusal)
    this.#work += work
    const done = this.#last.then(task)
    this.#last = done.catch(() => undefined)
    try {
      return await done
    } finally {
      this.#work -= work
    }
  }
}
