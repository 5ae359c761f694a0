import { QuorateError } from '../../base/util/index.ts'
import {
  type CopiedJobs,
  type DescribeQueuesRequest,
  type DescribeQueuesResponse,
  type GetJobRequest,
  type GetJobResponse,
  type InspectJobRequest,
  type InspectJobResponse,
  type JobChildrenRequest,
  type JobChildrenResponse,
  type JobOperation,
  type JobResult,
  jobState,
  type ListJobsRequest,
  type ListJobsResponse,
  type QueueInfo,
  type RestoreCommand,
  type RestoreQueueResponse,
  type WatchJobsResponse,
  type WorkRequest,
  type WorkResponse,
} from '../codec/index.ts'
import { type JobReads, jobLimits, validateQueueName, validateRestore, within } from '../jobs/index.ts'
import type { TransactionOperation } from '../mvcc/index.ts'
import type { Feed, JobCaller, JobNode, JobTopics, JobWriteOptions, Sink } from './contract.ts'
import { JobClock } from './job-clock.ts'
import { JobLog, nodeItself, orThrow } from './job-log.ts'
import { calendarOf } from './occurrences.ts'
import { JobPermissions, mayUse, type Use } from './permissions.ts'
import { awaitMigrations, type ServiceParts } from './service-parts.ts'
import type { StatusFeed } from './status-feed.ts'
import { JobStreams } from './streams.ts'
import { JobWrites } from './writes.ts'

const queuesPerSlice = 64

/** The job queues of one voter, for all of its clients: those of gRPC, the program that embeds it, and the web console. */
export class JobService {
  readonly #parts: ServiceParts
  readonly #writes: JobWrites
  readonly #streams: JobStreams
  readonly #clock: JobClock

  constructor(node: JobNode, topics: JobTopics) {
    this.#parts = { node, topics, log: new JobLog(node), permissions: new JobPermissions(node) }
    this.#writes = new JobWrites(this.#parts)
    this.#streams = new JobStreams(this.#parts)
    this.#clock = new JobClock(node, this.#parts.log)
    node.core.followJobs((events) => {
      this.#streams.changed(events)
      this.#clock.changed()
    })
  }

  get quotaBytes(): number {
    return this.#parts.node.quotaBytes
  }

  stop(): void {
    this.#clock.stop()
    this.#streams.stop()
  }

  // ---- writes ---------------------------------------------------------------------------------------------

  /**
   * Resolves with a result for each operation, which may be an error. A transaction has none if its compares or expectations do
   * not hold, and only one if it is refused. Errors: those of a proposal and of the session.
   */
  write(
    caller: JobCaller,
    operations: readonly JobOperation[],
    options?: JobWriteOptions,
  ): Promise<readonly JobResult[]> {
    return this.#writes.write(caller, operations, options)
  }

  /**
   * For the node itself: adds jobs with their states, and changes keys with them. Resolves with false if the positions or the
   * compares do not hold. With `isOverQuota`, only a shortage refuses it. Errors: `disk-full`, and those of a proposal.
   */
  async copy(
    copy: CopiedJobs,
    options: { transaction?: TransactionOperation | undefined; isOverQuota?: boolean } = {},
  ): Promise<boolean> {
    const { transaction, isOverQuota = false } = options
    const { results } = await this.#parts.log.propose(nodeItself, () => ({
      task: { kind: 'copy', copy },
      keys: transaction && { transaction, additions: [] },
      ...(isOverQuota && { bytesMax: Number.MAX_SAFE_INTEGER }),
    }))
    return orThrow(results[0])?.changed === true
  }

  /**
   * Applies one step of the restore of a queue, and resolves with its progress. A step without a source only reads that. The
   * caller must have checked that the client is root. Errors: its refusal, those of a proposal.
   */
  async restore(caller: JobCaller, step: RestoreCommand): Promise<RestoreQueueResponse> {
    validateRestore(step)
    for (const entry of step.entries) if (entry.kind === 'schedule') calendarOf(entry.schedule)
    await awaitMigrations(this.#parts.topics, caller, [step.queue])
    if (step.source === '') await this.#parts.log.catchUp(caller)
    else
      orThrow(
        (await this.#parts.log.propose(caller, () => ({ task: { kind: 'restore', restore: step } })))
          .results[0],
      )
    return await this.#parts.log.read((jobs) => ({
      ...jobs.restoreProgress(step.queue),
      quotaBytes: this.#parts.node.quotaBytes,
    }))
  }

  // ---- streams --------------------------------------------------------------------------------------------

  /** Registers a worker, and sends it its runs. The first response confirms the registration, and may be empty. */
  work(caller: JobCaller, request: WorkRequest, sink: Sink<WorkResponse>): Feed {
    return this.#streams.work(caller, request, sink)
  }

  /** Opens a stream of statuses. The client names its jobs with `change`. */
  watch(caller: JobCaller, sink: Sink<WatchJobsResponse>): Feed & Pick<StatusFeed, 'change'> {
    return this.#streams.watch(caller, sink)
  }

  // ---- reads, which are linearizable ----------------------------------------------------------------------

  get(caller: JobCaller, request: GetJobRequest): Promise<GetJobResponse> {
    return this.#read(caller, 'status', request.queue, (jobs, nowMs) => ({
      status: jobs.status(request, nowMs),
    }))
  }

  async list(caller: JobCaller, request: ListJobsRequest): Promise<ListJobsResponse> {
    within('state', request.state, jobState.waiting, jobState.dead)
    within('limit', request.limit, 0, jobLimits.listed)
    within('dataBytesMax', request.dataBytesMax ?? 0, 0)
    const limit = request.limit || 100
    return await this.#read(caller, 'data', request.queue, (jobs, nowMs) =>
      jobs.list({ ...request, limit }, nowMs),
    )
  }

  inspect(caller: JobCaller, request: InspectJobRequest): Promise<InspectJobResponse> {
    return this.#read(caller, 'data', request.queue, (jobs, nowMs) => jobs.inspect(request, nowMs))
  }

  async children(caller: JobCaller, request: JobChildrenRequest): Promise<JobChildrenResponse> {
    within('the length of a step', request.step.length, 1, jobLimits.textLength)
    within('first', request.first, 0)
    within('limit', request.limit, 0, jobLimits.listed)
    const limit = request.limit || jobLimits.listed
    return await this.#read(caller, 'data', request.queue, (jobs) => ({
      children: jobs.children({ ...request, limit }),
    }))
  }

  /** Without a name, it describes all queues that the client may see, in the order of their names. */
  async describe(caller: JobCaller, request: DescribeQueuesRequest): Promise<DescribeQueuesResponse> {
    const { time, quotaBytes } = this.#parts.node
    within('keysMax', request.keysMax, 0, jobLimits.listed)
    if (request.queue === '' && (request.withSettings || request.keysMax > 0))
      throw new QuorateError('invalid-argument', 'settings and keys need the name of a queue')
    if (request.queue !== '') {
      const use = request.keysMax > 0 ? 'data' : request.withSettings ? 'status' : 'count'
      return await this.#read(caller, use, request.queue, (jobs, nowMs) => {
        const queue = jobs.queue(request.queue)
        return {
          queues: queue ? [jobs.describe(queue, request, nowMs)] : [],
          usedBytes: jobs.usedBytes,
          quotaBytes,
        }
      })
    }
    await this.#parts.log.catchUp(caller)
    const queues: QueueInfo[] = []
    const all = await this.#parts.log.read((jobs) => jobs.queues())
    const readSlice = (jobs: JobReads): boolean => {
      const checks = this.#parts.permissions.of(caller)
      for (let left = queuesPerSlice; left > 0; left--) {
        const { value: queue } = all.next()
        if (queue === undefined) return false
        if (mayUse(checks, 'count', queue.name)) queues.push(jobs.describe(queue, request, time.wallMs()))
      }
      return true
    }
    while (await this.#parts.log.read(readSlice)) await time.yieldTurn()
    queues.sort((one, other) => (one.name < other.name ? -1 : 1))
    return { queues, usedBytes: await this.#parts.log.read(({ usedBytes }) => usedBytes), quotaBytes }
  }

  /** For the node itself: reads this replica as it is, between two commands. */
  readLocally<Result>(read: (jobs: JobReads) => Result): Promise<Result> {
    return this.#parts.log.read(read)
  }

  async #read<Result>(
    caller: JobCaller,
    use: Use,
    queue: string,
    read: (jobs: JobReads, nowMs: number) => Result,
  ): Promise<Result> {
    validateQueueName(queue)
    await awaitMigrations(this.#parts.topics, caller, [queue])
    await this.#parts.log.catchUp(caller)
    return await this.#parts.log.read((jobs) => {
      this.#parts.permissions.of(caller)?.use(use, queue)
      return read(jobs, this.#parts.node.time.wallMs())
    })
  }
}
