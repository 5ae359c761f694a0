import { randomUnit, type Timer } from '../../base/io/index.ts'
import { assert, emptyBytes, QuorateError } from '../../base/util/index.ts'
import type { HeldRecord, KafkaClient } from '../../kafka/client/index.ts'
import {
  afterFailure,
  afterInterruption,
  type JobState,
  lacksKeys,
  moveOf,
  type RetryPolicy,
  runsOnItsOwn,
  stateOf,
} from '../../kafka/jobs/index.ts'
import type { Codec } from '../topics/index.ts'
import type { Job, WorkOptions } from './contract.ts'
import type { Control } from './control.ts'
import { stackOf, textOf } from './errors.ts'
import { Failures } from './member.ts'
import type { JobStore } from './store.ts'

/** A handler that runs for longer learns of its cancellation. Most end before, and need no watch. */
const watchAfterMs = 250

export interface WorkerSettings<Data>
  extends RetryPolicy,
    Pick<WorkOptions<Data>, 'retryIf' | 'onError' | 'timeoutMs'> {
  readonly concurrency: number
  readonly codec: Codec<Data>
  handler(job: Job<Data>): unknown
}

/** What a runner needs of its worker. */
export interface RunnerHost<Data> {
  readonly store: JobStore
  readonly client: KafkaClient
  readonly settings: WorkerSettings<Data>
  readonly control: Control
  readonly stopping: AbortSignal
  report(error: unknown, job?: Job<Data>): void
  /** Calls a function of the user, whose error must not end the worker. */
  guarded<T>(what: string, call: () => T): T | undefined
}

type Outcome = 'finished' | 'abandoned' | { readonly error: unknown }

/** What becomes of a record. */
interface Step {
  /** Undefined: the job needs no further record. */
  readonly next: JobState | undefined
  readonly hasRun?: true
  /** The message of the handler's error. */
  readonly failure?: string
}

/** Runs the job of a record, and stores what follows from it. */
export class Runner<Data> {
  readonly #host: RunnerHost<Data>
  readonly #failures: Failures
  /** The outcomes of the running handlers, each with the function that gives up the wait for it. */
  readonly #handlers = new Map<Promise<Outcome>, () => void>()

  constructor(host: RunnerHost<Data>) {
    this.#host = host
    this.#failures = new Failures(host.client, host.report)
  }

  /** Resolves when the running handlers have ended. Those that take longer than `timeoutMs` return to their queue. */
  async finish(timeoutMs: number): Promise<void> {
    const timer = this.#host.client.time.startTimer(timeoutMs, () => {
      for (const abandon of this.#handlers.values()) abandon()
    })
    await Promise.all(this.#handlers.keys())
    timer.cancel()
  }

  /** A job that is not finished gets a new record first. The old one is accepted only after that is durable. */
  async process(
    record: HeldRecord,
    isAlone: boolean,
  ): Promise<{ type: 'accept' | 'release'; hasRun: boolean }> {
    const { store, report } = this.#host
    const state = { ...stateOf(record), error: '', stack: '' }
    const { next, failure, hasRun = false } = await this.#step(record, state, isAlone)
    const done = (type: 'accept' | 'release') => ({ type, hasRun })
    if (next === undefined) {
      if (!hasRun || state.token === '') return done('accept')
      await this.#persist(record.lost, () => store.queue.statuses.finish(state))
      return done('accept')
    }
    if (state.token !== '' && (hasRun || next !== state)) {
      const isLive = await this.#persist(record.lost, () => store.queue.statuses.move(next, failure))
      if (isLive === false) return done('accept')
    }
    if (record.lost.aborted) return done('release')
    try {
      await store.queue.write(moveOf(record, next, store.link.time.wallMs()))
    } catch (error) {
      await this.#failures.failed(error, record.lost)
      return done('release')
    }
    this.#failures.succeeded()
    if (next.error !== '') report(new Error(`job ${next.id} is a dead letter: ${next.error}`))
    return done('accept')
  }

  async #step(record: HeldRecord, state: JobState, isAlone: boolean): Promise<Step> {
    const { store, settings, control, stopping } = this.#host
    const { time } = store.link
    // So a record runs at most once, and the count of interruptions stays with the job through its retries.
    if (record.deliveryCount > 1) return { next: afterInterruption(state, settings) }
    const mustReturn = (): boolean => control.isPaused || stopping.aborted || record.lost.aborted
    if (state.dueMs > time.wallMs() || (runsOnItsOwn(state, settings) && !isAlone) || mustReturn())
      return { next: state }
    let data: Data
    try {
      data = settings.codec.decode(record.value ?? emptyBytes)
    } catch (error) {
      return {
        next: { ...state, error: `its data cannot be decoded: ${textOf(error)}`, stack: stackOf(error) },
      }
    }
    const permit = control.permit(record.lost)
    if (permit !== undefined) await permit
    if (mustReturn()) return { next: state }
    if (state.token !== '') {
      const isLive = await this.#persist(record.lost, () => store.queue.statuses.begin(state), stopping)
      if (isLive === false) return { next: undefined }
      if (isLive instanceof QuorateError)
        return {
          next: { ...state, error: `its worker cannot tell whether it is cancelled: ${isLive.message}` },
        }
      // A copy, so that its status changes back.
      if (mustReturn()) return { next: { ...state } }
    }
    return { ...(await this.#run(record, state, data)), hasRun: true }
  }

  async #run(record: HeldRecord, state: JobState, data: Data): Promise<Step> {
    assert(record.deliveryCount <= 1, 'a record runs at most once')
    const { store, settings, report, guarded } = this.#host
    const { time, entropy } = store.link
    const ended = new AbortController()
    const { id, failures, scheduledMs } = state
    const job: Job<Data> = {
      id,
      data,
      attempt: failures + 1,
      signal: ended.signal,
      ...(scheduledMs > 0 && { scheduledMs }),
    }
    const outcome = await this.#runHandler(job, state, record.lost, ended)
    if (outcome === 'finished') return { next: undefined }
    if (outcome === 'abandoned') return { next: state }
    const { error } = outcome
    report(error, job)
    if (record.lost.aborted) return { next: state }
    const isPermanent = guarded('retryIf', () => settings.retryIf?.(error, job)) === false
    const random = randomUnit(entropy)
    const failure = { message: textOf(error), isPermanent, nowMs: time.wallMs(), random }
    const next = afterFailure(state, failure, settings)
    return { next: next.error === '' ? next : { ...next, stack: stackOf(error) }, failure: failure.message }
  }

  /** A handler keeps its slot until it returns or its time is over, so that no more run than the user allows. */
  async #runHandler(
    job: Job<Data>,
    state: JobState,
    lost: AbortSignal,
    ended: AbortController,
  ): Promise<Outcome> {
    const { settings, client } = this.#host
    const { timeoutMs = Number.POSITIVE_INFINITY } = settings
    const { promise, resolve } = Promise.withResolvers<Outcome>()
    const end = (outcome: Outcome, reason: QuorateError): void => {
      resolve(outcome)
      ended.abort(reason)
    }
    lost.addEventListener('abort', () => ended.abort(lost.reason))
    this.#handlers.set(promise, () =>
      end(
        'abandoned',
        new QuorateError('stopped', 'the worker has stopped, and the job returns to its queue'),
      ),
    )
    const timers: Timer[] = []
    if (timeoutMs < Number.POSITIVE_INFINITY)
      timers.push(
        client.time.startTimer(timeoutMs, () => {
          const error = new QuorateError('timeout', `the handler has taken more than ${timeoutMs} ms`)
          end({ error }, error)
        }),
      )
    if (state.token !== '')
      timers.push(
        client.time.startTimer(watchAfterMs, () => void this.#watchCancellation(state, promise, ended)),
      )
    const run = async (): Promise<unknown> => await settings.handler(job)
    run().then(
      () => resolve('finished'),
      (error: unknown) => resolve({ error }),
    )
    const outcome = await promise
    for (const timer of timers) timer.cancel()
    this.#handlers.delete(promise)
    return outcome
  }

  async #watchCancellation(
    state: JobState,
    outcome: Promise<Outcome>,
    ended: AbortController,
  ): Promise<void> {
    const over = new AbortController()
    void outcome.then(() => over.abort())
    const cancelled = (): void => {
      if (!over.signal.aborted) ended.abort(new QuorateError('cancelled', 'the job was cancelled'))
    }
    const close = await this.#persist(over.signal, () =>
      this.#host.store.queue.statuses.watch(state, cancelled),
    )
    await outcome
    if (typeof close === 'function') close()
  }

  /** Repeats a call on the keys until a signal is aborted, and then returns undefined. Returns the error if they are denied. */
  async #persist<Result>(
    signal: AbortSignal,
    call: () => Promise<Result>,
    other: AbortSignal = signal,
  ): Promise<Result | QuorateError | undefined> {
    do {
      try {
        const result = await call()
        this.#failures.succeeded()
        return result
      } catch (error) {
        if (lacksKeys(error)) return error
        await this.#failures.failed(error, signal, other)
      }
    } while (!signal.aborted && !other.aborted)
    return undefined
  }
}
