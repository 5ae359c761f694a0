import { sleep, type Timer } from '../../base/io/index.ts'
import { copyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { FailRun, JobChild, JobOperation, JobRun, JobWait, RunId } from '../../etcd/codec/index.ts'
import { jobLimits, shortened } from '../../etcd/jobs/index.ts'
import { type OpenTransaction, refuseOptions } from '../api/index.ts'
import { isTraced, traceProcess } from '../tracing/index.ts'
import type { Job, RunningJob, TransactionKeys, WorkOptions } from './contract.ts'
import { stackOf, textOf } from './errors.ts'
import { isClusterFailure } from './failures.ts'
import type { Queue } from './new-jobs.ts'
import { callable, delay, jsonOf } from './options.ts'
import { type StepHost, Steps } from './steps.ts'
import { TransactionJobs } from './transaction.ts'

/** The time in which a handler can undo its work after the worker has given it up. */
const cleanUpMs = 2_000
const progressEveryMs = 100

export interface RunSettings extends Pick<WorkOptions<unknown>, 'retryIf' | 'timeoutMs'> {
  handler(job: RunningJob<unknown>): unknown
  report(error: unknown, job?: Job<unknown>): void
  /** Calls a function of the user, whose error must not end the worker. */
  guarded<T>(what: string, call: () => T): T | undefined
}

/** How a handler has ended, or why the worker no longer waits for it. */
type Ending =
  | { readonly result: unknown }
  /** With `step`, a retry would get the same error from that step. */
  | { readonly error: unknown; readonly step?: string | undefined }
  | { readonly waits: readonly JobWait[] }
  | 'abandoned'

/** What `job.retryAfter` returns. */
class RetryRequest extends Error {
  override readonly name = 'RetryRequest'
  readonly delayMs: number

  constructor(delayMs: number) {
    super(`the handler has asked for a retry after ${delayMs} ms`)
    this.delayMs = delayMs
  }
}

/** One delivery of a job to a handler: its signal, its progress, its commit, and what its end means. */
export class Run implements StepHost {
  readonly queue: Queue
  readonly message: JobRun
  readonly #id: RunId
  readonly #settings: RunSettings
  readonly #ending = Promise.withResolvers<Ending>()
  /** This and the steps are created on demand, because most handlers use neither. */
  #aborted: AbortController | undefined
  #steps: Steps | undefined
  #unsentProgress: string | undefined
  #isSendingProgress = false
  #timers: Timer[] | undefined
  #committing: Promise<unknown> | undefined
  /** The errors with which the cluster has failed the calls of this run. They use up no attempt. */
  #clusterErrors: Set<unknown> | undefined
  #sleepsIn: readonly JobWait[] | undefined
  #isCommitted = false
  /** The server has refused a change because the job is cancelled, so the work of the handler is incomplete. */
  #isRefused = false
  #isAbandoned = false
  #isLost = false
  #isOver = false

  constructor(queue: Queue, message: JobRun, settings: RunSettings) {
    this.queue = queue
    this.message = message
    this.#id = message.run as RunId
    this.#settings = settings
  }

  /**
   * Runs the handler, and resolves with what the worker has to report. That is undefined if the lock is lost: the job then
   * returns to its queue when the lease ends.
   */
  async run(): Promise<JobOperation | undefined> {
    let job: RunningJob<unknown>
    try {
      job = this.#jobOf(this.queue.codec.decode(copyBytes(this.message.data)))
    } catch (error) {
      return this.#failure(error, {
        error: `its data cannot be decoded: ${textOf(error)}`,
        isPermanent: true,
      })
    }
    const ending = await (isTraced() ? this.#handleTraced(job) : this.#handle(job))
    this.#isOver = true
    for (const timer of this.#timers ?? []) timer.cancel()
    void this.#sendProgress()
    return this.#outcomeOf(ending, job)
  }

  /**
   * Aborts the handler because its job is cancelled. The server can send the same notice for a job that this run has finished
   * with a commit, so the outcome of a commit that is under way decides.
   */
  cancel(): void {
    if (this.#committing !== undefined) void this.#committing.then(() => this.cancel())
    else if (!this.#isCommitted) this.#abort(new QuorateError('cancelled', 'the job was cancelled'))
  }

  /** Aborts the handler because the lock of this run may be lost. */
  lose(reason: QuorateError): void {
    this.#isLost = true
    this.#abort(reason)
  }

  /** Aborts the handler, and lets the job return to its queue. */
  abandon(reason: QuorateError): void {
    this.#isAbandoned = true
    this.#abort(reason)
    this.#after(cleanUpMs, () => this.#ending.resolve('abandoned'))
  }

  get isAbandoned(): boolean {
    return this.#isAbandoned
  }

  get #controller(): AbortController {
    this.#aborted ??= new AbortController()
    return this.#aborted
  }

  #abort(reason: unknown): void {
    if (!this.#isOver) this.#controller.abort(reason)
  }

  #after(delayMs: number, act: () => void): void {
    this.#timers ??= []
    if (!this.#isOver) this.#timers.push(this.queue.client.link.time.startTimer(delayMs, act))
  }

  // ---- the handler ------------------------------------------------------------------------------------------------

  #jobOf(data: unknown): RunningJob<unknown> {
    const { id, key, attempt, scheduledMs } = this.message
    const controller = (): AbortController => this.#controller
    const steps = (): Steps => {
      this.#steps ??= new Steps(this)
      return this.#steps
    }
    const job = {
      id,
      data,
      attempt,
      get signal(): AbortSignal {
        return controller().signal
      },
      progress: (value: unknown, options?: unknown): void => {
        refuseOptions('progress', options)
        this.#setProgress(value)
      },
      commit: (work: (keys: TransactionKeys) => Promise<unknown>, options?: unknown) => {
        refuseOptions('commit', options)
        return steps().order.add(async () => {
          const result = await this.#commit(work)
          return { outcome: () => result }
        })
      },
      retryAfter: (delayMs: number): Error => new RetryRequest(delay(delayMs, 'retryAfter: the time')),
      step: (name: string, work: () => unknown) => steps().step(name, work),
      commitStep: (name: string, work: (keys: TransactionKeys) => Promise<unknown>) =>
        steps().commitStep(name, work),
      sleep: (name: string, delayMs: number) => steps().sleep(name, delayMs),
      waitForEvent: (name: string, options: unknown) => steps().waitForEvent(name, options),
      children: (name: string, queue: object, jobs: unknown, options: unknown) =>
        steps().children(name, queue, jobs, options),
    }
    if (key !== '') Object.assign(job, { key })
    if (scheduledMs > 0) Object.assign(job, { scheduledMs })
    return job as RunningJob<unknown>
  }

  /**
   * Resolves with how the handler has ended. It keeps its slot until it returns or its time is over, so that no more run than the
   * user allows.
   */
  #handle(job: RunningJob<unknown>): Promise<Ending> {
    const { handler, timeoutMs } = this.#settings
    const settle = (ending: Ending): void => this.#ending.resolve(this.#isAbandoned ? 'abandoned' : ending)
    if (timeoutMs !== undefined)
      this.#after(timeoutMs, () => {
        const error = new QuorateError('timeout', `the handler has taken more than ${timeoutMs} ms`)
        settle({ error })
        this.#abort(error)
      })
    const handle = async (): Promise<unknown> => {
      const result = await handler(job)
      if (this.#steps !== undefined && this.#sleepsIn === undefined) await this.#steps.order.finish()
      return result
    }
    const ended = (ending: Ending): void => {
      const isAborted =
        ending !== 'abandoned' && 'error' in ending && ending.error === this.#aborted?.signal.reason
      if (this.#sleepsIn !== undefined && !isAborted) this.#settings.report(this.#wentOn(), job)
      settle(ending)
    }
    handle().then(
      (result) => ended({ result }),
      (error: unknown) => ended(this.#steps?.causeOf(error) ?? { error }),
    )
    return this.#ending.promise
  }

  /** Returns the error for a handler that has ended although its job is asleep. */
  #wentOn(): QuorateError {
    const names = this.#sleepsIn?.map(({ name }) => name).join(', ')
    const text = `the handler has gone on while its job sleeps in ${names}; beside an open wait, await other work only in a step`
    return new QuorateError('invalid-argument', text)
  }

  /** Like `#handle`, within a span. The span ends with the run, which can be before the handler returns. */
  #handleTraced(job: RunningJob<unknown>): Promise<Ending> {
    return traceProcess(this.queue.destination, {
      headers: this.message.headers.map(({ name, value }) => [name, value] as const),
      facts: { 'message.id': job.id, 'quorate.attempt': job.attempt },
      work: () => this.#handle(job),
      errorIn(ending) {
        if (ending === 'abandoned') return job.signal.reason
        return 'error' in ending && !(ending.error instanceof RetryRequest)
          ? (ending.error ?? 'thrown')
          : undefined
      },
    })
  }

  suspend(waits: readonly JobWait[]): void {
    if (this.#isOver) return
    this.#sleepsIn = waits
    this.#ending.resolve(this.#isAbandoned ? 'abandoned' : { waits })
    this.#abort(new QuorateError('cancelled', 'the job sleeps, and its handler will run again'))
  }

  fail(error: unknown): void {
    this.#ending.resolve({ error })
    this.#abort(error)
  }

  #outcomeOf(ending: Ending, job: RunningJob<unknown>): JobOperation | undefined {
    const run = this.#id
    const isThrown = ending !== 'abandoned' && 'error' in ending
    if (isThrown && !(ending.error instanceof RetryRequest)) this.#settings.report(ending.error, job)
    if (ending === 'abandoned' || this.#isCommitted || this.#isRefused)
      return { kind: 'release', release: run }
    if ('waits' in ending) return { kind: 'suspend', suspend: { run, waits: ending.waits } }
    // The server may still know the lock, but a handler whose signal has aborted may have returned without doing its work.
    if (this.#isLost) return undefined
    if ('error' in ending) return this.#afterError(ending.error, ending.step, job)
    // The handler has caught the failure of its commit, and the job must not finish without those keys.
    const caught = this.#clusterErrors?.values().find((error) => !isQuorateError(error, 'conflict'))
    if (caught !== undefined) return this.#failure(caught, { keepsAttempt: true })
    try {
      return this.#finish(ending.result)
    } catch (error) {
      // A retry would repeat the work, and end in the same way.
      return this.#failure(error, { isPermanent: true })
    }
  }

  #afterError(error: unknown, step: string | undefined, job: RunningJob<unknown>): JobOperation {
    if (error instanceof RetryRequest)
      return this.#failure(error, { keepsAttempt: true, delayMs: error.delayMs, stack: '' })
    if (step !== undefined) return this.#failure(error, { isPermanent: true, step })
    if (this.isClusterError(error)) return this.#failure(error, { keepsAttempt: true })
    const { guarded, retryIf } = this.#settings
    return this.#failure(error, { isPermanent: guarded('retryIf', () => retryIf?.(error, job)) === false })
  }

  /** Returns what to report instead of an outcome that the server has refused. */
  failure(error: unknown): JobOperation {
    return this.#failure(error, { isPermanent: true })
  }

  #failure(thrown: unknown, fields: Partial<FailRun>): JobOperation {
    const {
      error = textOf(thrown),
      stack = stackOf(thrown),
      isPermanent = false,
      keepsAttempt = false,
      delayMs,
      step = '',
    } = fields
    const texts = {
      error: shortened(error, jobLimits.errorLength),
      stack: shortened(stack, jobLimits.stackLength),
    }
    return { kind: 'fail', fail: { run: this.#id, ...texts, isPermanent, keepsAttempt, delayMs, step } }
  }

  /** Returns the operation that finishes the job with this result. Errors: `invalid-argument`, `request-too-large`. */
  #finish(value: unknown): JobOperation {
    const result = this.queue.keepsResults ? jsonOf(value, 'its result', jobLimits.valueBytes) : undefined
    return { kind: 'finish', finish: { run: this.#id, result } }
  }

  // ---- progress ---------------------------------------------------------------------------------------------------

  #setProgress(value: unknown): void {
    const text = jsonOf(value, 'progress: the value', jobLimits.progressBytes)
    if (this.#isOver || this.#isCommitted) return
    this.#unsentProgress = text
    if (!this.#isSendingProgress) void this.#keepSendingProgress()
  }

  async #keepSendingProgress(): Promise<void> {
    this.#isSendingProgress = true
    while (this.#unsentProgress !== undefined)
      await Promise.all([this.#sendProgress(), sleep(this.queue.client.link.time, progressEveryMs)])
    this.#isSendingProgress = false
  }

  /** Sends the latest progress, if it is unsent. A failure is ignored, because the job does not depend on it. */
  #sendProgress(): Promise<unknown> | undefined {
    const value = this.#unsentProgress
    if (value === undefined) return undefined
    this.#unsentProgress = undefined
    return this.queue.client.writer
      .write({ kind: 'progress', progress: { run: this.#id, value } })
      .catch(() => undefined)
  }

  // ---- transactions -----------------------------------------------------------------------------------------------

  requireLock(): void {
    if (this.#isCommitted)
      throw new QuorateError('cancelled', `nothing was changed, because job ${this.message.id} is finished`)
    // A handler that takes the stop of its worker for a failure must not record a compensation.
    if (this.#isOver || this.#isLost || this.#isAbandoned)
      throw new QuorateError(
        'job-lock-lost',
        `nothing was changed, because this run of job ${this.message.id} is over`,
      )
  }

  async transact<Result>(
    work: (keys: TransactionKeys) => Promise<Result>,
    operationOf: (result: Result) => JobOperation,
  ): Promise<Result> {
    const { client } = this.queue
    let isSent = false
    try {
      return await client.keys.runTransaction(async (keys) => {
        isSent = false
        this.requireLock()
        const transaction = keys as unknown as OpenTransaction
        const result = await Promise.try(work, keys).catch((error: unknown) => {
          // The handler's own work can throw the same codes, and that must use up attempts.
          if (transaction.hasFailedWith(error)) this.#noteClusterError(error)
          throw error
        })
        this.requireLock()
        TransactionJobs.of(transaction, client).operations.push(operationOf(result))
        isSent = true
        return result
      })
    } catch (error) {
      if (isSent || isQuorateError(error, 'conflict')) this.#noteRefusal(error)
      throw error
    }
  }

  async write(operation: JobOperation): Promise<void> {
    try {
      await this.queue.client.writer.write(operation)
    } catch (error) {
      this.#noteRefusal(error)
      throw error
    }
  }

  async readChildren(step: string, first: number): Promise<readonly JobChild[]> {
    const request = { queue: this.queue.name, number: this.message.number, step, first, limit: 0 }
    try {
      return (await this.queue.client.read('children', request)).children
    } catch (error) {
      this.#noteClusterError(error)
      throw error
    }
  }

  isClusterError(error: unknown): boolean {
    return this.#clusterErrors?.has(error) === true
  }

  #noteClusterError(error: unknown): void {
    if (!isClusterFailure(error)) return
    this.#clusterErrors ??= new Set()
    this.#clusterErrors.add(error)
  }

  #noteRefusal(error: unknown): void {
    this.#noteClusterError(error)
    this.#isRefused ||= isQuorateError(error, 'cancelled')
  }

  #commit(work: (keys: TransactionKeys) => Promise<unknown>): Promise<unknown> {
    const earlier = this.#committing
    const commit = async (): Promise<unknown> => {
      callable(work, 'commit: the function')
      await Promise.all([earlier, this.#sendProgress()])
      const result = await this.transact(work, (value) => this.#finish(value))
      this.#isCommitted = true
      return result
    }
    const committing = commit().finally(() => {
      if (this.#committing === settled) this.#committing = undefined
    })
    const settled = committing.catch(() => undefined)
    this.#committing = settled
    return committing
  }
}
