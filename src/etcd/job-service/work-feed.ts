import { QuorateError } from '../../base/util/index.ts'
import type { JobRun, RunId, WorkRequest, WorkResponse } from '../codec/index.ts'
import type { JobReads } from '../jobs/index.ts'
import type { Feed, Sink } from './contract.ts'
import type { JobLog } from './job-log.ts'

/** A response ends after the run with which it has passed this size. */
const responseBytesMax = 1024 * 1024

export interface WorkFeedOptions {
  readonly log: JobLog
  readonly request: WorkRequest
  readonly sink: Sink<WorkResponse>
  /** Throws if the client may no longer work. */
  checkPermission(): void
  /** Called once, when the stream has ended. */
  ended(): void
}

/**
 * The stream of one worker. The state machine hands out the jobs, and this only tells the worker of them, in the order of their
 * locks. So any node can serve it, and a new stream misses nothing.
 */
export class WorkFeed implements Feed {
  /** The numbers of the worker and of this stream in the state. Undefined until the worker is attached. */
  attached: { readonly worker: number; readonly stream: number } | undefined
  readonly #options: WorkFeedOptions
  /** The locks of the runs that the worker has got from an earlier stream. They are not sent again. */
  readonly #knownLocks: Set<number>
  /** The worker has been told of all runs up to this lock. */
  #lastLock = 0
  #cancelled: RunId[] = []
  #warnings: string[] = []
  #hasSent = false
  #isScheduled = false
  #isBlocked = false
  #isClosed = false

  constructor(options: WorkFeedOptions) {
    this.#options = options
    this.#knownLocks = new Set(options.request.knownRuns.map(({ lock }) => lock))
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Schedules a response, because a command has changed the worker. It is sent when that command is fully applied. */
  changed(events?: { readonly cancelled: readonly RunId[]; readonly warnings: readonly string[] }): void {
    for (const run of events?.cancelled ?? []) if (run.lock <= this.#lastLock) this.#cancelled.push(run)
    if (!this.#isBlocked) this.#warnings.push(...(events?.warnings ?? []))
    if (this.#isScheduled || this.#isBlocked) return
    this.#isScheduled = true
    Promise.resolve()
      .then(() => this.#options.log.read((jobs) => this.#send(jobs)))
      .catch((error: unknown) => this.fail(error))
  }

  resume(): void {
    this.#isBlocked = false
    if (this.attached !== undefined) this.changed()
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#options.ended()
  }

  fail(error: unknown): void {
    if (this.#isClosed) return
    this.close()
    this.#options.sink.fail(error)
  }

  #send(jobs: JobReads): void {
    this.#isScheduled = false
    if (this.#isClosed) return
    const { request, sink, checkPermission } = this.#options
    checkPermission()
    const worker = jobs.worker(request.queue, request.worker)
    if (worker === undefined) throw new QuorateError('lease-not-found', 'the lease of this worker has ended')
    if (worker.stream !== this.attached?.stream)
      throw new QuorateError('leader-changed', 'another stream of this worker has replaced this one')
    const runs: JobRun[] = []
    let bytes = 0
    for (const { lock, isOver, run } of jobs.runsOf(worker, request.queue, this.#lastLock)) {
      const isKnown = this.#knownLocks.has(lock)
      if (bytes > responseBytesMax || (run === undefined && !isOver && !isKnown)) break
      this.#lastLock = lock
      if (isOver) this.#cancelled.push({ queue: request.queue, worker: request.worker, lock })
      if (run === undefined || isKnown) continue
      runs.push(run)
      bytes += run.steps.reduce((sum, { value = '' }) => sum + value.length, run.data.length)
    }
    const response = { runs, cancelled: this.#cancelled, warnings: this.#warnings }
    if (this.#hasSent && runs.length + response.cancelled.length + response.warnings.length === 0) return
    this.#hasSent = true
    this.#cancelled = []
    this.#warnings = []
    this.#isBlocked = !sink.send(response)
    if (bytes > responseBytesMax) this.changed()
  }
}
