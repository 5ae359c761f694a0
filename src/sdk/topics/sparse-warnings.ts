import type { Time, Timer } from '../../base/io/index.ts'

const quietMs = 10_000

/** Passes a warning on at once, and those of the next seconds as one: a topic can have a million records of the wrong format. */
export class SparseWarnings {
  readonly #time: Time
  readonly #warn: (text: string) => void
  #quiet: Timer | undefined
  #heldCount = 0
  #last = ''

  constructor(time: Time, warn: (text: string) => void) {
    this.#time = time
    this.#warn = warn
  }

  add(text: string): void {
    this.#heldCount++
    this.#last = text
    if (this.#quiet === undefined) this.#passOn()
  }

  /** Passes on what is held. */
  end(): void {
    this.#passOn()
    this.#quiet?.cancel()
  }

  #passOn(): void {
    this.#quiet?.cancel()
    this.#quiet = undefined
    const more = this.#heldCount - 1
    if (more < 0) return
    this.#heldCount = 0
    this.#quiet = this.#time.startTimer(quietMs, () => this.#passOn())
    this.#warn(more === 0 ? this.#last : `${this.#last} (and ${more} more like it)`)
  }
}
