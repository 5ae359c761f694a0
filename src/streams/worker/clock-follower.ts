import type { ClockFollower, TestClock } from '../../base/io/index.ts'
import type { Plan } from '../plan/index.ts'
import type { Processing } from './processing.ts'

/**
 * Lets a test clock wait for a program. Each call of `look` commits all that the tasks can do, which carries the time and the
 * records one stage further. A watermark that follows the clock never rests, so the program counts as done after one look for
 * each stage.
 */
export class ProgramFollower implements ClockFollower {
  begunCount = 0
  readonly #plan: Plan
  readonly #clock: TestClock
  readonly #processing: () => Processing | undefined
  /** The offset of the clock and the ends of the sources when `#lookCount` last began to count. */
  #since = ''
  #lookCount = 0

  constructor(plan: Plan, clock: TestClock, processing: () => Processing | undefined) {
    this.#plan = plan
    this.#clock = clock
    this.#processing = processing
  }

  async look(): ReturnType<ClockFollower['look']> {
    const sourceEnds = await this.#processing()?.catchUp()
    if (sourceEnds === undefined)
      return { busy: `the program ${this.#plan.name} has not processed its input` }
    const now = `${this.#clock.offsetMs} ${sourceEnds}`
    this.#lookCount = now === this.#since ? this.#lookCount + 1 : 1
    this.#since = now
    if (this.#lookCount <= this.#plan.stages.length) this.begunCount++
    return { nextMs: Number.POSITIVE_INFINITY }
  }
}
