import { QuorateError } from '../../base/util/index.ts'

const heldMax = 100_000

/** Keeps the records of a topic in order while some of them wait for the id of their schema. */
export class HeldRecords {
  /** For each topic, a promise that resolves when its last held record has been added to the publisher. */
  readonly #tails = new Map<string, Promise<unknown>>()
  #count = 0

  /** Returns what a new record of the topic has to wait for, or undefined if nothing is held. The promise never rejects. */
  tailOf(topic: string): Promise<unknown> | undefined {
    return this.#count === 0 ? undefined : this.#tails.get(topic)
  }

  /** Calls `add` with the result of `needed`, after all earlier ones of the topic. Error `overloaded`. */
  hold<Needed, Result>(
    topic: string,
    needed: Needed | Promise<Needed>,
    add: (needed: Needed) => Promise<Result>,
  ): Promise<Result> {
    if (this.#count >= heldMax)
      throw new QuorateError(
        'overloaded',
        `${heldMax} records wait for the schema registry; await some of them`,
      )
    const before = this.#tails.get(topic)
    const added = (async () => {
      await before
      return { outcome: add(await needed) }
    })()
    const leave = (): void => {
      this.#count--
      if (this.#tails.get(topic) === tail) this.#tails.delete(topic)
    }
    const tail: Promise<void> = added.then(leave, leave)
    this.#count++
    this.#tails.set(topic, tail)
    return added.then(({ outcome }) => outcome)
  }
}
