import { AsyncLocalStorage } from 'node:async_hooks'
import { backoffMs, randomUnit, sleep } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type JobOperation,
  type JobResult,
  type JobRun,
  jobState,
  type RetryRules,
  type RunId,
  type WorkResponse,
} from '../../etcd/codec/index.ts'
import type { Lease } from '../api/index.ts'
import { QueueFollower } from './clock-follower.ts'
import type { Job, WorkOptions } from './contract.ts'
import { textOf } from './errors.ts'
import { awaitsUpgrade, isTransient, patienceMs, retries } from './failures.ts'
import type { Queue } from './new-jobs.ts'
import { Run, type RunSettings } from './run.ts'

/** The locks of a worker that is silent for this long expire. */
const leaseTtlSeconds = 30
/** After the handlers, `stop` gives this time to the last writes. Then the locks are left to expire. */
const leaveMsMax = 5_000
/** A problem is reported when it has lasted, and again at an interval. */
const reportMs = { first: 10_000, interval: 60_000 } as const

export interface WorkerSettings
  extends Pick<RunSettings, 'handler' | 'retryIf' | 'timeoutMs'>,
    Pick<WorkOptions<unknown>, 'onError'> {
  readonly concurrency: number
  readonly retries: RetryRules
}

/** A run whose end the server has not yet confirmed. */
interface Held {
  readonly id: RunId
  /** Undefined if the worker returns the job without running it. */
  readonly run: Run | undefined
  readonly lease: Lease
  /** Resolves when the handler has ended. */
  readonly handled: Promise<unknown>
  /** Resolves when that end is reported to the server. */
  readonly reported: Promise<void>
}

/** Runs the jobs that the server hands to it, and reports how they have ended. Its lease holds their locks. */
export class Worker {
  readonly #queue: Queue
  readonly #settings: WorkerSettings
  readonly #runSettings: RunSettings
  readonly #held = new Map<number, Held>()
  readonly #joined = Promise.withResolvers<void>()
  readonly #ended = Promise.withResolvers<void>()
  readonly #over = new AbortController()
  readonly #follower: QueueFollower | undefined
  #lease: Lease | undefined
  /** Handlers that have lost their lock and still run. Each takes a slot from the next lease. */
  #orphanCount = 0
  #hasJoined = false
  /** The server cannot know the worker before its upgrade, so it is told nothing about slots. */
  #awaitsUpgrade = false
  #isStopping = false
  #reportedMs = Number.NEGATIVE_INFINITY

  constructor(queue: Queue, settings: WorkerSettings) {
    this.#queue = queue
    this.#settings = settings
    this.#follower = queue.client.link.time.testClock && new QueueFollower(queue)
    this.#runSettings = {
      ...settings,
      handler: this.#follower?.following(settings.handler) ?? settings.handler,
      report: (error, job) => this.#report(error, job),
      guarded: (what, call) => this.#guarded(what, call),
    }
  }

  /** Resolves when the worker has stopped. */
  get ended(): Promise<void> {
    return this.#ended.promise
  }

  /** Resolves when the server knows the worker, or has said that it must be upgraded first. */
  start(): Promise<void> {
    const unfollow = this.#follower && this.#queue.client.link.time.testClock?.follow(this.#follower)
    if (unfollow !== undefined) void this.ended.then(unfollow)
    void this.#work()
    return this.#joined.promise
  }

  /** Takes no more jobs, and resolves when the running ones have ended or are given up. A later call can shorten the timeout. */
  async stop(timeoutMs: number): Promise<void> {
    const { time } = this.#queue.client.link
    if (!this.#isStopping) {
      this.#isStopping = true
      this.#follower?.stop()
      this.#sendSlots(this.#lease)
    }
    const reason = new QuorateError('stopped', 'the worker has stopped, and the job returns to its queue')
    const timer = time.startTimer(timeoutMs, () => {
      for (const { run } of this.#held.values()) run?.abandon(reason)
    })
    await Promise.all(Array.from(this.#held.values(), ({ handled }) => handled))
    timer.cancel()
    void this.#leave().then(() => this.#end())
    await sleep(time, leaveMsMax, this.#over.signal)
    this.#end()
  }

  /**
   * Removes the worker from its queue. Jobs that were handed to it and have not arrived return, and do not count as interrupted.
   */
  async #leave(): Promise<void> {
    await Promise.all(Array.from(this.#held.values(), ({ reported }) => reported))
    const lease = this.#lease
    if (lease === undefined || this.#over.signal.aborted) return
    if (!this.#awaitsUpgrade) await this.#persist(() => this.#slotsOf(lease, true))
    await lease.release().catch(() => undefined)
  }

  #end(error: unknown = new QuorateError('stopped', 'the worker has stopped')): void {
    this.#over.abort()
    this.#lease?.release().catch(() => undefined)
    this.#joined.reject(error)
    this.#ended.resolve()
  }

  // ---- leases and streams -----------------------------------------------------------------------------------------

  async #work(): Promise<void> {
    const { keys, link } = this.#queue.client
    const { signal } = this.#over
    let problemSinceMs: number | undefined
    for (let failureCount = 0; !signal.aborted; failureCount++) {
      try {
        if (this.#lease === undefined && this.#isStopping) return
        if (this.#lease === undefined) this.#use(await keys.holdLease(leaseTtlSeconds))
        await this.#listen(this.#lease, () => {
          failureCount = 0
          problemSinceMs = undefined
        })
      } catch (error) {
        if (isQuorateError(error, 'lease-not-found')) this.#lose(this.#lease, error)
        if (awaitsUpgrade(error) && (!this.#hasJoined || this.#awaitsUpgrade)) {
          problemSinceMs = undefined
          this.#awaitUpgrade(error)
        } else {
          problemSinceMs ??= link.time.monotonicMs()
          const lastedMs = this.#noteProblem(error, problemSinceMs)
          if (!this.#hasJoined && (!isTransient(error) || lastedMs >= patienceMs)) return this.#end(error)
        }
        await sleep(link.time, backoffMs(retries, failureCount, randomUnit(link.entropy)), signal)
      }
    }
  }

  /**
   * Reports once that the worker waits for an upgrade. It lets `work` resolve, because a program that does not get ready could
   * hold up the upgrade of the other nodes.
   */
  #awaitUpgrade(cause: QuorateError): void {
    if (this.#awaitsUpgrade) return
    this.#awaitsUpgrade = true
    this.#join()
    const text = `the worker waits until all nodes have this release of Quorate and its queue is migrated (${cause.message})`
    this.#report(new QuorateError('cluster-version-too-low', text, { cause }), undefined)
  }

  #join(): void {
    this.#hasJoined = true
    this.#joined.resolve()
  }

  #use(lease: Lease): void {
    this.#lease = lease
    lease.signal.addEventListener('abort', () => this.#lose(lease, lease.signal.reason))
    if (this.#over.signal.aborted) this.#end()
  }

  /** Resolves when the lease is lost or the worker has ended, and rejects when the stream has. */
  #listen(lease: Lease | undefined, onResponse: () => void): Promise<void> {
    if (lease === undefined || lease.signal.aborted) return Promise.resolve()
    const { client, name } = this.#queue
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const knownRuns = [...this.#held.values()].flatMap((held) => (held.lease === lease ? held.id : []))
    const request = {
      queue: name,
      worker: lease.id,
      slots: this.#slots,
      knownRuns,
      retries: this.#settings.retries,
    }
    let isFirst = true
    const stream = client.port.work(request, {
      // A handler must not get the asynchronous context of the call that has added its job.
      onResponse: AsyncLocalStorage.bind((response) => {
        this.#awaitsUpgrade = false
        // A change of the slots may have overtaken the request.
        if (isFirst && request.slots !== this.#slots) this.#sendSlots(lease)
        isFirst = false
        onResponse()
        this.#received(lease, response)
      }),
      onEnd: reject,
    })
    const end = (): void => resolve()
    lease.signal.addEventListener('abort', end)
    return promise.finally(() => {
      lease.signal.removeEventListener('abort', end)
      stream.close()
    })
  }

  get #slots(): number {
    return this.#isStopping ? 0 : Math.max(0, this.#settings.concurrency - this.#orphanCount)
  }

  #sendSlots(lease: Lease | undefined): void {
    if (lease !== undefined && !this.#awaitsUpgrade) void this.#persist(() => this.#slotsOf(lease, false))
  }

  #slotsOf(lease: Lease, leaves: boolean): JobOperation {
    const slots = lease === this.#lease ? this.#slots : 0
    return { kind: 'slots', slots: { queue: this.#queue.name, worker: lease.id, slots, leaves } }
  }

  /**
   * Gives up a lease, and aborts its runs. The server may still know the lease after an outage, so the outcomes from before the
   * loss are still reported.
   */
  #lose(lease: Lease | undefined, cause: unknown): void {
    if (lease === undefined || lease !== this.#lease || this.#over.signal.aborted) return
    this.#lease = undefined
    const lost = [...this.#held.values()].filter((held) => held.lease === lease)
    if (lost.length === 0 && this.#isStopping) return
    this.#sendSlots(lease)
    for (const { run, handled } of lost) {
      run?.lose(lockLost(run.message.id, cause))
      this.#orphanCount++
      void handled.then(() => {
        this.#orphanCount--
        this.#sendSlots(this.#lease)
      })
    }
    const reported = Promise.all(lost.map((held) => held.reported))
    // A lease that the server has ended stops its stream and its renewals at once.
    void (isQuorateError(cause, 'lease-not-found') && !lease.signal.aborted ? Promise.resolve() : reported)
      .then(() => lease.release())
      .catch(() => undefined)
  }

  // ---- runs -------------------------------------------------------------------------------------------------------

  #received(lease: Lease, { runs, cancelled, warnings }: WorkResponse): void {
    this.#join()
    for (const message of runs)
      this.#hold(lease, message.run as RunId, this.#isStopping ? undefined : message)
    for (const id of cancelled) {
      const held = this.#held.get(id.lock)
      if (held === undefined) this.#hold(lease, id, undefined)
      else held.run?.cancel()
    }
    for (const text of warnings) this.#report(new Error(text), undefined)
  }

  #hold(lease: Lease, id: RunId, message: JobRun | undefined): void {
    const run = message && new Run(this.#queue, message, this.#runSettings)
    const release = { kind: 'release', release: id } as const
    // A handler begins after `work` has resolved, and when the worker knows of its run.
    const handled = Promise.resolve().then(async () => (run === undefined ? release : await run.run()))
    const reported = handled.then(async (outcome) => {
      await this.#reportOutcome(run, outcome)
      this.#held.delete(id.lock)
      this.#follower?.ended()
    })
    this.#follower?.began()
    this.#held.set(id.lock, { id, run, lease, handled, reported })
  }

  async #reportOutcome(run: Run | undefined, outcome: JobOperation | undefined): Promise<void> {
    const result = outcome && (await this.#persist(() => outcome))
    if (run === undefined || outcome?.kind === 'release') return
    const { id } = run.message
    if (outcome?.kind !== 'fail' && isQuorateError(result, 'invalid-argument', 'request-too-large'))
      return await this.#reportOutcome(run, run.failure(result))
    if (result === undefined || result instanceof Error) this.#report(lockLost(id, result), undefined)
    else if (outcome?.kind === 'fail' && result.state === jobState.dead)
      this.#report(
        new Error(`job ${id} is a dead letter: ${outcome.fail.error || 'the handler has thrown'}`),
        undefined,
      )
  }

  /** Repeats an operation until it has a result, the server refuses it for good, or the worker or its client has ended. */
  async #persist(operation: () => JobOperation): Promise<JobResult | QuorateError> {
    const { client } = this.#queue
    const { time, entropy } = client.link
    const beganMs = time.monotonicMs()
    for (let attempt = 0; ; attempt++) {
      try {
        return await client.writer.write(operation())
      } catch (error) {
        if (!isQuorateError(error)) throw error
        const isFinal = isQuorateError(
          error,
          'job-lock-lost',
          'invalid-argument',
          'request-too-large',
          'stopped',
        )
        if (isFinal || this.#over.signal.aborted) return error
        this.#noteProblem(error, beganMs)
        await sleep(time, backoffMs(retries, attempt, randomUnit(entropy)), this.#over.signal)
      }
    }
  }

  // ---- problems ---------------------------------------------------------------------------------------------------

  /** Reports a problem that lasts, and returns for how long it has. */
  #noteProblem(error: unknown, sinceMs: number): number {
    const nowMs = this.#queue.client.link.time.monotonicMs()
    const isLasting = nowMs - sinceMs >= reportMs.first || isQuorateError(error, 'permission-denied')
    if (isLasting && this.#hasJoined && !this.#isStopping && nowMs - this.#reportedMs >= reportMs.interval) {
      this.#reportedMs = nowMs
      this.#report(error, undefined)
    }
    return nowMs - sinceMs
  }

  #report(error: unknown, job: Job<unknown> | undefined): void {
    const { onError } = this.#settings
    if (job === undefined && this.#over.signal.aborted) return
    if (onError !== undefined) this.#guarded('onError', () => onError(error, job))
    else if (job === undefined) this.#queue.client.link.warn(`jobs ${this.#queue.name}: ${textOf(error)}`)
  }

  /** Calls a function of the user, and only warns if it throws, because that must not end the worker. */
  #guarded<T>(what: string, call: () => T): T | undefined {
    try {
      return call()
    } catch (error) {
      this.#queue.client.link.warn(`jobs ${this.#queue.name}: ${what} has thrown: ${textOf(error)}`)
      return undefined
    }
  }
}

function lockLost(id: string, cause: unknown): QuorateError {
  return new QuorateError('job-lock-lost', `job ${id} can run again, because its worker has lost the lock`, {
    cause,
  })
}
