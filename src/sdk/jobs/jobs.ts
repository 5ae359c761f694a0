import { copyBytes, emptyBytes, hexFromBytes, present, QuorateError } from '../../base/util/index.ts'
import {
  type DeadJob,
  dataOf,
  isOccurrenceId,
  isPlainId,
  type JobCounts,
  type JobKeys,
  type JobStatus,
  moveOf,
  newState,
  plainId,
  type QueueSettings,
  type RateLimit,
  type Removal,
  type Statuses,
  type StoredSchedule,
  type StoredStatus,
  statusOf,
  type Transaction,
  topicIdIn,
} from '../../kafka/jobs/index.ts'
import type { OpenTransaction, Participant } from '../api/index.ts'
import { booleanValue, bytes, describe, invalid, optional, readFields } from '../arguments/index.ts'
import { type Codec, type KafkaLink, readFormat } from '../topics/index.ts'
import type {
  AddedJob,
  AddJobOptions,
  DeadLetter,
  DeadLetterOptions,
  Jobs,
  JobsOptions,
  JobWorker,
  NewJob,
  ResultOptions,
  RunningJob,
  Schedule,
  ScheduleOptions,
  TransactionKeys,
  WorkOptions,
} from './contract.ts'
import {
  callable,
  count,
  delay,
  duration,
  jobFields,
  readRateLimit,
  readSchedule,
  readSignal,
  shortText,
  signalField,
  timeout,
  timerMsMax,
  within,
} from './options.ts'
import { JobStore } from './store.ts'
import { resultOf, type WatchLimits, watchStatus } from './watch.ts'
import { Worker } from './worker.ts'

/** With its headers and an error, a job still fits into a record of 1 MB. */
const dataBytesMax = 512 * 1024
/** Each worker holds the data of all schedules. */
const scheduleBytesMax = 16 * 1024
/** Of one call of `addAll`, at the same time. */
const writesMax = { records: 2_000, transactions: 64 } as const
/** The longest name of a topic, without ".jobs.delayed". */
const nameLengthMax = 236
const concurrencyMax = 10_000
const stopMs = { byDefault: 30_000, atClose: 2_000 } as const
const hourMs = 3_600_000

type SignalOption = Pick<AddJobOptions, 'signal'>

/** A job whose arguments are checked. */
interface CheckedJob {
  readonly value: Uint8Array
  readonly id: string | undefined
  readonly delayMs: number
  readonly keepMs: number
  readonly replace: boolean
}

/** Checks the arguments of each call. */
export class OpenJobs<Data, Result = unknown, Progress = unknown>
  implements Jobs<Data, Result, Progress>, Participant<TransactionKeys>
{
  readonly name: string
  readonly topic: string
  readonly #store: JobStore
  readonly #codec: Codec<Data>
  readonly #keepsResults: boolean

  /** It does no I/O. Error `invalid-argument`. */
  constructor(link: KafkaLink, name: string, options?: JobsOptions<Data>, keys?: JobKeys) {
    if (typeof name !== 'string' || !/^[\w.-]+$/.test(name) || name.length > nameLengthMax) {
      const found = typeof name === 'string' ? JSON.stringify(name) : describe(name)
      throw invalid(
        `jobs: the name must have 1 to ${nameLengthMax} letters, digits, ".", "_" or "-", not ${found}`,
      )
    }
    this.name = name
    this.#store = new JobStore(link, name, keys)
    this.topic = this.#store.queue.topics.ready
    const { format, results } = readFields('jobs', options, { format: readFormat, results: booleanValue })
    this.#codec = format as Codec<Data>
    this.#keepsResults = results
  }

  async create(options?: SignalOption): Promise<void> {
    await this.#store.run(readSignal('create', options), async () => undefined)
  }

  async add(data: Data, options?: AddJobOptions): Promise<AddedJob> {
    const { signal, ...fields } = readFields('add', options, { ...jobFields, ...signalField })
    const job = this.#checked('add', data, fields)
    return await this.#store.run(signal, () => this.#add(job))
  }

  async addAll(given: readonly NewJob<Data>[], options?: SignalOption): Promise<AddedJob[]> {
    const signal = readSignal('addAll', options)
    if (!Array.isArray(given)) throw invalid(`addAll needs an array of jobs, not ${describe(given)}`)
    const jobs = Array.from(given, (job, i): CheckedJob => {
      const { data, ...fields } = readFields(`addAll: job ${i}`, job, {
        ...jobFields,
        data: (each) => each as Data,
      })
      return this.#checked(`addAll: job ${i}`, data, fields)
    })
    const hasStatuses = this.#keepsResults || jobs.some(({ id }) => id !== undefined)
    const laneCount = hasStatuses ? writesMax.transactions : writesMax.records
    return await this.#store.run(signal, async () => {
      const { publisher } = this.#store.link
      const added: AddedJob[] = []
      // All lanes share it, and the first that fails or is cancelled ends it for the others.
      const left = (function* () {
        yield* jobs.entries()
      })()
      const lane = async (): Promise<void> => {
        for (const [i, job] of left) {
          while (publisher.isFull) await publisher.hasRoom()
          if (signal?.aborted === true) return
          added[i] = await this.#add(job)
        }
      }
      await Promise.all(Array.from({ length: Math.min(laneCount, jobs.length) }, lane))
      return added
    })
  }

  #checked(call: string, data: Data, fields: Omit<CheckedJob, 'value'>): CheckedJob {
    if (fields.replace && fields.id === undefined) throw invalid(`${call}: replace needs an id`)
    return { ...fields, value: this.#encode(call, data, dataBytesMax) }
  }

  async #add(
    { value, id, delayMs, keepMs, replace }: CheckedJob,
    transaction?: Transaction,
  ): Promise<AddedJob> {
    const { link, queue } = this.#store
    const random = new Uint8Array(16)
    link.entropy.fill(random)
    const token = hexFromBytes(random)
    const dueMs = this.#timeAfter(delayMs)
    if (id !== undefined || this.#keepsResults) {
      const job = { ...newState(id ?? token, dueMs), token }
      const isNew = await this.#statuses(transaction).add(job, { value }, { keepMs, replaces: replace })
      return { id: job.id, isNew }
    }
    const job = newState(plainId(this.name, token), dueMs)
    const move = moveOf({ value }, job, link.time.wallMs())
    if (transaction === undefined) await queue.write(move)
    else queue.keys.append(transaction, move)
    return { id: job.id, isNew: true }
  }

  /** 0: at once. */
  #timeAfter(delayMs: number): number {
    return delayMs > 0 ? Math.ceil(this.#store.link.time.wallMs() + delayMs) : 0
  }

  #encode(call: string, data: Data, bytesMax: number): Uint8Array {
    const value = bytes(this.#codec.encode(data), `${call}: the data`)
    if (value.length <= bytesMax) return value
    throw new QuorateError(
      'request-too-large',
      `a job has ${value.length} bytes, and ${bytesMax} is the limit`,
    )
  }

  // ---- jobs with a status -----------------------------------------------------------------------------------------

  async get(id: string, options?: SignalOption): Promise<JobStatus<Result, Progress> | undefined> {
    shortText(id, 'get: the id')
    const stored = await this.#onKeys('get', options, () => this.#ask(id, this.#statuses().get(id)))
    return stored && this.#statusOf(id, stored)
  }

  async cancel(id: string, options?: SignalOption): Promise<boolean> {
    shortText(id, 'cancel: the id')
    return await this.#onKeys('cancel', options, () => this.#cancel(id))
  }

  async postpone(id: string, delayMs: number, options?: SignalOption): Promise<boolean> {
    shortText(id, 'postpone: the id')
    const untilMs = this.#timeAfter(delay(delayMs, 'postpone: delayMs'))
    return await this.#onKeys('postpone', options, () => this.#postpone(id, untilMs))
  }

  async *watch(id: string, options?: SignalOption): AsyncGenerator<JobStatus<Result, Progress>, undefined> {
    shortText(id, 'watch: the id')
    for await (const stored of this.#watch(id, { signal: readSignal('watch', options) }))
      yield this.#statusOf(id, stored)
    return undefined
  }

  async result(id: string, options?: ResultOptions): Promise<Result> {
    shortText(id, 'result: the id')
    const limits = readFields('result', options, { waitMs: optional(timeout), ...signalField })
    let last: StoredStatus | undefined
    for await (const stored of this.#watch(id, limits)) last = stored
    return resultOf(id, present(last, 'a watch ends with a status')) as Result
  }

  async *#watch(id: string, limits: WatchLimits): AsyncGenerator<StoredStatus, undefined> {
    const { link, queue } = this.#store
    await link.calls.run(limits.signal, () => this.#ask(id, queue.statuses.get(id)))
    return yield* watchStatus({ statuses: queue.statuses, time: link.time }, id, limits)
  }

  async #cancel(id: string, transaction?: Transaction): Promise<boolean> {
    return (await this.#ask(id, this.#statuses(transaction).cancel(id))) ?? false
  }

  async #postpone(id: string, untilMs: number, transaction?: Transaction): Promise<boolean> {
    return (await this.#ask(id, this.#statuses(transaction).postpone(id, untilMs))) ?? false
  }

  /** "There is no such job" would be wrong for one that has no status. Error `job-not-found`. */
  async #ask<Answer>(id: string, asking: Promise<Answer | undefined>): Promise<Answer | undefined> {
    const answer = await asking
    if (answer !== undefined || !(await this.#isOfPlainJob(id))) return answer
    const text = `job ${id} has no status; add jobs with an id, or open their queue with the option results`
    throw new QuorateError('job-not-found', text)
  }

  async #isOfPlainJob(id: string): Promise<boolean> {
    const { link, queue } = this.#store
    if (isPlainId(this.name, id) || isOccurrenceId(queue.keys.prefix, id)) return true
    const topicId = topicIdIn(id)
    if (topicId === undefined) return false
    const topics = await (await link.client()).topics()
    return topics.some((topic) => topic.name === this.topic && topic.id === topicId)
  }

  #statuses(transaction?: Transaction): Statuses {
    const { statuses } = this.#store.queue
    return transaction === undefined ? statuses : statuses.within(transaction)
  }

  /** The types of results and of progress are what the caller expects. */
  #statusOf(id: string, stored: StoredStatus): JobStatus<Result, Progress> {
    return statusOf(id, stored) as JobStatus<Result, Progress>
  }

  // ---- in a transaction -------------------------------------------------------------------------------------------

  joinTransaction(transaction: OpenTransaction, owner: object): Partial<TransactionKeys> | undefined {
    if (owner !== this.#store.link.keys) return undefined
    const defer = <Value>(id: string, work: () => Promise<Value>): Promise<Value> =>
      transaction.defer(this.#store.queue.keys.ofJob(id), work)
    return {
      addJob: (_, data, options) => {
        const job = this.#checked('addJob', data as unknown as Data, readFields('addJob', options, jobFields))
        transaction.onEnd((error) => this.#store.noteFailure(error))
        return defer(job.id ?? '', () => this.#store.run(undefined, () => this.#add(job, transaction)))
      },
      cancelJob: (_, id) => defer(shortText(id, 'cancelJob: the id'), () => this.#cancel(id, transaction)),
      postponeJob: (_, id, delayMs) => {
        const untilMs = this.#timeAfter(delay(delayMs, 'postponeJob: delayMs'))
        return defer(shortText(id, 'postponeJob: the id'), () => this.#postpone(id, untilMs, transaction))
      },
    }
  }

  #onKeys<Value>(call: string, options: unknown, work: () => Promise<Value>): Promise<Value> {
    return this.#store.link.calls.run(readSignal(call, options), work)
  }

  // ---- workers and counts -----------------------------------------------------------------------------------------

  async work(
    handler: (job: RunningJob<Data, Result, Progress>) => unknown,
    options?: WorkOptions<Data>,
  ): Promise<JobWorker> {
    callable(handler, 'work: the handler')
    const given = readFields('work', options, {
      concurrency: count(1, concurrencyMax),
      attempts: count(5, Number.POSITIVE_INFINITY),
      interruptions: count(6, Number.POSITIVE_INFINITY),
      timeoutMs: (ms, name) =>
        ms === undefined || ms === Number.POSITIVE_INFINITY ? undefined : within(1, timerMsMax)(ms, name),
      backoffMs: optional(duration),
      backoffMsMax: optional(duration),
      retryIf: optional(callable<NonNullable<WorkOptions<Data>['retryIf']>>),
      onError: optional(callable<NonNullable<WorkOptions<Data>['onError']>>),
    })
    const { backoffMs = 1_000, backoffMsMax = Math.max(backoffMs, hourMs) } = given
    const settings = {
      ...given,
      backoffMs,
      backoffMsMax,
      handler,
      codec: this.#codec,
      keepsResults: this.#keepsResults,
    }
    const { link } = this.#store
    return await this.#store.run(undefined, async (client) => {
      const worker = new Worker(this.#store, client, settings)
      const forget = link.beforeClose(() => worker.stop(stopMs.atClose))
      void link.calls.track(worker.ended).then(forget)
      await worker.start()
      const stop: JobWorker['stop'] = async (stopOptions) => {
        const fields = readFields('stop', stopOptions, { timeoutMs: optional(timeout) })
        await worker.stop(Math.min(fields.timeoutMs ?? stopMs.byDefault, timerMsMax))
      }
      return { stop, [Symbol.asyncDispose]: () => stop() }
    })
  }

  async counts(options?: SignalOption): Promise<JobCounts> {
    return await this.#store.run(readSignal('counts', options), (client) => this.#store.queue.counts(client))
  }

  async oldestPendingMs(options?: SignalOption): Promise<number | undefined> {
    return await this.#store.run(readSignal('oldestPendingMs', options), (client) =>
      this.#store.queue.oldestPendingMs(client),
    )
  }

  // ---- settings and schedules -------------------------------------------------------------------------------------

  async settings(options?: SignalOption): Promise<QueueSettings> {
    return await this.#onKeys('settings', options, () => this.#store.queue.settings())
  }

  async pause(options?: SignalOption): Promise<void> {
    await this.#set('pause', options, { isPaused: true })
  }

  async resume(options?: SignalOption): Promise<void> {
    await this.#set('resume', options, { isPaused: false })
  }

  async setRateLimit(limit: RateLimit | undefined, options?: SignalOption): Promise<void> {
    await this.#set('setRateLimit', options, { rateLimit: readRateLimit(limit) })
  }

  #set(call: string, options: unknown, changes: Partial<QueueSettings>): Promise<void> {
    return this.#onKeys(call, options, () => this.#store.queue.changeSettings(changes))
  }

  async schedule(name: string, data: Data, options: ScheduleOptions): Promise<Schedule<Data>> {
    shortText(name, 'schedule: the name')
    const { timing, missed, signal } = readSchedule(options)
    const value = this.#encode('schedule', data, scheduleBytesMax)
    const stored = await this.#store.run(signal, () => this.#store.schedules.put(name, timing, missed, value))
    return this.#scheduleOf(name, stored)
  }

  async unschedule(name: string, options?: SignalOption): Promise<boolean> {
    shortText(name, 'unschedule: the name')
    return await this.#onKeys('unschedule', options, () => this.#store.schedules.delete(name))
  }

  async schedules(options?: SignalOption): Promise<Schedule<Data>[]> {
    const all = await this.#onKeys('schedules', options, () => this.#store.schedules.list())
    return all.map(([name, stored]) => this.#scheduleOf(name, stored))
  }

  #scheduleOf(name: string, stored: StoredSchedule): Schedule<Data> {
    const { timing, missed, nextMs, lastMs } = stored
    return { name, data: this.#decoded(dataOf(stored)), ...timing, missed, nextMs, lastMs }
  }

  // ---- dead letters -----------------------------------------------------------------------------------------------

  async *deadLetters(options?: SignalOption): AsyncGenerator<DeadLetter<Data>, undefined> {
    const signal = readSignal('deadLetters', options)
    const pages = await this.#store.run(signal, async (client) => this.#store.queue.deadPages(client))
    for (;;) {
      const { value: page } = await this.#store.run(signal, () => pages.next())
      if (page === undefined) return
      for (const job of page.jobs) yield this.#letterOf(job)
    }
  }

  retryDeadLetters(options?: DeadLetterOptions<Data>): Promise<number> {
    return this.#removeDeadLetters('retryDeadLetters', options, 'retry')
  }

  deleteDeadLetters(options?: DeadLetterOptions<Data>): Promise<number> {
    return this.#removeDeadLetters('deleteDeadLetters', options, 'delete')
  }

  async #removeDeadLetters(
    call: string,
    options: DeadLetterOptions<Data> | undefined,
    removal: Removal,
  ): Promise<number> {
    const { where, signal } = readFields(call, options, {
      where: optional(callable<(letter: DeadLetter<Data>) => boolean>),
      ...signalField,
    })
    return await this.#store.run(signal, async (client) => {
      let removedCount = 0
      for await (const page of this.#store.queue.deadPages(client)) {
        if (signal?.aborted === true) break
        const selected = new Set(
          page.jobs.filter((job) => where === undefined || isSelected(call, where(this.#letterOf(job)))),
        )
        await this.#store.queue.removeDeadLetters(client, page, selected, removal)
        removedCount += selected.size
      }
      return removedCount
    })
  }

  #letterOf({ record, state }: DeadJob): DeadLetter<Data> {
    const { id, error, stack, failures: attempts } = state
    const value = copyBytes(record.value ?? emptyBytes)
    return { id, data: this.#decoded(value), bytes: value, error, stack, attempts, timeMs: record.timestamp }
  }

  #decoded(value: Uint8Array): Data | undefined {
    try {
      return this.#codec.decode(value)
    } catch {
      return undefined
    }
  }
}

/** A promise would select every letter. */
function isSelected(call: string, result: unknown): boolean {
  if (result instanceof Promise) throw invalid(`${call}: where must not be asynchronous`)
  return Boolean(result)
}
