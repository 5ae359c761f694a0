/**
 * One run of a node, from its start to its end. Everything that reaches the node from outside passes `deliver`: timers, messages
 * of other nodes, and what clients send. So a paused node gets it later, in the same order, like a process that was stopped.
 */
export class Life {
  readonly #waiting: (() => void)[] = []
  readonly #onEnd = new Set<() => void>()
  #isPaused = false
  #isOver = false
  /** The timer that ends a pause of limited length. */
  #timer: NodeJS.Timeout | undefined

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** True once the node is dead for everybody else. Its remaining code may still run to its end. */
  get isOver(): boolean {
    return this.#isOver
  }

  deliver(callback: () => void): void {
    if (this.#isPaused) this.#waiting.push(callback)
    else callback()
  }

  /** Pauses until `resume`, or for `ms` milliseconds. A later call replaces the limit. */
  pause(ms?: number): void {
    if (this.#isOver) return
    this.#isPaused = true
    clearTimeout(this.#timer)
    if (ms !== undefined) this.#timer = setTimeout(() => this.resume(), ms).unref()
  }

  resume(): void {
    clearTimeout(this.#timer)
    this.#isPaused = false
    while (!this.#isPaused && this.#waiting.length > 0)
      for (const callback of this.#waiting.splice(0)) callback()
  }

  /** Cuts the node off. `onEnd` listeners close its connections. */
  end(): void {
    if (this.#isOver) return
    this.#isOver = true
    for (const close of [...this.#onEnd]) close()
    this.#onEnd.clear()
    this.resume()
  }

  /** Returns a function that removes the listener. */
  onEnd(listener: () => void): () => void {
    this.#onEnd.add(listener)
    return () => this.#onEnd.delete(listener)
  }
}
