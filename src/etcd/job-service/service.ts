import { type ErrorCode, isQuorateError, QuorateError } from '../../base/util/index.ts'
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
  type JobError,
  type JobOperation,
  type JobResult,
  jobState,
  type ListJobsRequest,
  type ListJobsResponse,
  type PutSchedule,
  type QueueInfo,
  type RestoreCommand,
  type RestoreQueueResponse,
  type RetryRules,
  type WatchJobsResponse,
  type WorkRequest,
  type WorkResponse,
} from '../codec/index.ts'
import {
  type JobEvents,
  type JobReads,
  jobLimits,
  queueOf,
  validateOperation,
  validateQueueName,
  validateRestore,
  validateTransaction,
  validateWork,
  within,
} from '../jobs/index.ts'
import type { TransactionOperation } from '../mvcc/index.ts'
import type { Feed, JobCaller, JobKeys, JobNode, JobTopics, JobWriteOptions, Sink } from './contract.ts'
import { JobClock } from './job-clock.ts'
import { type Decision, ignoreFailure, JobLog, nodeItself, type Prepared } from './job-log.ts'
import { calendarOf } from './occurrences.ts'
import { type Checks, JobPermissions, mayUse, topicOfQueue, type Use } from './permissions.ts'
import { StatusFeed, WatchedJobs } from './status-feed.ts'
import { WorkFeed } from './work-feed.ts'

const streamsMax = 10_000
const queuesPerSlice = 64
/** For a worker that names no rules of its own. */
const defaultRetries: RetryRules = {
  attempts: 5,
  backoffMs: 1_000,
  backoffMsMax: 3_600_000,
  interruptions: 6,
}

/** The job queues of one voter, for all of its clients: those of gRPC, the program that embeds it, and the web console. */
export class JobService {
  readonly #node: JobNode
  readonly #topics: JobTopics
  readonly #log: JobLog
  readonly #permissions: JobPermissions
  readonly #clock: JobClock
  readonly #feeds = new Set<WorkFeed | StatusFeed>()
  /** By the number of their worker. */
  readonly #workFeeds = new Map<number, WorkFeed>()
  readonly #watched = new WatchedJobs()
  #isStopped = false

  constructor(node: JobNode, topics: JobTopics) {
    this.#node = node
    this.#topics = topics
    this.#log = new JobLog(node)
    this.#permissions = new JobPermissions(node)
    this.#clock = new JobClock(node, this.#log)
    node.core.followJobs((events) => this.#changed(events))
  }

  get quotaBytes(): number {
    return this.#node.quotaBytes
  }

  stop(): void {
    this.#isStopped = true
    this.#clock.stop()
    for (const feed of this.#feeds) feed.fail(new QuorateError('stopped', 'the node stops'))
  }

  #changed(events: JobEvents | undefined): void {
    if (events === undefined)
      for (const feed of this.#feeds)
        feed.fail(new QuorateError('leader-changed', 'a snapshot has replaced the jobs'))
    else {
      for (const [worker, each] of events.workers) this.#workFeeds.get(worker)?.changed(each)
      this.#watched.changed(events.jobs, this.#node.core.jobs, this.#node.time.wallMs())
    }
    this.#clock.changed()
  }

  /** Waits for the migration of these queues. Undefined: none needs one. */
  #migrated({ timeoutMs }: JobCaller, queues: Iterable<string>): Promise<unknown> | undefined {
    const waits = Array.from(queues, (queue) => this.#topics.migrated(queue, timeoutMs)).filter(Boolean)
    return waits.length === 0 ? undefined : Promise.all(waits)
  }

  // ---- writes ---------------------------------------------------------------------------------------------

  /**
   * Resolves with a result for each operation, which may be an error. A transaction has none if its compares or expectations do
   * not hold, and only one if it is refused. Errors: those of a proposal and of the session.
   */
  async write(
    caller: JobCaller,
    operations: readonly JobOperation[],
    options: JobWriteOptions = {},
  ): Promise<readonly JobResult[]> {
    const { transaction, records = [], session } = options
    const count = operations.reduce(
      (sum, each) => sum + (each.kind === 'children' ? each.children.jobs.length : 1),
      0,
    )
    if (count > jobLimits.operations || operations.length > jobLimits.operations)
      throw new QuorateError(
        'too-many-operations',
        `${count} operations on jobs, the limit is ${jobLimits.operations}`,
      )
    if (operations.length === 0) throw new QuorateError('invalid-argument', 'the request has no operation')
    const names = operations.flatMap((each) =>
      each.kind === 'children' ? [queueOf(each), each.children.queue] : queueOf(each),
    )
    const migrated = this.#migrated(caller, new Set(names))
    if (migrated !== undefined) await migrated
    const prepare = (): Prepared => {
      const checks = this.#permissions.of(caller)
      if (session !== undefined) checks?.lease(session.session)
      if (transaction === undefined) return { ...this.#eachChecked(operations, checks), session }
      validateKeys(transaction)
      validateTransaction(operations)
      checks?.transaction(transaction, records)
      return { operations: operations.map((each) => this.#checked(each, checks, true)), session }
    }
    if (transaction === undefined && records.length > 0)
      throw new QuorateError('invalid-argument', 'records need a transaction')
    if (transaction === undefined) return (await this.#log.propose(caller, prepare)).results
    const decide = (additions: JobKeys['additions'], timeoutMs: number): Promise<Decision> =>
      this.#log.propose({ ...caller, timeoutMs }, () => ({ ...prepare(), keys: { transaction, additions } }))
    if (records.length === 0) return (await decide([], caller.timeoutMs)).results
    if (session !== undefined)
      throw new QuorateError('invalid-argument', 'a transaction with records takes no session')
    // The outbox must not tell a client without permission which topics exist.
    prepare()
    return (await this.#topics.transact(records, caller.timeoutMs, decide)).decision.results
  }

  /** An operation that is refused here leaves its error in the command, so that a retry in its session gets the same results. */
  #eachChecked(given: readonly JobOperation[], checks: Checks | undefined): Prepared {
    const refusals: JobError[] = []
    const operations = given.map((operation): JobOperation => {
      try {
        return this.#checked(operation, checks, false)
      } catch (error) {
        if (
          !isQuorateError(
            error,
            'invalid-argument',
            'request-too-large',
            'permission-denied',
            'topic-not-found',
          )
        )
          throw error
        refusals.push({ code: error.code, message: error.message })
        return { kind: 'none' }
      }
    })
    return { operations, refusals }
  }

  /** Returns the operation with what only this node can add. */
  #checked(operation: JobOperation, checks: Checks | undefined, isInTransaction: boolean): JobOperation {
    validateOperation(operation, isInTransaction)
    checks?.operation(operation)
    if (operation.kind === 'schedule')
      return { kind: 'schedule', schedule: this.#withNext(operation.schedule) }
    if (operation.kind !== 'bridge') return operation
    const { queue } = operation.bridge
    const topicId = this.#topics.idOf(topicOfQueue(queue))
    if (topicId === undefined)
      throw new QuorateError('topic-not-found', `there is no topic ${topicOfQueue(queue)}`)
    return { kind: 'bridge', bridge: { queue, topicId } }
  }

  #withNext({ queue, schedule: given }: PutSchedule): PutSchedule {
    const schedule = { ...(given as NonNullable<typeof given>), lastMs: 0 }
    if (schedule.cron !== '') schedule.timeZone ||= 'UTC'
    const nextMs = calendarOf(schedule)(this.#node.time.wallMs())
    if (nextMs === undefined)
      throw new QuorateError('invalid-argument', 'schedule: cron matches no time in the future')
    return { queue, schedule: { ...schedule, nextMs } }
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
    const { results } = await this.#log.propose(nodeItself, () => ({
      task: { kind: 'copy', copy },
      keys: transaction && { transaction, additions: [] },
      ...(isOverQuota && { bytesMax: Number.MAX_SAFE_INTEGER }),
    }))
    return orThrow(results[0])?.changed === true
  }

  /** One step of the restore of a queue, for root. Without a source it only reads. Errors: its refusal, those of a proposal. */
  async restore(caller: JobCaller, step: RestoreCommand): Promise<RestoreQueueResponse> {
    validateRestore(step)
    for (const entry of step.entries) if (entry.kind === 'schedule') calendarOf(entry.schedule)
    await this.#migrated(caller, [step.queue])
    if (step.source === '') await this.#log.catchUp(caller)
    else
      orThrow(
        (await this.#log.propose(caller, () => ({ task: { kind: 'restore', restore: step } }))).results[0],
      )
    return await this.#log.read((jobs) => ({
      ...jobs.restoreProgress(step.queue),
      quotaBytes: this.#node.quotaBytes,
    }))
  }

  // ---- streams --------------------------------------------------------------------------------------------

  /** Registers a worker, and sends it its runs. Its first response may be empty. */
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
      const checks = this.#permissions.of(caller)
      if (checkedVersion === this.#permissions.version) return
      checks?.use('work', request.queue)
      checks?.lease(request.worker)
      checkedVersion = this.#permissions.version
    }
    const feed = new WorkFeed({
      log: this.#log,
      request,
      sink,
      checkPermission,
      ended: () => this.#detach(feed, request),
    })
    const attach = async (): Promise<void> => {
      validateWork(request)
      await this.#migrated(caller, [request.queue])
      const { results } = await this.#log.propose(caller, () => {
        checkPermission()
        return { task: { kind: 'attach', attach: { ...request, knownRuns: [] } } }
      })
      const stream = orThrow(results[0])?.count ?? 0
      const worker = await this.#log.read((jobs) => jobs.worker(request.queue, request.worker)?.number ?? 0)
      feed.attached = { worker, stream }
      if (feed.isClosed) return this.#detach(feed, request)
      this.#workFeeds.get(worker)?.changed()
      this.#workFeeds.set(worker, feed)
      feed.changed()
    }
    this.#open(feed, attach)
    return feed
  }

  /** Without a stream, a worker gets no more jobs. It keeps those that it has. */
  #detach(feed: WorkFeed, { queue, worker: lease }: WorkRequest): void {
    this.#feeds.delete(feed)
    if (feed.attached === undefined) return
    const { worker, stream } = feed.attached
    if (this.#workFeeds.get(worker) === feed) this.#workFeeds.delete(worker)
    if (this.#isStopped) return
    const task = { kind: 'detach', detach: { queue, worker: lease, lock: stream } } as const
    this.#log.propose(nodeItself, () => ({ task })).catch(ignoreFailure)
  }

  /** Opens a stream of statuses. The client names its jobs with `change`. */
  watch(caller: JobCaller, sink: Sink<WatchJobsResponse>): Feed & Pick<StatusFeed, 'change'> {
    const prepare = async (queues: ReadonlySet<string>): Promise<void> => {
      await this.#migrated(caller, queues)
      await this.#log.catchUp(caller)
    }
    const permissions = (): ((queue: string) => void) => {
      const checks = this.#permissions.of(caller)
      return (queue) => checks?.use('status', queue)
    }
    const options = { log: this.#log, time: this.#node.time, sink, prepare, permissions }
    const feed: StatusFeed = new StatusFeed(
      { ...options, ended: () => this.#feeds.delete(feed) },
      this.#watched,
    )
    this.#open(feed, async () => undefined)
    return feed
  }

  /** A failure reaches the sink after the caller has got its feed. */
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
    const { time, quotaBytes } = this.#node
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
    await this.#log.catchUp(caller)
    const queues: QueueInfo[] = []
    const all = await this.#log.read((jobs) => jobs.queues())
    const readSlice = (jobs: JobReads): boolean => {
      const checks = this.#permissions.of(caller)
      for (let left = queuesPerSlice; left > 0; left--) {
        const { value: queue } = all.next()
        if (queue === undefined) return false
        if (mayUse(checks, 'count', queue.name)) queues.push(jobs.describe(queue, request, time.wallMs()))
      }
      return true
    }
    while (await this.#log.read(readSlice)) await time.yieldTurn()
    queues.sort((one, other) => (one.name < other.name ? -1 : 1))
    return { queues, usedBytes: await this.#log.read(({ usedBytes }) => usedBytes), quotaBytes }
  }

  /** For the node itself: reads this replica as it is, between two commands. */
  readLocally<Result>(read: (jobs: JobReads) => Result): Promise<Result> {
    return this.#log.read(read)
  }

  async #read<Result>(
    caller: JobCaller,
    use: Use,
    queue: string,
    read: (jobs: JobReads, nowMs: number) => Result,
  ): Promise<Result> {
    validateQueueName(queue)
    await this.#migrated(caller, [queue])
    await this.#log.catchUp(caller)
    return await this.#log.read((jobs) => {
      this.#permissions.of(caller)?.use(use, queue)
      return read(jobs, this.#node.time.wallMs())
    })
  }
}

/** The response has no results for keys, so the transaction must not ask for any. */
function validateKeys({ success, failure }: TransactionOperation): void {
  const isBlind = success.every(
    (each) => (each.kind === 'put' || each.kind === 'deleteRange') && !each.previous,
  )
  if (!isBlind || failure.length > 0)
    throw new QuorateError(
      'invalid-argument',
      'a transaction with jobs can only put and delete keys, and has no failure',
    )
}

/** Throws the error of a result. */
export function orThrow<Result extends Pick<JobResult, 'error'> | undefined>(result: Result): Result {
  if (result?.error !== undefined)
    throw new QuorateError(result.error.code as ErrorCode, result.error.message)
  return result
}
