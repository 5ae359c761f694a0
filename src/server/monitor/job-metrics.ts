// The metrics of job queues. The leader of the keys has those of the queues, so that a sum over all nodes counts each job once.
import type { Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { jobPriority, type QueueInfo, type QueueRow } from '../../etcd/codec/index.ts'
import type { JobService } from '../../etcd/job-service/index.ts'
import type { JobReads } from '../../etcd/jobs/index.ts'
import { isStalled } from '../job-reports/index.ts'
import { type Family, gauge } from './metric-text.ts'

/** The most queues that have samples, and also how many further ones a scrape looks at. */
const queueCountMax = 1_000
const queuesPerSlice = 32

type MeasuredQueue = QueueInfo & ReturnType<JobReads['details']>

export interface JobSources {
  readonly jobs: Pick<JobService, 'readLocally' | 'quotaBytes'>
  readonly time: Pick<Time, 'wallMs' | 'yieldTurn'>
  leadsKeys(): boolean
}

/**
 * Reads the job queues of a voter at a cost that does not grow with their number. Among very many queues, only those that need
 * attention have samples: each scrape searches the next ones for them, and reads those again that it has found before.
 */
export class JobMetrics {
  readonly #sources: JobSources
  #search: Iterator<QueueRow, void, void> | undefined
  #troubled: readonly string[] = []
  #running: Promise<readonly Family[]> | undefined

  constructor(sources: JobSources) {
    this.#sources = sources
  }

  /** Concurrent calls share one reading. There are no families while a snapshot replaces the state. */
  families(): Promise<readonly Family[]> {
    this.#running ??= this.#read()
      .catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        return []
      })
      .finally(() => {
        this.#running = undefined
      })
    return this.#running
  }

  async #read(): Promise<readonly Family[]> {
    const { jobs, leadsKeys } = this.#sources
    const { usedBytes, queueCount } = await jobs.readLocally((reads) => ({
      usedBytes: reads.usedBytes,
      queueCount: reads.queueCount,
    }))
    const isLeader = leadsKeys()
    const leadersCount = isLeader ? [{ labels: {}, value: queueCount }] : []
    return [
      gauge('quorate_jobs_used_bytes', 'Size of all job queues, on each voter.', usedBytes),
      gauge('quorate_jobs_quota_bytes', 'Size at which this voter refuses new jobs.', jobs.quotaBytes),
      gauge('quorate_jobs_queues', 'Job queues.', leadersCount),
      ...queueFamilies(isLeader ? await this.#queues(queueCount > queueCountMax) : []),
    ]
  }

  async #queues(areMany: boolean): Promise<readonly MeasuredQueue[]> {
    const { jobs, time } = this.#sources
    if (!areMany) this.#search = undefined
    const names = new Set(this.#troubled)
    for (let count = 0; count < queueCountMax; count += queuesPerSlice) {
      if (!(await jobs.readLocally((reads) => this.#searchOn(reads, names)))) break
      await time.yieldTurn()
    }
    const measured: MeasuredQueue[] = []
    for (const all = [...names]; all.length > 0; await time.yieldTurn()) {
      const slice = all.splice(0, queuesPerSlice)
      measured.push(...(await jobs.readLocally((reads) => measure(reads, slice, time.wallMs()))))
    }
    const troubled = measured.filter((queue) => queue.dead > 0 || isStalled(queue)).slice(0, queueCountMax)
    this.#troubled = troubled.map(({ name }) => name)
    return areMany ? troubled : measured
  }

  /** Adds the names of the next queues. Returns false after the last one, and the next call begins again. */
  #searchOn(reads: JobReads, names: Set<string>): boolean {
    this.#search ??= reads.queues()
    for (let left = queuesPerSlice; left > 0; left--) {
      const { value: queue } = this.#search.next()
      if (queue === undefined) {
        this.#search = undefined
        return false
      }
      names.add(queue.name)
    }
    return true
  }
}

function measure(reads: JobReads, names: readonly string[], nowMs: number): MeasuredQueue[] {
  return names
    .flatMap((name) => reads.queue(name) ?? [])
    .map((queue) => ({
      ...reads.describe(queue, { withSettings: false, keysMax: 0 }, nowMs),
      ...reads.details(queue, nowMs),
    }))
}

function queueFamilies(queues: readonly MeasuredQueue[]): readonly Family[] {
  const family = (name: string, help: string, countOf: (queue: MeasuredQueue) => number): Family =>
    gauge(
      `quorate_jobs_${name}`,
      help,
      queues.map((queue) => ({ labels: { queue: queue.name }, value: countOf(queue) })),
    )
  const waiting = queues.flatMap(({ name: queue, waitingByPriority }) =>
    Object.entries(jobPriority).map(([priority, number]) => ({
      labels: { queue, priority },
      value: waitingByPriority.get(number) ?? 0,
    })),
  )
  return [
    gauge('quorate_jobs_waiting', 'Jobs that are due and not with a worker.', waiting),
    family('running', 'Jobs that workers have.', ({ running }) => running),
    family('delayed', 'Jobs that wait for their time or their next attempt.', ({ delayed }) => delayed),
    family(
      'overdue',
      'Delayed jobs whose time has come, and that do not wait yet.',
      ({ overdue }) => overdue,
    ),
    family('sleeping', 'Jobs that sleep, or wait for an event or for children.', ({ sleeping }) => sleeping),
    family('dead_letters', 'Dead letters of a job queue.', ({ dead }) => dead),
    family('due_schedules', 'Schedules whose due job is not added yet.', ({ dueSchedules }) => dueSchedules),
    family('workers', 'Workers of a job queue.', ({ workers }) => workers),
  ]
}
