import type { Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type JobChange,
  type JobName,
  type JobStatus,
  type JobWatch,
  jobState,
  type WatchJobsRequest,
  type WatchJobsResponse,
} from '../codec/index.ts'
import { type JobReads, jobLimits } from '../jobs/index.ts'
import type { Feed, Sink } from './contract.ts'
import type { JobLog } from './job-log.ts'

/** Limits the watches of all streams of a node together, and those of one stream. */
const watchedMax = { ofNode: 1_000_000, ofStream: 250_000 } as const
const response = { bytesMax: 1024 * 1024, countMax: 1_000 } as const
/** A stream ends if its client has left so many bytes of final statuses unread. The client then opens another. */
const unreadBytesMax = 64 * 1024 * 1024

const keyOf = ({ queue, id }: JobName): string => `${queue} ${id}`
const isFinal = (status: JobStatus | undefined): boolean =>
  status === undefined || status.state >= jobState.finished
const sizeOf = ({ status }: JobChange): number =>
  256 +
  (status === undefined ? 0 : (status.result?.length ?? 0) + status.progress.length + status.error.length)

export interface StatusFeedOptions {
  readonly log: JobLog
  readonly time: Time
  readonly sink: Sink<WatchJobsResponse>
  /** Resolves when this replica may show the statuses of these queues. */
  prepare(queues: ReadonlySet<string>): Promise<void>
  /** Returns a function that throws unless the client may see the statuses of a queue. */
  permissions(): (queue: string) => void
  ended(): void
}

interface Watch extends JobWatch {
  readonly feed: StatusFeed
  /** The final status, kept until it is sent. Earlier ones are not kept: the current one is read when the stream can send. */
  final: JobChange | undefined
}

/** The watches of each job. */
export class WatchedJobs {
  readonly watches: Map<string, Set<Watch>> = new Map()
  count = 0

  /** Runs at the end of a command, so that a later job with the same id cannot hide the end of this one. */
  changed(names: readonly JobName[], jobs: JobReads, nowMs: number): void {
    if (this.count === 0) return
    for (const name of names) {
      const watches = this.watches.get(keyOf(name))
      if (watches === undefined) continue
      const status = jobs.status(name, nowMs)
      for (const watch of [...watches]) watch.feed.changed(watch, status)
    }
  }
}

/**
 * One stream for all jobs that a client waits for. It sends the status of a job when the client names it, and after changes. A
 * slow client gets only the newest one. A status is final if its job is over or missing, and ends the watch.
 */
export class StatusFeed implements Feed {
  readonly #options: StatusFeedOptions
  readonly #all: WatchedJobs
  readonly #watched = new Map<number, Watch>()
  readonly #unsent = new Set<Watch>()
  #unsentBytes = 0
  /** The latest request. The next one waits for it, so that they take effect in their order. */
  #lastRequest: Promise<void> = Promise.resolve()
  #isScheduled = false
  #isBlocked = false
  #isClosed = false

  constructor(options: StatusFeedOptions, all: WatchedJobs) {
    this.#options = options
    this.#all = all
  }

  /** Resolves when the request has taken effect, or has ended the stream. */
  change({ add, remove }: WatchJobsRequest): Promise<void> {
    const prepared = this.#options.prepare(new Set(add.map(({ queue }) => queue)))
    this.#lastRequest = Promise.all([prepared, this.#lastRequest])
      .then(() => {
        for (const { watchId } of remove) this.#drop(this.#watched.get(watchId))
        for (const watch of this.#isClosed ? [] : add) this.#watch(watch)
      })
      .catch((error: unknown) => this.fail(error))
    return this.#lastRequest
  }

  changed(watch: Watch, status: JobStatus | undefined, error?: JobChange['error']): void {
    if (isFinal(status)) {
      this.#unlist(watch)
      watch.final = { watchId: watch.watchId, status, error }
      this.#unsentBytes += sizeOf(watch.final)
    }
    this.#unsent.add(watch)
    this.#schedule()
    if (this.#unsentBytes > unreadBytesMax)
      this.fail(new QuorateError('leader-changed', 'the client has not read the statuses of its jobs'))
  }

  resume(): void {
    this.#isBlocked = false
    this.#schedule()
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    for (const watch of this.#watched.values()) this.#drop(watch)
    this.#options.ended()
  }

  fail(error: unknown): void {
    if (this.#isClosed) return
    this.close()
    this.#options.sink.fail(error)
  }

  #watch({ watchId, queue, id }: JobWatch): void {
    if (queue.length + id.length > 4 * jobLimits.textLength)
      throw new QuorateError('invalid-argument', 'no job has so long a name')
    this.#drop(this.#watched.get(watchId))
    const watch: Watch = { watchId, queue, id, feed: this, final: undefined }
    this.#watched.set(watchId, watch)
    if (this.#all.count >= watchedMax.ofNode || this.#watched.size > watchedMax.ofStream) {
      const message = `a client can wait for ${watchedMax.ofStream} jobs, and all clients of a node for ${watchedMax.ofNode}`
      this.changed(watch, undefined, { code: 'overloaded', message })
      return
    }
    const watches = this.#all.watches.get(keyOf(watch)) ?? new Set()
    this.#all.watches.set(keyOf(watch), watches.add(watch))
    this.#all.count++
    this.#unsent.add(watch)
    this.#schedule()
  }

  /** Stops the changes of its job from reaching the watch, whose final status may still be unsent. */
  #unlist(watch: Watch): void {
    const watches = this.#all.watches.get(keyOf(watch))
    if (watches?.delete(watch) !== true) return
    if (watches.size === 0) this.#all.watches.delete(keyOf(watch))
    this.#all.count--
  }

  #drop(watch: Watch | undefined): void {
    if (watch === undefined) return
    this.#unlist(watch)
    this.#watched.delete(watch.watchId)
    this.#unsent.delete(watch)
    if (watch.final !== undefined) this.#unsentBytes -= sizeOf(watch.final)
  }

  #schedule(wait: Promise<void> = Promise.resolve()): void {
    if (this.#isScheduled || this.#isBlocked || this.#unsent.size === 0) return
    this.#isScheduled = true
    wait
      .then(() => this.#options.log.read((jobs) => this.#send(jobs)))
      .catch((error: unknown) => this.fail(error))
  }

  #send(jobs: JobReads): void {
    this.#isScheduled = false
    if (this.#isClosed) return
    const { sink, time, permissions } = this.#options
    const check = permissions()
    const changes: JobChange[] = []
    let bytes = 0
    for (const watch of this.#unsent) {
      if (changes.length === response.countMax || bytes > response.bytesMax) break
      const { watchId, queue, final } = watch
      const change = permitted(
        final ?? { watchId, status: jobs.status(watch, time.wallMs()), error: undefined },
        () => check(queue),
      )
      this.#unsent.delete(watch)
      if (isFinal(change.status)) this.#drop(watch)
      changes.push(change)
      bytes += sizeOf(change)
    }
    if (changes.length > 0) this.#isBlocked = !sink.send({ changes })
    if (this.#unsent.size > 0) this.#schedule(time.yieldTurn())
  }
}

/** Returns the change, or the refusal in its place if the client may not see it. */
function permitted(change: JobChange, check: () => void): JobChange {
  try {
    check()
    return change
  } catch (error) {
    if (!isQuorateError(error, 'permission-denied')) throw error
    return { watchId: change.watchId, status: undefined, error: { code: error.code, message: error.message } }
  }
}
