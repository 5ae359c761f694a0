import { sleep, type Time } from '../../../base/io/index.ts'

/** How long batches wait for an earlier one of their producer. Clients retry a batch sooner than this after a retriable error. */
const earlierBatchMs = 1_000

/** The batches of one producer for one partition. */
interface Line {
  /** The batches that wait. Undefined when the wait is over. */
  waiting: { readonly sequence: number; start(isFirst: boolean): void }[] | undefined
  /** The number of batches that have no result yet. */
  openCount: number
}

/**
 * The batches of one connection that a recreated topic has refused, because it does not know their producer.
 *
 * Such a producer may be new, with its batch 0 still on its way. Or it continues with the numbers of the deleted topic, and an
 * error would end it. So its batches wait a moment, and are then appended again in their order. The first may have any number.
 */
export class EarlyBatches {
  readonly #lines = new Map<string, Line>()

  /** Whether batches of this line are being retried. A later batch that skips numbers may then only have overtaken them. */
  has(name: string): boolean {
    return this.#lines.has(name)
  }

  /**
   * Calls `append` when the wait of the line is over, and returns its result. `append` must give the batch its place in the log
   * before it returns.
   */
  async retry<Result>(
    time: Time,
    batch: { readonly line: string; readonly sequence: number },
    append: (isFirst: boolean) => Promise<Result>,
  ): Promise<Result> {
    const line = this.#lines.get(batch.line) ?? this.#open(time, batch.line)
    const { promise, resolve } = Promise.withResolvers<Result>()
    const start = (isFirst: boolean): void => resolve(append(isFirst))
    line.openCount++
    if (line.waiting === undefined) start(false)
    else line.waiting.push({ sequence: batch.sequence, start })
    try {
      return await promise
    } finally {
      if (--line.openCount === 0) this.#lines.delete(batch.line)
    }
  }

  #open(time: Time, name: string): Line {
    const line: Line = { waiting: [], openCount: 0 }
    this.#lines.set(name, line)
    void sleep(time, earlierBatchMs).then(() => {
      const ordered = line.waiting?.sort((one, other) => one.sequence - other.sequence) ?? []
      line.waiting = undefined
      for (const [at, { start }] of ordered.entries()) start(at === 0)
    })
    return line
  }
}
