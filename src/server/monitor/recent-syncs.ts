import type { Time, Timer } from '../../base/io/index.ts'
import { syncCountMin } from '../checkup/index.ts'

const periodMs = 30_000

/** A histogram of the log's sync times in the last one to two periods. A period goes on until it has enough writes to judge. */
export class RecentSyncs {
  readonly #time: Time
  readonly #counts: () => readonly number[]
  /** The counts at the start of the last period, and of this one. */
  #older: readonly number[] = []
  #newer: readonly number[] = []
  #timer: Timer

  /** `counts` returns a histogram of all writes since the start. */
  constructor(time: Time, counts: () => readonly number[]) {
    this.#time = time
    this.#counts = counts
    this.#timer = this.#startTimer()
  }

  read(): number[] {
    return this.#since(this.#older)
  }

  stop(): void {
    this.#timer.cancel()
  }

  #since(start: readonly number[]): number[] {
    return this.#counts().map((count, at) => count - (start[at] ?? 0))
  }

  #startTimer(): Timer {
    return this.#time.startTimer(periodMs, () => {
      if (this.#since(this.#newer).reduce((sum, count) => sum + count, 0) >= syncCountMin) {
        this.#older = this.#newer
        this.#newer = [...this.#counts()]
      }
      this.#timer = this.#startTimer()
    })
  }
}
