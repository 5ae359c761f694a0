export interface Stoppable {
  stop(): Promise<void> | void
}

/** The running parts of a node, in the order of their start. They stop in reverse order, at any point of the start. */
export class Parts {
  readonly #running: Stoppable[] = []
  readonly #front = new Set<Stoppable>()

  add<Part extends Stoppable>(part: Part): Part {
    this.#running.push(part)
    return part
  }

  /** Adds a part through which clients write. `stopFront` stops these parts while the node goes on. */
  addFront<Part extends Stoppable>(part: Part): Part {
    this.#front.add(part)
    return this.add(part)
  }

  async stopFront(): Promise<void> {
    for (;;) {
      const at = this.#running.findLastIndex((part) => this.#front.has(part))
      if (at === -1) return
      await this.#running.splice(at, 1)[0]?.stop()
    }
  }

  async stop(): Promise<void> {
    for (let part = this.#running.pop(); part !== undefined; part = this.#running.pop()) await part.stop()
  }
}
