import { RingQueue } from '../util/index.ts'

/**
 * A counting semaphore that serves callers in order. Its queue has no limit: the callers' own limits, such as that of
 * connections, bound it.
 */
export class Semaphore {
  /** How many callers can hold the semaphore at a time. */
  readonly count: number
  readonly #waiting = new RingQueue<() => void>(Number.MAX_SAFE_INTEGER)
  #freeCount: number

  constructor(count: number) {
    this.count = count
    this.#freeCount = count
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  /** Holds the semaphore while `action` runs. If it is free, `action` begins within this call. */
  async run<T>(action: () => Promise<T>): Promise<T> {
    if (this.#freeCount > 0) this.#freeCount--
    else await this.acquire()
    try {
      return await action()
    } finally {
      this.release()
    }
  }

  /** Resolves when the caller holds the semaphore. The caller must then call `release`. */
  acquire(): Promise<void> {
    if (this.#freeCount === 0) return new Promise((resolve) => this.#waiting.push(resolve))
    this.#freeCount--
    return Promise.resolve()
  }

  release(): void {
    const next = this.#waiting.shift()
    if (next === undefined) this.#freeCount++
    else next()
  }
}
