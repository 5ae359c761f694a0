import { QuorateError } from '../../base/util/index.ts'
import type { RetryRules, WatchJobsResponse, WorkRequest, WorkResponse } from '../codec/index.ts'
import { type JobEvents, validateWork } from '../jobs/index.ts'
import type { Feed, JobCaller, Sink } from './contract.ts'
import { ignoreFailure, nodeItself, orThrow } from './job-log.ts'
import { awaitMigrations, type ServiceParts } from './service-parts.ts'
import { StatusFeed, WatchedJobs } from './status-feed.ts'
import { WorkFeed } from './work-feed.ts'

const streamsMax = 10_000
/** The rules for a worker that names none of its own. */
const defaultRetries: RetryRules = {
  attempts: 5,
  backoffMs: 1_000,
  backoffMsMax: 3_600_000,
  interruptions: 6,
}

/** Opens and ends the streams of a node: those of workers, and those of clients that wait for statuses. */
export class JobStreams {
  readonly #parts: ServiceParts
  readonly #feeds = new Set<WorkFeed | StatusFeed>()
  /** The latest stream of each worker, by the number of that worker. */
  readonly #workFeeds = new Map<number, WorkFeed>()
  readonly #watched = new WatchedJobs()
  #isStopped = false

  constructor(parts: ServiceParts) {
    this.#parts = parts
  }

  stop(): void {
    this.#isStopped = true
    for (const feed of this.#feeds) feed.fail(new QuorateError('stopped', 'the node stops'))
  }

  /** Tells the streams what a command has changed. Undefined means that a snapshot has replaced the state. */
  changed(events: JobEvents | undefined): void {
    if (events === undefined)
      for (const feed of this.#feeds)
        feed.fail(new QuorateError('leader-changed', 'a snapshot has replaced the jobs'))
    else {
      for (const [worker, each] of events.workers) this.#workFeeds.get(worker)?.changed(each)
      this.#watched.changed(events.jobs, this.#parts.node.core.jobs, this.#parts.node.time.wallMs())
    }
  }

  /** See `JobService.work`. */
  work(caller: JobCaller, given: WorkRequest, sink: Sink<WorkResponse>): Feed {
    const { attempts, interruptions, ...backoff } = given.retries ?? defaultRetries
    const retries = {
      ...backoff,
      attempts: attempts || defaultRetries.attempts,
      interruptions: interruptions || defaultRetries.interruptions,
    }
    const request = { ...given, retries }
    let checkedVersion = -1
    const checkPermission = (): void => {
      const checks = this.#parts.permissions.of(caller)
      if (checkedVersion === this.#parts.permissions.version) return
      checks?.use('work', request.queue)
      checks?.lease(request.worker)
      checkedVersion = this.#parts.permissions.version
    }
    const feed = new WorkFeed({
      log: this.#parts.log,
      request,
      sink,
      checkPermission,
      ended: () => this.#detach(feed, request),
    })
    const attach = async (): Promise<void> => {
      validateWork(request)
      await awaitMigrations(this.#parts.topics, caller, [request.queue])
      const { results } = await this.#parts.log.propose(caller, () => {
        checkPermission()
        return { task: { kind: 'attach', attach: { ...request, knownRuns: [] } } }
      })
      const stream = orThrow(results[0])?.count ?? 0
      const worker = await this.#parts.log.read(
        (jobs) => jobs.worker(request.queue, request.worker)?.number ?? 0,
      )
      feed.attached = { worker, stream }
      if (feed.isClosed) return this.#detach(feed, request)
      this.#workFeeds.get(worker)?.changed()
      this.#workFeeds.set(worker, feed)
      feed.changed()
    }
    this.#open(feed, attach)
    return feed
  }

  /** Tells the state machine that a stream has ended. Its worker then gets no more jobs, and keeps those that it has. */
  #detach(feed: WorkFeed, { queue, worker: lease }: WorkRequest): void {
    this.#feeds.delete(feed)
    if (feed.attached === undefined) return
    const { worker, stream } = feed.attached
    if (this.#workFeeds.get(worker) === feed) this.#workFeeds.delete(worker)
    if (this.#isStopped) return
    const task = { kind: 'detach', detach: { queue, worker: lease, lock: stream } } as const
    this.#parts.log.propose(nodeItself, () => ({ task })).catch(ignoreFailure)
  }

  /** See `JobService.watch`. */
  watch(caller: JobCaller, sink: Sink<WatchJobsResponse>): Feed & Pick<StatusFeed, 'change'> {
    const prepare = async (queues: ReadonlySet<string>): Promise<void> => {
      await awaitMigrations(this.#parts.topics, caller, queues)
      await this.#parts.log.catchUp(caller)
    }
    const permissions = (): ((queue: string) => void) => {
      const checks = this.#parts.permissions.of(caller)
      return (queue) => checks?.use('status', queue)
    }
    const options = { log: this.#parts.log, time: this.#parts.node.time, sink, prepare, permissions }
    const feed: StatusFeed = new StatusFeed(
      { ...options, ended: () => this.#feeds.delete(feed) },
      this.#watched,
    )
    this.#open(feed, async () => undefined)
    return feed
  }

  /** Registers a feed and calls `begin`. A failure reaches the sink only after the caller has got its feed. */
  #open(feed: WorkFeed | StatusFeed, begin: () => Promise<void>): void {
    const open = async (): Promise<void> => {
      if (this.#isStopped) throw new QuorateError('stopped', 'the node stops')
      if (this.#feeds.size >= streamsMax)
        throw new QuorateError('overloaded', `${streamsMax} streams of jobs are open`)
      this.#feeds.add(feed)
      await begin()
    }
    open().catch((error: unknown) => feed.fail(error))
  }
}
