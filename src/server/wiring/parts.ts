export interface Stoppable {
  stop(): Promise<void> | void
}

/** The running parts of a node, in the order of their start. They stop in reverse order, at any point of the start. */
export class Parts {
  readonly #running: Stoppable[] = []

  add<Part extends Stoppable>(part: Part): Part {
    this.#running.push(part)
    return part
  }

  async stop(): Promise<void> {
    for (let part = this.#running.pop(); part !== undefined; part = this.#running.pop()) await part.stop()
  }
}
