import { randomU32 } from '../../base/io/index.ts'
import { emptyBytes, isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import { deleteRecords, type HeldRecord, type KafkaClient } from '../../kafka/client/index.ts'
import type { Codec } from '../topics/index.ts'
import type { Job, WorkOptions } from './contract.ts'
import { Failures, Member, pause } from './member.ts'
import { moveDelayedJobs } from './mover.ts'
import {
  afterFailure,
  afterInterruption,
  type JobState,
  moveOf,
  type RetryPolicy,
  runsOnItsOwn,
  stateOf,
} from './rules.ts'
import { type JobStore, redeliveryMs } from './store.ts'

const trimEveryMs = 30_000
/** After the handlers, `stop` gives this time to the last writes and acknowledgements. Then the locks are left to expire. */
const leaveMsMax = 5_000

export interface WorkerSettings<Data> extends RetryPolicy, Pick<WorkOptions<Data>, 'retryIf' | 'onError'> {
  readonly name: string
  readonly concurrency: number
  readonly codec: Codec<Data>
  handler(job: Job<Data>): unknown
}

type Outcome = 'finished' | 'abandoned' | { readonly error: unknown }

/** Takes as many jobs as it has free slots, runs them, and records each outcome. */
export class Worker<Data> {
  readonly #store: JobStore
  readonly #settings: WorkerSettings<Data>
  readonly #ready: Member
  readonly #delayed: Member
  readonly #writeFailures: Failures
  readonly #stopping = new AbortController()
  readonly #over = new AbortController()
  readonly #ended = Promise.withResolvers<void>()
  /** The outcomes of the running handlers, each with the function that gives up the wait for it. */
  readonly #handlers = new Map<Promise<Outcome>, () => void>()
  /** A job has a slot until its outcome is written, and a task until that is acknowledged. */
  readonly #tasks = new Set<Promise<unknown>>()
  #slotsTaken = 0
  #wake: () => void = () => undefined
  #needsTrim = true

  constructor(store: JobStore, client: KafkaClient, settings: WorkerSettings<Data>) {
    const report = (error: unknown): void => this.#report(error, undefined)
    this.#store = store
    this.#settings = settings
    this.#ready = new Member(store.link, client, store.topics.ready, report, redeliveryMs)
    this.#delayed = new Member(store.link, client, store.topics.delayed, report)
    this.#writeFailures = new Failures(client, report)
  }

  /** Resolves when the worker has stopped. */
  get ended(): Promise<void> {
    return this.#ended.promise
  }

  /** Resolves when it is a member of both groups. */
  async start(): Promise<void> {
    const { client } = this.#ready
    const { ready, delayed } = this.#store.topics
    try {
      await this.#store.configureGroups(client)
      // This deletes nothing. A worker that may not delete would repeat delayed jobs.
      await deleteRecords(
        client,
        [ready, delayed].map((topic) => ({ topic, partition: 0, offset: 0 })),
      )
      await Promise.all([this.#ready.consumer.join(), this.#delayed.consumer.join()])
    } catch (error) {
      this.#end()
      throw error
    }
    const moving = moveDelayedJobs(this.#store, this.#delayed, this.#stopping.signal)
    void this.#trim()
    const left = [this.#work().then(() => this.#ready.leave()), moving.then(() => this.#delayed.leave())]
    void Promise.all(left).then(() => this.#end())
  }

  /** A later call can shorten the timeout. */
  async stop(timeoutMs: number): Promise<void> {
    const { time } = this.#store.link
    this.#stopping.abort()
    this.#wake()
    const timer = time.startTimer(timeoutMs, () => {
      for (const abandon of this.#handlers.values()) abandon()
    })
    await Promise.all(this.#handlers.keys())
    timer.cancel()
    await pause(time, leaveMsMax, this.#over.signal)
    this.#end()
  }

  #end(): void {
    this.#ready.end()
    this.#delayed.end()
    this.#over.abort()
    this.#ended.resolve()
  }

  // ---- taking jobs ------------------------------------------------------------------------------------------------

  async #work(): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      const room = this.#settings.concurrency - this.#slotsTaken
      if (room <= 0) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
        continue
      }
      const records = await this.#ready.poll(room, signal)
      const suspect = records.find((record) => this.#isSuspect(record))
      for (const record of records) if (record !== suspect) this.#begin(record, false)
      if (suspect === undefined) continue
      await this.#finishAll()
      this.#begin(suspect, true)
      await this.#finishAll()
    }
    await this.#finishAll()
  }

  /** Afterwards the worker holds no job that it has begun, and no more are on their way. */
  async #finishAll(): Promise<void> {
    while (this.#ready.consumer.isFetching)
      for (const record of await this.#ready.poll(0, this.#stopping.signal)) this.#begin(record, false)
    await Promise.all(this.#tasks)
  }

  #isSuspect(record: HeldRecord): boolean {
    return record.deliveryCount === 1 && runsOnItsOwn(stateOf(record), this.#settings)
  }

  #begin(record: HeldRecord, isAlone: boolean): void {
    this.#slotsTaken++
    const task = this.#process(record, isAlone).then(async (type) => {
      const acknowledged = record.acknowledge(type)
      this.#slotsTaken--
      this.#needsTrim = true
      this.#wake()
      await acknowledged
      this.#tasks.delete(task)
    })
    this.#tasks.add(task)
  }

  /** A job that is not finished gets a new record first. The old one is accepted only after that is durable. */
  async #process(record: HeldRecord, isAlone: boolean): Promise<'accept' | 'release'> {
    const next = await this.#nextState(record, isAlone)
    if (next === undefined) return 'accept'
    if (record.lost.aborted) return 'release'
    try {
      await this.#store.write(moveOf(record, next, this.#store.link.time.wallMs()))
    } catch (error) {
      await this.#writeFailures.failed(error, record.lost)
      return 'release'
    }
    this.#writeFailures.succeeded()
    if (next.error !== '')
      this.#report(new Error(`job ${next.id} is a dead letter: ${next.error}`), undefined)
    return 'accept'
  }

  /** Undefined: the job is finished. */
  async #nextState(record: HeldRecord, isAlone: boolean): Promise<JobState | undefined> {
    const { time, entropy } = this.#store.link
    const settings = this.#settings
    const state = { ...stateOf(record), error: '' }
    // So a record runs at most once, and the count of interruptions stays with the job through its retries.
    if (record.deliveryCount > 1) return afterInterruption(state, settings)
    const mustWait = state.dueMs > time.wallMs() || (runsOnItsOwn(state, settings) && !isAlone)
    if (mustWait || this.#stopping.signal.aborted || record.lost.aborted) return state
    const ended = new AbortController()
    let job: Job<Data>
    try {
      const data = settings.codec.decode(record.value ?? emptyBytes)
      job = { id: state.id, data, attempt: state.failures + 1, signal: ended.signal }
    } catch (error) {
      return { ...state, error: `its data cannot be decoded: ${textOf(error)}` }
    }
    const outcome = await this.#runHandler(job, record.lost, ended)
    if (outcome === 'finished') return undefined
    if (outcome === 'abandoned' || record.lost.aborted) return state
    const { error } = outcome
    this.#report(error, job)
    const isPermanent = this.#guarded('retryIf', () => settings.retryIf?.(error, job)) === false
    const random = randomU32(entropy) / 2 ** 32
    return afterFailure(
      state,
      { message: textOf(error), isPermanent, nowMs: time.wallMs(), random },
      settings,
    )
  }

  /** A handler that has lost its lock keeps its slot until it returns, so that no more run than the user allows. */
  async #runHandler(job: Job<Data>, lost: AbortSignal, ended: AbortController): Promise<Outcome> {
    const { promise, resolve } = Promise.withResolvers<Outcome>()
    lost.addEventListener('abort', () => ended.abort(lost.reason))
    this.#handlers.set(promise, () => {
      resolve('abandoned')
      ended.abort(new QuorateError('stopped', 'the worker has stopped, and the job returns to its queue'))
    })
    const run = async (): Promise<unknown> => await this.#settings.handler(job)
    run().then(
      () => resolve('finished'),
      (error: unknown) => resolve({ error }),
    )
    const outcome = await promise
    this.#handlers.delete(promise)
    return outcome
  }

  // ---- beside the jobs --------------------------------------------------------------------------------------------

  /** A worker trims at its start, too, for programs that do not live long. */
  async #trim(): Promise<void> {
    const { client } = this.#ready
    const { signal } = this.#stopping
    const failures = new Failures(client, (error) => this.#report(error, undefined))
    while (!signal.aborted) {
      try {
        // An acknowledgement may still be on its way.
        const isNeeded = this.#needsTrim
        this.#needsTrim = this.#tasks.size > 0
        if (isNeeded) await this.#store.trim(client)
        failures.succeeded()
      } catch (error) {
        this.#needsTrim = true
        await failures.failed(error, signal)
      }
      await pause(client.time, trimEveryMs, signal)
    }
  }

  #report(error: unknown, job: Job<Data> | undefined): void {
    const { name, onError } = this.#settings
    if (job === undefined && isQuorateError(error, 'stopped') && this.#stopping.signal.aborted) return
    if (onError !== undefined) this.#guarded('onError', () => onError(error, job))
    else if (job === undefined) this.#store.link.warn(`jobs ${name}: ${textOf(error)}`)
  }

  /** An error in a function of the user must not end the worker. */
  #guarded<T>(what: string, call: () => T): T | undefined {
    try {
      return call()
    } catch (error) {
      this.#store.link.warn(`jobs ${this.#settings.name}: ${what} has thrown: ${textOf(error)}`)
      return undefined
    }
  }
}

/** A program can throw anything, also what has no text. */
function textOf(error: unknown): string {
  try {
    return String(messageOf(error))
  } catch {
    return ''
  }
}
