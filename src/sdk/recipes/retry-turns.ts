import { sleep, type Time } from '../../base/io/index.ts'

/** The longest turn. A function that hangs, or awaits another transaction on its keys, delays the next one only this long. */
const turnMsMax = 500

/**
 * Lets the transactions of one program that have lost a conflict retry one after the other, if they change the same key.
 * Retried together, all but one would lose again. The turns only save work: the conditions of a commit keep it serializable.
 */
export class RetryTurns {
  readonly #time: Time
  /** For each key, the end of the last turn. */
  readonly #lastEnds = new Map<string, Promise<void>>()

  constructor(time: Time) {
    this.#time = time
  }

  /** Resolves when the earlier turns for these keys have ended, or `done` has aborted. That signal also ends this turn. */
  async take(keys: readonly string[], done: AbortSignal): Promise<void> {
    const earlier = Promise.all(keys.map((key) => this.#lastEnds.get(key)))
    const end: Promise<void> = earlier.then(async () => {
      await sleep(this.#time, turnMsMax, done)
      for (const key of keys) if (this.#lastEnds.get(key) === end) this.#lastEnds.delete(key)
    })
    for (const key of keys) this.#lastEnds.set(key, end)
    await new Promise((resolve) => {
      if (done.aborted) resolve(undefined)
      done.addEventListener('abort', resolve, { once: true })
      void earlier.then(resolve)
    })
  }
}
