import { emptyBytes, present, QuorateError } from '../../base/util/index.ts'
import {
  type DescribeQueuesRequest,
  decodeDataRow,
  type InspectJobRequest,
  type InspectJobResponse,
  type JobChild,
  type JobChildrenRequest,
  type JobName,
  type JobRun,
  type JobSchedule,
  type JobStatus,
  jobState,
  type KeyBacklog,
  type ListedJob,
  type ListJobsRequest,
  type ListJobsResponse,
  type QueueInfo,
  type QueueRow,
  type RestoreQueueResponse,
  type ScheduleRow,
  type TopicPosition,
  type WorkerRow,
} from '../codec/index.ts'
import { positionsOf } from './copies.ts'
import { notesOf } from './notes.ts'
import { shownState } from './operations.ts'
import { counterEnd, listOf, lists, neverMs, ofQueue, priorities } from './places.ts'
import { partKey, parts } from './rows.ts'
import { isOver, type Job, type JobState, type Queue, unlessExpired } from './state.ts'
import { childAt, stepRowOf, stepsOfJob, stepsOfRun } from './steps.ts'
import type { Place } from './tuple-set.ts'

/** A page ends after the job or child with which it has passed this size. */
const pageBytesMax = 1024 * 1024

/** A run that a worker holds. `run` is undefined while it must not begin: it is over, or it waits to run alone. */
export interface HeldRun {
  readonly lock: number
  readonly isOver: boolean
  readonly run: JobRun | undefined
}

/** Reads the queues between two commands. `nowMs` is the reader's wall clock, by which statuses expire. */
export class JobReads {
  readonly #state: JobState

  constructor(state: JobState) {
    this.#state = state
  }

  /** What counts against the quota. */
  get usedBytes(): number {
    return this.#state.rows.usedBytes
  }

  /** When a queue next has work that needs an empty command. Infinite if none has. */
  get dueMs(): number {
    return this.#state.index.first(lists.dueQueues)?.rank ?? Number.POSITIVE_INFINITY
  }

  /** When the next occurrence of any schedule needs its job. Infinite if there is none. */
  get scheduleDueMs(): number {
    return this.#state.index.first(lists.dueSchedules)?.rank ?? Number.POSITIVE_INFINITY
  }

  /** Yields the schedules that have a job to add. */
  *dueSchedules(nowMs: number): Generator<ScheduleRow, void, void> {
    const { index, schedules } = this.#state
    for (const queue of index.from(lists.dueSchedules)) {
      if (queue.rank > nowMs) return
      for (const { rank, member } of index.from(listOf(queue.member, ofQueue.schedules))) {
        if (rank > nowMs) break
        yield schedules.get(member)
      }
    }
  }

  // ---- queues ---------------------------------------------------------------------------------------------

  queue(name: string): QueueRow | undefined {
    return this.#state.queueNamed(name)
  }

  get queueCount(): number {
    return this.#state.index.count(lists.queues)
  }

  /** Yields all queues in no order. Commands may be applied between two of them. */
  *queues(): Generator<QueueRow, void, void> {
    for (const { member } of this.#state.index.from(lists.queues)) yield this.#state.queues.get(member)
  }

  restoreProgress(name: string): Omit<RestoreQueueResponse, 'quotaBytes'> {
    const { number = 0, restore } = this.#state.queueNamed(name) ?? {}
    const { source = '', position = 0, isRunning: isRestoring = false } = restore ?? {}
    const workers = number === 0 ? 0 : this.#state.index.count(listOf(number, ofQueue.workers))
    return { number, source, position, isRestoring, workers, usedBytes: this.usedBytes }
  }

  positions(name: string): readonly TopicPosition[] {
    return positionsOf(this.#state, this.#state.queueNamed(name))
  }

  describe(
    queue: QueueRow,
    { withSettings, keysMax }: Omit<DescribeQueuesRequest, 'queue'>,
    nowMs: number,
  ): QueueInfo {
    const { index, schedules } = this.#state
    const list = (kind: number): number => listOf(queue.number, kind)
    const count = (kind: number): number => index.count(list(kind))
    const dueCount = (kind: number): number => index.count(list(kind), Math.floor(nowMs) + 1)
    const { name, isPaused, concurrency, rate, keys } = queue
    const scheduleOf = ({ member }: Place): JobSchedule =>
      present(schedules.get(member).schedule, 'a row has it')
    return {
      name,
      waiting: count(jobState.waiting),
      delayed: count(jobState.delayed),
      running: count(jobState.running),
      sleeping: count(jobState.sleeping),
      finished: count(jobState.finished) - dueCount(jobState.finished),
      cancelled: count(jobState.cancelled) - dueCount(jobState.cancelled),
      dead: count(jobState.dead),
      overdue: dueCount(jobState.delayed),
      workers: count(ofQueue.workers),
      runs: queue.runCount,
      hasTopics: queue.topicId !== '' || queue.isMigrated,
      oldestPendingMs: this.#oldestPendingMs(queue),
      nextWorkMs: Math.min(queue.dueMs || neverMs, queue.scheduleDueMs || neverMs) % neverMs,
      isPaused,
      hasDueSchedule: dueCount(ofQueue.schedules) > 0,
      settings: withSettings ? { queue: name, isPaused, concurrency, rate, keys } : undefined,
      schedules: withSettings ? Array.from(index.from(list(ofQueue.schedules)), scheduleOf) : [],
      keys: this.#backlogs(queue, keysMax),
    }
  }

  /** Returns the counts that only the metrics have. */
  details(queue: QueueRow, nowMs: number): { waitingByPriority: Map<number, number>; dueSchedules: number } {
    const { index } = this.#state
    const before = (at: number): number =>
      index.count(listOf(queue.number, jobState.waiting), at * counterEnd)
    return {
      waitingByPriority: new Map(priorities.map((priority, at) => [priority, before(at + 1) - before(at)])),
      dueSchedules: index.count(listOf(queue.number, ofQueue.schedules), Math.floor(nowMs) + 1),
    }
  }

  /**
   * Returns since when the oldest waiting or running job is due, or 0 if there is none. It looks only at the first job of each
   * priority and at the longest run.
   */
  #oldestPendingMs(queue: Queue): number {
    const { index, jobs } = this.#state
    const firsts = [
      ...priorities.map((_, at) => index.first(listOf(queue.number, jobState.waiting), at * counterEnd)),
      index.first(listOf(queue.number, jobState.running)),
    ]
    return (
      Math.min(neverMs, ...firsts.flatMap((first) => (first ? jobs.get(first.member).dueMs : []))) % neverMs
    )
  }

  #backlogs(queue: Queue, countMax: number): KeyBacklog[] {
    const { index, lines } = this.#state
    return index
      .from(listOf(queue.number, ofQueue.backlogs))
      .take(countMax)
      .map(({ member }) => lines.get(member))
      .map(({ key, waitingCount, runCount }) => ({ key, waiting: waitingCount, running: runCount }))
      .toArray()
  }

  // ---- jobs -----------------------------------------------------------------------------------------------

  status({ queue, id }: JobName, nowMs: number): JobStatus | undefined {
    const state = this.#state
    const job = unlessExpired(state.jobWithId(state.queueNamed(queue), id), nowMs)
    return job && this.#statusOf(job)
  }

  /**
   * Returns a page of the jobs in a state. Finished and cancelled ones come with the latest expiry first. Error
   * `invalid-argument`: `after` is no cursor.
   */
  list({ queue: name, state, limit, after, dataBytesMax }: ListJobsRequest, nowMs: number): ListJobsResponse {
    const { index, jobs } = this.#state
    const queue = this.#state.queueNamed(name)
    let at = after === '' ? undefined : placeOf(after)
    if (queue === undefined) return { jobs: [], next: '', position: 0, total: 0 }
    const list = listOf(queue.number, state)
    const isReversed = state === jobState.finished || state === jobState.cancelled
    const following = (place: Place | undefined): Place | undefined => {
      if (!isReversed) return index.first(list, place?.rank, (place?.member ?? 0) + 1)
      const found = index.last(list, place?.rank, place?.member)
      return found !== undefined && found.rank > nowMs ? found : undefined
    }
    const count = index.count(list)
    const passed = isReversed
      ? count - index.count(list, at?.rank, at?.member)
      : index.count(list, at?.rank, (at?.member ?? 0) + 1)
    const page = {
      position: at === undefined ? 0 : passed,
      total: count - (isReversed ? index.count(list, Math.floor(nowMs) + 1) : 0),
    }
    const listed: ListedJob[] = []
    for (let bytes = 0, next = following(at); next !== undefined; next = following(at)) {
      if (at !== undefined && listed.length > 0 && (listed.length >= limit || bytes > pageBytesMax))
        return { ...page, jobs: listed, next: `${at.rank}-${at.member}` }
      const job = this.#listedOf(jobs.get(next.member), dataBytesMax)
      bytes +=
        job.data.length +
        job.stack.length +
        (job.status?.result?.length ?? 0) +
        (job.status?.progress.length ?? 0)
      listed.push(job)
      at = next
    }
    return { ...page, jobs: listed, next: '' }
  }

  /** Finds a job by its number, or else by its id. The response has no job if there is none. */
  inspect({ queue: name, id, number }: InspectJobRequest, nowMs: number): InspectJobResponse {
    const state = this.#state
    const queue = state.queueNamed(name)
    const job = unlessExpired(
      number === 0 ? state.jobWithId(queue, id) : state.jobNumbered(queue, number),
      nowMs,
    )
    if (job === undefined)
      return { job: undefined, addedMs: 0, steps: [], failures: [], interruptions: 0, parent: undefined }
    const parent = job.parent === 0 ? undefined : state.jobs.find(job.parent)
    return {
      job: this.#listedOf(job, undefined),
      addedMs: job.addedMs,
      steps: stepsOfJob(state, job).sort((one, other) => (one.timeMs || neverMs) - (other.timeMs || neverMs)),
      failures: notesOf(state, job).failures,
      interruptions: job.interruptions,
      parent:
        parent?.isRemoved === false
          ? { queue: state.queues.get(parent.queue).name, id: parent.id }
          : undefined,
    }
  }

  /** Returns children of a step from `first` on. Error `job-not-found`. */
  children({ queue, number, step: name, first, limit }: JobChildrenRequest): JobChild[] {
    const state = this.#state
    const parent = state.jobNumbered(state.queueNamed(queue), number)
    const row = parent && stepRowOf(state, parent, name)
    if (parent === undefined || row?.step === undefined)
      throw new QuorateError('job-not-found', `the job has gone, or has no step ${name}`)
    const children: JobChild[] = []
    for (
      let at = first, bytes = 0;
      at < Math.min(row.step.added, first + limit) && bytes <= pageBytesMax;
      at++
    ) {
      const child = present(childAt(state, parent, row.firstSlot + at), 'a parent has a row for each child')
      children.push(
        isOver(child) ? child : { ...child, state: state.jobs.find(child.number)?.state ?? child.state },
      )
      bytes += (child.result?.length ?? 0) + child.error.length
    }
    return children
  }

  #statusOf(job: Job): JobStatus {
    const { progress, failures } = notesOf(this.#state, job)
    const state = shownState(job)
    return {
      id: job.id,
      state,
      attempts: job.failures,
      error: failures.at(-1)?.error ?? '',
      dueMs: job.dueMs,
      timeMs: job.timeMs,
      priority: job.priority,
      key: job.key,
      progress,
      result: state === jobState.finished ? job.result : undefined,
      number: job.number,
    }
  }

  /** `dataSize` is -1 if the job is over and has not kept its data. */
  #listedOf(job: Job, dataBytesMax: number | undefined): ListedJob {
    const data = this.#state.rows.read(partKey(job.number, parts.data), decodeDataRow)?.data
    return {
      status: this.#statusOf(job),
      data: data?.subarray(0, dataBytesMax) ?? emptyBytes,
      dataSize: data?.length ?? -1,
      stack: notesOf(this.#state, job).stack,
    }
  }

  // ---- workers --------------------------------------------------------------------------------------------

  worker(queue: string, lease: bigint): WorkerRow | undefined {
    return this.#state.workerOf(this.#state.queueNamed(queue), lease)
  }

  /** Returns the names of the queues in which a lease keeps a worker alive. */
  queuesOfLease(lease: bigint): string[] {
    return this.#state
      .workersOfLease(BigInt.asIntN(64, lease))
      .map(({ queue }) => this.#state.queues.get(queue).name)
  }

  /** Yields the runs of a worker with later locks than `afterLock`, in their order. */
  *runsOf(worker: WorkerRow, queue: string, afterLock: number): Generator<HeldRun, void, void> {
    const state = this.#state
    for (const { rank: lock, member } of state.index.from(listOf(worker.number), afterLock + 1)) {
      const job = state.jobs.get(member)
      if (isOver(job) || (job.isSuspect && worker.runCount > 1)) {
        yield { lock, isOver: isOver(job), run: undefined }
        continue
      }
      const { data, headers } = present(
        state.rows.read(partKey(member, parts.data), decodeDataRow),
        'a job has its data',
      )
      const { id, key, scheduledMs } = job
      const run = { queue, worker: worker.lease, lock }
      const steps = stepsOfRun(state, job)
      yield {
        lock,
        isOver: false,
        run: { run, id, data, key, attempt: job.failures + 1, scheduledMs, headers, steps, number: member },
      }
    }
  }
}

function placeOf(cursor: string): Place {
  const [, rank, member] = /^(\d{1,16})-(\d{1,15})$/.exec(cursor) ?? []
  if (rank === undefined)
    throw new QuorateError('invalid-argument', 'after must be the next of an earlier page')
  return { rank: Number(rank), member: Number(member) }
}
