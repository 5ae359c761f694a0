import { copyBytes, emptyBytes, hexFromBytes, QuorateError } from '../../base/util/index.ts'
import { deleteRecords } from '../../kafka/client/index.ts'
import {
  abortSignal,
  bytes,
  describe,
  invalid,
  optional,
  type Reader,
  readFields,
} from '../arguments/index.ts'
import { type Codec, type KafkaLink, OpenTopic } from '../topics/index.ts'
import type {
  AddJobOptions,
  DeadLetter,
  DeadLetterOptions,
  Job,
  JobCounts,
  Jobs,
  JobsOptions,
  JobWorker,
  WorkOptions,
} from './contract.ts'
import { type Move, moveOf, newState, withId } from './rules.ts'
import { type DeadJob, JobStore } from './store.ts'
import { Worker } from './worker.ts'

/** With its headers and an error, a job still fits into a record of 1 MB. */
const dataBytesMax = 512 * 1024
/** The longest name of a topic, without ".jobs.delayed". */
const nameLengthMax = 236
const concurrencyMax = 10_000
const stopMs = { byDefault: 30_000, atClose: 2_000, max: 2 ** 31 - 1 } as const
const hourMs = 3_600_000
const signalField = { signal: optional(abortSignal) }

/** Checks the arguments of each call. */
export class OpenJobs<Data> implements Jobs<Data> {
  readonly name: string
  readonly topic: string
  readonly #store: JobStore
  readonly #codec: Codec<Data>

  /** It does no I/O. Error `invalid-argument`. */
  constructor(link: KafkaLink, name: string, options?: JobsOptions<Data>) {
    if (typeof name !== 'string' || !/^[\w.-]+$/.test(name) || name.length > nameLengthMax) {
      const found = typeof name === 'string' ? JSON.stringify(name) : describe(name)
      throw invalid(
        `jobs: the name must have 1 to ${nameLengthMax} letters, digits, ".", "_" or "-", not ${found}`,
      )
    }
    this.name = name
    this.#store = new JobStore(link, name)
    this.topic = this.#store.topics.ready
    readFields('jobs', options, { format: () => undefined })
    this.#codec = new OpenTopic(link, this.topic, options).codec
  }

  async create(options?: Pick<AddJobOptions, 'signal'>): Promise<void> {
    await this.#store.run(readFields('create', options, signalField).signal, async () => undefined)
  }

  async add(data: Data, options?: AddJobOptions): Promise<{ readonly id: string }> {
    const { delayMs = 0, signal } = readFields('add', options, { delayMs: optional(delay), ...signalField })
    const value = bytes(this.#codec.encode(data), 'add: the data')
    if (value.length > dataBytesMax)
      throw new QuorateError(
        'request-too-large',
        `a job has ${value.length} bytes, and ${dataBytesMax} is the limit`,
      )
    const { time, entropy } = this.#store.link
    const random = new Uint8Array(16)
    entropy.fill(random)
    const state = newState(hexFromBytes(random), delayMs > 0 ? Math.ceil(time.wallMs() + delayMs) : 0)
    await this.#store.run(signal, () => this.#store.write(moveOf({ value }, state, time.wallMs())))
    return { id: state.id }
  }

  async work(handler: (job: Job<Data>) => unknown, options?: WorkOptions<Data>): Promise<JobWorker> {
    callable(handler, 'work: the handler')
    const given = readFields('work', options, {
      concurrency: count(1, concurrencyMax),
      attempts: count(5, Number.POSITIVE_INFINITY),
      interruptions: count(6, Number.POSITIVE_INFINITY),
      backoffMs: optional(duration),
      backoffMsMax: optional(duration),
      retryIf: optional(callable<NonNullable<WorkOptions<Data>['retryIf']>>),
      onError: optional(callable<NonNullable<WorkOptions<Data>['onError']>>),
    })
    const { backoffMs = 1_000, backoffMsMax = Math.max(backoffMs, hourMs) } = given
    const settings = { ...given, backoffMs, backoffMsMax, handler, name: this.name, codec: this.#codec }
    const { link } = this.#store
    return await this.#store.run(undefined, async (client) => {
      const worker = new Worker(this.#store, client, settings)
      const forget = link.beforeClose(() => worker.stop(stopMs.atClose))
      void link.calls.track(worker.ended).then(forget)
      await worker.start()
      const stop: JobWorker['stop'] = async (stopOptions) => {
        const fields = readFields('stop', stopOptions, { timeoutMs: optional(timeout) })
        await worker.stop(Math.min(fields.timeoutMs ?? stopMs.byDefault, stopMs.max))
      }
      return { stop, [Symbol.asyncDispose]: () => stop() }
    })
  }

  async counts(options?: Pick<AddJobOptions, 'signal'>): Promise<JobCounts> {
    const { signal } = readFields('counts', options, signalField)
    return await this.#store.run(signal, (client) => this.#store.counts(client))
  }

  // ---- dead letters -----------------------------------------------------------------------------------------------

  async *deadLetters(options?: Pick<AddJobOptions, 'signal'>): AsyncGenerator<DeadLetter<Data>, undefined> {
    const { signal } = readFields('deadLetters', options, signalField)
    const pages = await this.#store.run(signal, async (client) => this.#store.deadPages(client))
    for (;;) {
      const { value: page } = await this.#store.run(signal, () => pages.next())
      if (page === undefined) return
      for (const job of page.jobs) yield this.#letterOf(job)
    }
  }

  retryDeadLetters(options?: DeadLetterOptions<Data>): Promise<number> {
    const { time } = this.#store.link
    return this.#removeDeadLetters('retryDeadLetters', options, ({ record, state }) => [
      moveOf(record, newState(state.id, 0), time.wallMs()),
    ])
  }

  deleteDeadLetters(options?: DeadLetterOptions<Data>): Promise<number> {
    return this.#removeDeadLetters('deleteDeadLetters', options, () => [])
  }

  /** Only the start of a topic can be deleted. So the letters that stay are written to its end first. */
  async #removeDeadLetters(
    call: string,
    options: DeadLetterOptions<Data> | undefined,
    movesOf: (job: DeadJob) => readonly Move[],
  ): Promise<number> {
    const { where, signal } = readFields(call, options, {
      where: optional(callable<(letter: DeadLetter<Data>) => boolean>),
      ...signalField,
    })
    return await this.#store.run(signal, async (client) => {
      let removedCount = 0
      for await (const { jobs, topic, partition, end } of this.#store.deadPages(client)) {
        if (signal?.aborted === true) break
        const moves = jobs.flatMap((job): readonly Move[] => {
          if (where !== undefined && !isSelected(call, where(this.#letterOf(job))))
            return [{ to: 'dead', record: withId(job.record, job.state.id) }]
          removedCount++
          return movesOf(job)
        })
        await Promise.all(moves.map((move) => this.#store.write(move)))
        await deleteRecords(client, [{ topic, partition, offset: end }])
      }
      return removedCount
    })
  }

  #letterOf({ record, state }: DeadJob): DeadLetter<Data> {
    const { id, error, failures: attempts } = state
    const letter = {
      id,
      bytes: copyBytes(record.value ?? emptyBytes),
      error,
      attempts,
      timeMs: record.timestamp,
    }
    try {
      return { ...letter, data: this.#codec.decode(letter.bytes) }
    } catch {
      return { ...letter, data: undefined }
    }
  }
}

/** A promise would select every letter. */
function isSelected(call: string, result: unknown): boolean {
  if (result instanceof Promise) throw invalid(`${call}: where must not be asynchronous`)
  return Boolean(result)
}

function callable<Callable>(given: unknown, name: string): Callable {
  if (typeof given === 'function') return given as Callable
  throw invalid(`${name} must be a function, not ${describe(given)}`)
}

function count(byDefault: number, max: number): Reader<number> {
  return (given = byDefault, name) => {
    const isWhole = Number.isInteger(given) || given === Number.POSITIVE_INFINITY
    if (isWhole && Number(given) >= 1 && Number(given) <= max) return Number(given)
    const range = max === Number.POSITIVE_INFINITY ? 'from 1 on' : `from 1 to ${max}`
    throw invalid(`${name} must be a whole number ${range}, not ${describe(given)}`)
  }
}

/** The difference to a time that has passed is no delay. */
function delay(given: unknown, name: string): number {
  return duration(typeof given === 'number' ? Math.max(given, 0) : given, name)
}

function timeout(given: unknown, name: string): number {
  return given === Number.POSITIVE_INFINITY ? given : duration(given, name)
}

function duration(given: unknown, name: string): number {
  if (typeof given === 'number' && given >= 0 && given <= Number.MAX_SAFE_INTEGER) return given
  throw invalid(`${name} must be a number of milliseconds, 0 or above, not ${describe(given)}`)
}
