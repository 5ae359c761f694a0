// Where each row stands in the index. The index is derived from the rows by these functions alone, so a start, a snapshot and a
// running replica all have the same one.
import {
  type JobRow,
  jobPriority,
  jobState,
  type LineRow,
  type QueueRow,
  type ScheduleRow,
  type WorkerRow,
} from '../codec/index.ts'

/** The time of what is never due. */
export const neverMs: number = Number.MAX_SAFE_INTEGER
/** The values of the counter are below this, and so are the numbers of rows. */
export const counterEnd: number = 2 ** 48
/** In the order in which workers serve them. */
export const priorities: readonly number[] = [jobPriority.high, jobPriority.normal, jobPriority.low]

/** The lists of a queue, with the rank of their members. Those from 0 to 6 have its jobs by their state. */
export const ofQueue = {
  /** Jobs by the hash of their id. */
  ids: 7,
  /** Jobs that have background work. */
  chores: 8,
  /** Workers by their lease. */
  workers: 9,
  /** Workers with a free slot, by the share of their slots that is taken. */
  freeWorkers: 10,
  /** Lines by their number. */
  lines: 11,
  /** Lines by the hash of their key. */
  keys: 12,
  /** Lines whose first job may start, by its priority and their turn. */
  turns: 13,
  /** Lines that wait for their rate limit, by the time. */
  wakes: 14,
  /** Lines with a key, the longest first. */
  backlogs: 15,
  /** Schedules by their next occurrence. */
  schedules: 16,
  /** Schedules by the hash of their name. */
  scheduleNames: 17,
} as const

/** The lists that belong to no row. */
export const lists = {
  /** Queues by the hash of their name. */
  queues: 0,
  /** Queues by the time of their next work. */
  dueQueues: 1,
  /** Queues with workers, by the next occurrence of their schedules. */
  dueSchedules: 2,
  /** Workers by their lease. */
  workers: 3,
} as const

/**
 * Returns the number of a list that belongs to a row. A queue has those of `ofQueue`. A line has only one, its waiting jobs, and
 * so has a worker: its runs, by their locks.
 */
export function listOf(owner: number, kind = 0): number {
  return owner * 32 + kind
}

/** Returns a rank that sorts by priority, and then by `order`, which is a value of the counter. */
export function rankOf(priority: number, order: number): number {
  return priorities.indexOf(priority) * counterEnd + order
}

export function rankOfLease(lease: bigint): number {
  return Number(BigInt.asUintN(48, lease ^ (lease >> 16n)))
}

export type Hash = (text: string) => number

/** Returns a hash that clients cannot make collide without knowing the seed. No result depends on it. */
export function seededHash(seed: number): Hash {
  return (text) => {
    let hash = seed
    for (let at = 0; at < text.length; at++) {
      hash = Math.imul(hash ^ text.charCodeAt(at), 0x9e3779b1)
      hash ^= hash >>> 15
    }
    return hash
  }
}

/** Returns pairs of a list and the rank in it, in one flat array. So do the other `placesOf` functions. */
export function placesOfJob(job: JobRow, hash: Hash): number[] {
  const { queue, state } = job
  const places: number[] = []
  if (!job.isRemoved) places.push(listOf(queue, state), rankInState(job))
  if (!job.isRemoved && !job.isUnlisted) places.push(listOf(queue, ofQueue.ids), hash(job.id))
  if (state === jobState.waiting && job.line !== 0) places.push(listOf(job.line), rankInState(job))
  if (job.lock !== 0) places.push(listOf(job.worker), job.lock)
  if (job.isRemoved || job.chore !== 0) places.push(listOf(queue, ofQueue.chores), 0)
  return places
}

function rankInState(job: JobRow): number {
  switch (job.state) {
    case jobState.waiting:
      return rankOf(job.priority, job.order)
    case jobState.delayed:
      return job.dueMs
    case jobState.running:
      return job.lock
    case jobState.sleeping:
      return job.dueMs || neverMs
    case jobState.dead:
      return job.timeMs
    default:
      // The status expires only after its run has ended.
      return job.lock === 0 ? job.timeMs + job.keepMs : neverMs
  }
}

export function placesOfQueue(queue: QueueRow, hash: Hash): number[] {
  const places = queue.isObliterated ? [] : [lists.queues, hash(queue.name)]
  if (queue.dueMs !== 0) places.push(lists.dueQueues, queue.dueMs)
  if (queue.scheduleDueMs !== 0) places.push(lists.dueSchedules, queue.scheduleDueMs)
  return places
}

export function placesOfWorker({ queue, lease, slots, stream, runCount, suspectCount }: WorkerRow): number[] {
  const rank = rankOfLease(lease)
  const places = [lists.workers, rank, listOf(queue, ofQueue.workers), rank]
  if (stream !== 0 && runCount < slots && suspectCount === 0)
    places.push(listOf(queue, ofQueue.freeWorkers), runCount / slots)
  return places
}

export function placesOfLine({ queue, key, rank, wakeMs, waitingCount }: LineRow, hash: Hash): number[] {
  const places = [listOf(queue, ofQueue.lines), 0, listOf(queue, ofQueue.keys), hash(key)]
  if (rank !== 0) places.push(listOf(queue, ofQueue.turns), rank)
  if (wakeMs !== 0) places.push(listOf(queue, ofQueue.wakes), wakeMs)
  if (key !== '' && waitingCount > 0) places.push(listOf(queue, ofQueue.backlogs), -waitingCount)
  return places
}

export function placesOfSchedule({ queue, schedule }: ScheduleRow, hash: Hash): number[] {
  return [
    listOf(queue, ofQueue.schedules),
    schedule?.nextMs || neverMs,
    listOf(queue, ofQueue.scheduleNames),
    hash(schedule?.name ?? ''),
  ]
}
