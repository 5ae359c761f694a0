import { present, QuorateError } from '../../base/util/index.ts'
import {
  type ConfigureQueue,
  type JobOperation,
  type JobResult,
  type JobStatus,
  jobState,
  type ListedJob as ListedMessage,
  type QueueInfo,
} from '../../etcd/codec/index.ts'
import { topicOfQueue } from '../../etcd/job-service/index.ts'
import { jobLimits } from '../../etcd/jobs/index.ts'
import type { OpenTransaction, Participant } from '../api/index.ts'
import { booleanValue, describe, invalid, oneOf, optional, readFields } from '../arguments/index.ts'
import { readFormat } from '../topics/index.ts'
import { type Sending, traceSend } from '../tracing/index.ts'
import type { JobClient } from './client.ts'
import { noteAwaited } from './clock-follower.ts'
import type * as api from './contract.ts'
import { type CheckedJob, checkedJob, checkedJobs, encoded, type Queue, queues, traced } from './new-jobs.ts'
import {
  callable,
  count,
  delay,
  jobFields,
  jsonOf,
  readId,
  readKeyLimits,
  readRateLimit,
  readSchedule,
  readSignal,
  readWork,
  shortText,
  signalField,
  timeout,
  timerMsMax,
  within,
} from './options.ts'
import { letterOf, listedOf, resultOf, scheduleOf, settingsOf, stateNames, statusOf } from './shown.ts'
import { checkTakeover, createOrTakeOver } from './takeover.ts'
import { callsIn } from './transaction.ts'
import { watchStatus } from './watch.ts'
import { Worker } from './worker.ts'

const stopMs = 30_000
/** The jobs of one `addAll` that wait for their result at the same time. */
const addsMax = 500
const addFields = { ...jobFields, ...signalField }

type SignalOption = Pick<api.AddJobOptions, 'signal'>

/** Checks the arguments of each call, and turns it into operations and reads. The types of data and results are the caller's. */
export class OpenJobs implements Participant<api.TransactionKeys> {
  readonly name: string
  readonly topic: string
  readonly #queue: Queue

  /** Only checks its arguments: the first write creates the queue. Error `invalid-argument`. */
  constructor(client: JobClient, name: string, options?: unknown) {
    if (typeof name !== 'string' || !/^[\w.-]+$/.test(name) || name.length > jobLimits.nameLength) {
      const found = typeof name === 'string' ? JSON.stringify(name) : describe(name)
      throw invalid(
        `jobs: the name must have 1 to ${jobLimits.nameLength} letters, digits, ".", "_" or "-", not ${found}`,
      )
    }
    const { format, results } = readFields('jobs', options, { format: readFormat, results: booleanValue })
    this.name = name
    this.topic = topicOfQueue(name)
    this.#queue = {
      client,
      name,
      codec: format,
      keepsResults: results,
      destination: { system: 'quorate', name },
    }
    queues.set(this, this.#queue)
  }

  #write(operation: JobOperation, signal: AbortSignal | undefined): Promise<JobResult> {
    const { link, writer } = this.#queue.client
    return link.calls.run(signal, () => writer.write(operation, signal))
  }

  async #changes(call: string, operation: JobOperation, options: unknown): Promise<boolean> {
    return (await this.#write(operation, readSignal(call, options))).changed
  }

  async create(options?: api.CreateQueueOptions): Promise<void> {
    const { adopt, signal } = readFields('create', options, { adopt: booleanValue, ...signalField })
    const { link } = this.#queue.client
    await link.calls.run(signal, async () => {
      const kafka = await link.client()
      await checkTakeover(kafka, this.topic, adopt)
      await createOrTakeOver(kafka, this.topic)
    })
    await this.#write({ kind: 'bridge', bridge: { queue: this.name, topicId: '' } }, signal)
  }

  // ---- adding -----------------------------------------------------------------------------------------------------

  async add(data: unknown, options?: api.AddJobOptions): Promise<api.AddedJob> {
    const fields = readFields('add', options, addFields)
    const job = checkedJob(this.#queue, 'add', data, fields)
    const send = (sending?: Sending) => this.#add(job, sending, fields.signal)
    return await traceSend(this.#queue.destination, send, ({ id }) => ({ 'message.id': id }))
  }

  async #add(
    { job, replace }: CheckedJob,
    sending: Sending | undefined,
    signal: AbortSignal | undefined,
  ): Promise<api.AddedJob> {
    const { changed } = await this.#write(
      { kind: 'add', add: { queue: this.name, job: traced(job, sending), replace } },
      signal,
    )
    return { id: job.id, isNew: changed }
  }

  async addAll(given: readonly api.NewJob<unknown>[], options?: SignalOption): Promise<api.AddedJob[]> {
    const signal = readSignal('addAll', options)
    const jobs = checkedJobs(this.#queue, 'addAll', given)
    const send = async (sending?: Sending): Promise<api.AddedJob[]> => {
      const added: api.AddedJob[] = []
      // All lanes share this generator. The first lane that fails closes it, so the others add no more.
      const left = (function* () {
        yield* jobs.entries()
      })()
      const lane = async (): Promise<void> => {
        for (const [at, job] of left) added[at] = await this.#add(job, sending, signal)
      }
      await Promise.all(Array.from({ length: Math.min(addsMax, jobs.length) }, lane))
      return added
    }
    return await traceSend(this.#queue.destination, send, ({ length }) => ({ 'batch.message_count': length }))
  }

  joinTransaction(transaction: OpenTransaction, owner: object): Partial<api.TransactionKeys> | undefined {
    return owner === this.#queue.client.link.keys ? callsIn(transaction, this.#queue) : undefined
  }

  // ---- single jobs ------------------------------------------------------------------------------------------------

  async get(id: string, options?: SignalOption): Promise<api.JobStatus | undefined> {
    const request = { queue: this.name, id: readId(id, 'get') }
    const { status } = await this.#queue.client.read('get', request, readSignal('get', options))
    return status && statusOf(status)
  }

  async cancel(id: string, options?: SignalOption): Promise<boolean> {
    return await this.#changes(
      'cancel',
      { kind: 'cancel', cancel: { queue: this.name, id: readId(id, 'cancel') } },
      options,
    )
  }

  async postpone(id: string, delayMs: number, options?: SignalOption): Promise<boolean> {
    const postpone = {
      queue: this.name,
      id: readId(id, 'postpone'),
      delayMs: delay(delayMs, 'postpone: delayMs'),
    }
    return await this.#changes('postpone', { kind: 'postpone', postpone }, options)
  }

  async sendEvent(id: string, name: string, value: unknown = null, options?: SignalOption): Promise<boolean> {
    const send = {
      queue: this.name,
      id: readId(id, 'sendEvent'),
      name: shortText(name, 'sendEvent: the name'),
      value: jsonOf(value, 'sendEvent: the value', jobLimits.valueBytes),
    }
    return await this.#changes('sendEvent', { kind: 'send', send }, options)
  }

  async *watch(id: string, options?: SignalOption): AsyncGenerator<api.JobStatus, undefined> {
    for await (const status of watchStatus(this.#queue, readId(id, 'watch'), {
      signal: readSignal('watch', options),
    }))
      yield statusOf(status)
    return undefined
  }

  async result(id: string, options?: api.ResultOptions): Promise<unknown> {
    const limits = readFields('result', options, { waitMs: optional(timeout), ...signalField })
    const forget = noteAwaited({ queue: this.name, id: readId(id, 'result') })
    try {
      let last: JobStatus | undefined
      for await (const status of watchStatus(this.#queue, id, limits)) last = status
      return resultOf(present(last, 'a watch ends with a job that is over'))
    } finally {
      forget()
    }
  }

  // ---- workers ----------------------------------------------------------------------------------------------------

  async work(
    handler: (job: api.RunningJob<unknown>) => unknown,
    options?: api.WorkOptions<unknown>,
  ): Promise<api.JobWorker> {
    callable(handler, 'work: the handler')
    const worker = new Worker(this.#queue, { ...readWork(options), handler })
    const { link, workers } = this.#queue.client
    await link.calls.run(undefined, () => {
      workers.add(worker)
      void link.calls.track(worker.ended).then(() => workers.delete(worker))
      return worker.start()
    })
    const stop: api.JobWorker['stop'] = async (given) => {
      const { timeoutMs = stopMs } = readFields('stop', given, { timeoutMs: optional(timeout) })
      await worker.stop(Math.min(timeoutMs, timerMsMax))
    }
    return { stop, [Symbol.asyncDispose]: () => stop() }
  }

  // ---- counts and lists -------------------------------------------------------------------------------------------

  async #describe(call: string, options: unknown, withSettings = false): Promise<QueueInfo | undefined> {
    const request = { queue: this.name, withSettings, keysMax: 0 }
    return (await this.#queue.client.read('describe', request, readSignal(call, options))).queues[0]
  }

  async counts(options?: SignalOption): Promise<api.JobCounts> {
    const {
      waiting = 0,
      running = 0,
      delayed = 0,
      sleeping = 0,
      dead = 0,
    } = (await this.#describe('counts', options)) ?? {}
    return { pending: waiting + running, delayed: delayed + sleeping, dead }
  }

  async stats(options?: SignalOption): Promise<api.QueueStats> {
    const queue = await this.#describe('stats', options)
    const {
      waiting = 0,
      running = 0,
      delayed = 0,
      overdue = 0,
      sleeping = 0,
      dead = 0,
      workers = 0,
    } = queue ?? {}
    return { waiting, running, delayed, overdue, sleeping, dead, workers }
  }

  async oldestPendingMs(options?: SignalOption): Promise<number | undefined> {
    return (await this.#describe('oldestPendingMs', options))?.oldestPendingMs || undefined
  }

  async list(given: api.JobState, options?: api.ListJobsOptions): Promise<api.JobPage<unknown>> {
    const state = jobState[oneOf(stateNames)(given ?? null, 'list: the state')]
    const {
      signal,
      limit,
      after = '',
    } = readFields('list', options, {
      limit: count(100, jobLimits.listed),
      after: optional(shortText),
      ...signalField,
    })
    const { client, name: queue, codec } = this.#queue
    const { jobs, next } = await client.read(
      'list',
      { queue, state, limit, after, dataBytesMax: undefined },
      signal,
    )
    return { jobs: jobs.map((job) => listedOf(codec, job)), next: next || undefined }
  }

  async drain(options?: api.DrainOptions): Promise<number> {
    const { delayed, finished, signal } = readFields('drain', options, {
      delayed: booleanValue,
      finished: booleanValue,
      ...signalField,
    })
    const pending = delayed ? [jobState.delayed, jobState.sleeping, jobState.waiting] : [jobState.waiting]
    if (delayed && finished)
      throw invalid('drain: finished excludes delayed, because it leaves all jobs that are not over')
    let removedCount = 0
    for (const state of finished ? [jobState.finished, jobState.cancelled] : pending)
      removedCount += await this.#drain(state, signal)
    return removedCount
  }

  async #drain(state: number, signal: AbortSignal | undefined): Promise<number> {
    for (let removedCount = 0; ;) {
      const { count: some } = await this.#write({ kind: 'drain', drain: { queue: this.name, state } }, signal)
      removedCount += some
      if (some < jobLimits.drained) return removedCount
    }
  }

  // ---- settings and schedules -------------------------------------------------------------------------------------

  async settings(options?: SignalOption): Promise<api.QueueSettings> {
    return settingsOf(await this.#describe('settings', options, true))
  }

  async pause(options?: SignalOption): Promise<void> {
    await this.#configure('pause', options, { isPaused: true })
  }

  async resume(options?: SignalOption): Promise<void> {
    await this.#configure('resume', options, { isPaused: false })
  }

  async setRateLimit(limit: api.RateLimit | undefined, options?: SignalOption): Promise<void> {
    await this.#configure('setRateLimit', options, {
      rate: readRateLimit(limit, 'setRateLimit') ?? { count: 0, perMs: 0 },
    })
  }

  async setConcurrency(limit: number | undefined, options?: SignalOption): Promise<void> {
    const concurrency = optional(within(1, 1e9))(limit, 'setConcurrency: the limit') ?? 0
    await this.#configure('setConcurrency', options, { concurrency })
  }

  async setKeyLimits(limits: api.KeyLimits | undefined, options?: SignalOption): Promise<void> {
    await this.#configure('setKeyLimits', options, { keys: readKeyLimits(limits) })
  }

  #configure(call: string, options: unknown, changes: Partial<ConfigureQueue>): Promise<boolean> {
    const unchanged = { isPaused: undefined, concurrency: undefined, rate: undefined, keys: undefined }
    return this.#changes(
      call,
      { kind: 'configure', configure: { queue: this.name, ...unchanged, ...changes } },
      options,
    )
  }

  async schedule(name: string, data: unknown, options: api.ScheduleOptions): Promise<api.Schedule<unknown>> {
    shortText(name, 'schedule: the name')
    const { rules, signal } = readSchedule(options, this.#queue.keepsResults)
    const schedule = {
      ...rules,
      name,
      data: encoded(this.#queue, 'schedule', data, jobLimits.scheduleBytes),
      nextMs: 0,
      lastMs: 0,
    }
    const result = await this.#write({ kind: 'schedule', schedule: { queue: this.name, schedule } }, signal)
    return scheduleOf(this.#queue.codec, { ...(result.schedule ?? schedule), data: schedule.data })
  }

  async unschedule(name: string, options?: SignalOption): Promise<boolean> {
    const unschedule = { queue: this.name, id: shortText(name, 'unschedule: the name') }
    return await this.#changes('unschedule', { kind: 'unschedule', unschedule }, options)
  }

  async schedules(options?: SignalOption): Promise<api.Schedule<unknown>[]> {
    const { schedules = [] } = (await this.#describe('schedules', options, true)) ?? {}
    return schedules
      .map((each) => scheduleOf(this.#queue.codec, each))
      .sort((one, other) => (one.name < other.name ? -1 : 1))
  }

  // ---- dead letters -----------------------------------------------------------------------------------------------

  async *deadLetters(options?: SignalOption): AsyncGenerator<api.DeadLetter<unknown>, undefined> {
    for await (const page of this.#deadPages(readSignal('deadLetters', options)))
      for (const job of page) yield letterOf(this.#queue.codec, job)
    return undefined
  }

  /**
   * Yields the dead letters in pages. It ends after as many as there were at first, because a retried job can die again
   * meanwhile.
   */
  async *#deadPages(signal: AbortSignal | undefined): AsyncGenerator<readonly ListedMessage[], void> {
    const request = { queue: this.name, state: jobState.dead, limit: 250, dataBytesMax: undefined }
    let left: number | undefined
    for (let after = ''; ;) {
      const { jobs, next, total } = await this.#queue.client.read('list', { ...request, after }, signal)
      left ??= total
      yield jobs.slice(0, left)
      left -= jobs.length
      after = next
      if (after === '' || left <= 0) return
    }
  }

  retryDeadLetters(options?: api.DeadLetterOptions<unknown>): Promise<number> {
    return this.#removeDeadLetters('retryDeadLetters', options, (retry) => ({ kind: 'retry', retry }))
  }

  deleteDeadLetters(options?: api.DeadLetterOptions<unknown>): Promise<number> {
    return this.#removeDeadLetters('deleteDeadLetters', options, (discard) => ({ kind: 'discard', discard }))
  }

  async #removeDeadLetters(
    call: string,
    options: unknown,
    operationOf: (job: { queue: string; number: number }) => JobOperation,
  ): Promise<number> {
    const { where, signal } = readFields(call, options, {
      where: optional(callable<(letter: api.DeadLetter<unknown>) => boolean>),
      ...signalField,
    })
    let removedCount = 0
    for await (const page of this.#deadPages(signal)) {
      const selected = page.filter(
        (job) => where === undefined || isSelected(call, where(letterOf(this.#queue.codec, job))),
      )
      const writes = selected.map(({ status }) =>
        this.#write(operationOf({ queue: this.name, number: status?.number ?? 0 }), signal),
      )
      removedCount += (await Promise.all(writes)).filter(({ changed }) => changed).length
    }
    return removedCount
  }
}

/** Returns whether `where` has selected a letter. It refuses a promise, which is truthy and would select every one. */
function isSelected(call: string, result: unknown): boolean {
  if (result instanceof Promise)
    throw new QuorateError('invalid-argument', `${call}: where must not be asynchronous`)
  return Boolean(result)
}
