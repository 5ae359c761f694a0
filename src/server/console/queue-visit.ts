import { QuorateError } from '../../base/util/index.ts'
import { type KafkaClient, Publisher, type ReadOptions } from '../../kafka/client/index.ts'
import { DeadLetters, type DeadRange, Queue, queueNames, type Removal } from '../../kafka/jobs/index.ts'
import type { RemovalStep } from './queue-data.ts'
import type { VisitorKeys } from './visitor-keys.ts'

/** Each may need a transaction for its key. */
const stepLettersMax = 200
/** The page gives up after ten seconds. */
const changeMsMax = 8_000

/** The job queues for one request of the console, and the changes that it can make. */
export class QueueVisit {
  readonly client: KafkaClient
  readonly keys: VisitorKeys
  readonly #decompress: ReadOptions['decompress']
  readonly #publisher: Publisher

  constructor(client: KafkaClient, keys: VisitorKeys, decompress: ReadOptions['decompress']) {
    this.client = client
    this.keys = keys
    this.#decompress = decompress
    this.#publisher = new Publisher({ time: client.time, client: () => client })
  }

  queue(name: string): Queue {
    const link = {
      time: this.client.time,
      compression: { decompress: this.#decompress },
      borrowsRecords: true,
      publish: this.#publisher.add.bind(this.#publisher),
    }
    return new Queue(link, name, this.keys)
  }

  /** Undefined unless it exists, and the visitor may see it. */
  async find(name: string): Promise<Queue | undefined> {
    return (await queueNames(this.client)).includes(name) ? this.queue(name) : undefined
  }

  setPaused(name: string, isPaused: boolean): Promise<void> {
    return this.#change(name, (queue) => queue.changeSettings({ isPaused }))
  }

  /**
   * One step towards removing the letters of `wanted`. Those before it move to the end of the topic, and those after it are not
   * touched. Offsets are never used again, so a repeated request removes no other letter.
   */
  removeLetters(name: string, wanted: DeadRange, removal: Removal): Promise<RemovalStep> {
    return this.#change(name, async (queue) => {
      const letters = new DeadLetters(queue, this.client)
      const stored = (await letters.ranges()).find(({ partition }) => partition === wanted.partition)
      const end = Math.min(wanted.end, stored?.end ?? 0)
      if (stored === undefined || Math.max(stored.start, wanted.start) >= end)
        return { removedCount: 0, isDone: true }
      const page = await letters.page({ ...stored, end }, stepLettersMax)
      const selected = new Set(page.jobs.filter(({ record }) => record.offset >= wanted.start))
      await letters.remove(page, selected, removal)
      return { removedCount: selected.size, isDone: page.end === end }
    })
  }

  /** A visit makes one change. Errors: `topic-not-found`, `outcome-unknown`, and those of `work`. */
  async #change<Result>(name: string, work: (queue: Queue) => Promise<Result>): Promise<Result> {
    const late = Promise.withResolvers<never>()
    const unknown = new QuorateError(
      'outcome-unknown',
      'The cluster did not answer in time. A part of the change may have happened.',
    )
    const timer = this.client.time.startTimer(changeMsMax, () => late.reject(unknown))
    try {
      const queue = await Promise.race([this.find(name), late.promise])
      if (queue === undefined) throw new QuorateError('topic-not-found', 'There is no such queue.')
      return await Promise.race([work(queue), late.promise])
    } finally {
      timer.cancel()
      this.#publisher.end(unknown)
    }
  }
}
