/** Callers wait in the order of their calls. Their own limits, such as that of connections, bound their number. */
export class Semaphore {
  readonly #waiting: (() => void)[] = []
  #freeCount: number

  constructor(count: number) {
    this.#freeCount = count
  }

  /** Returns false if the caller would have to wait. */
  tryAcquire(): boolean {
    if (this.#freeCount === 0) return false
    this.#freeCount--
    return true
  }

  acquire(): Promise<void> {
    return this.tryAcquire() ? Promise.resolve() : new Promise((resolve) => this.#waiting.push(resolve))
  }

  release(): void {
    const next = this.#waiting.shift()
    if (next === undefined) this.#freeCount++
    else next()
  }
}
