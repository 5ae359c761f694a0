// A line has the jobs of one key that wait or run. Jobs without a key share one line, which has no limits.
import { emptyBytes } from '../../base/util/index.ts'
import { decodeLineRow, jobState, type KeyLimits } from '../codec/index.ts'
import { counterEnd, listOf, priorities } from './places.ts'
import { nextStartMs, recentStarts } from './rates.ts'
import type { Job, JobState, Line, Queue } from './state.ts'
import type { Place } from './tuple-set.ts'

/** Changes a job, saves it, and brings its line up to date. Every change of a job's state or lock goes through here. */
export function changeJob(state: JobState, job: Job, change: () => void): void {
  const queue = state.touch(job.queue)
  let line = job.line === 0 ? undefined : state.lines.get(job.line)
  if (line !== undefined) count(line, job, -1)
  change()
  const isInLine = counterOf(job) !== undefined
  if (isInLine) {
    line ??= state.lineOf(queue, job.key) ?? createLine(state, queue, job.key)
    count(line, job, 1)
  }
  job.line = isInLine ? (line as Line).number : 0
  if (job.isRemoved && job.stepCount === 0) state.jobs.delete(job)
  else state.jobs.save(job)
  state.events.jobs.push({ queue: queue.name, id: job.id })
  if (line !== undefined) placeLine(state, queue, line)
}

/**
 * Returns the counter of its line that includes a job, or undefined if it is in no line. A job is absent if it holds its key
 * while it is delayed or sleeps, so that the later jobs of that key stay behind it.
 */
function counterOf(job: Job): 'runCount' | 'waitingCount' | 'absentCount' | undefined {
  if (job.isRemoved) return undefined
  if (job.lock !== 0) return 'runCount'
  if (job.state === jobState.waiting) return 'waitingCount'
  return job.holdsKey ? 'absentCount' : undefined
}

function count(line: Line, job: Job, change: 1 | -1): void {
  const counter = counterOf(job)
  if (counter !== undefined) line[counter] += change
}

/** A new line gets its turn after all others. */
function createLine(state: JobState, queue: Queue, key: string): Line {
  const number = state.next()
  return state.lines.create({ ...decodeLineRow(emptyBytes), number, queue: queue.number, key, turn: number })
}

export function limitsOf(queue: Queue, { key }: Pick<Line, 'key'>): KeyLimits | undefined {
  return key === '' ? undefined : queue.keys
}

/** Decides whether the line has a turn, waits for its rate limit, or is no longer needed. */
export function placeLine(state: JobState, queue: Queue, line: Line): void {
  const limits = limitsOf(queue, line)
  line.starts = recentStarts(line.starts, limits?.rate, state.nowMs)
  line.rank = 0
  line.wakeMs = 0
  if (line.waitingCount > 0 && hasRoom(line, limits)) {
    line.wakeMs = nextStartMs(line.starts, limits?.rate)
    const { rank } = firstOf(state, line, limits)
    if (line.wakeMs === 0) line.rank = rank - (rank % counterEnd) + line.turn
  } else if (line.key !== '' && line.waitingCount + line.runCount + line.absentCount === 0) {
    // An empty line stays until its starts no longer count.
    const lastMs = line.starts.at(-1)?.timeMs
    if (lastMs === undefined) return void state.lines.delete(line)
    line.wakeMs = lastMs + (limits?.rate?.perMs ?? 0)
  }
  state.lines.save(line)
}

function hasRoom({ runCount, absentCount }: Line, limits: KeyLimits | undefined): boolean {
  if (limits?.inOrder === true) return runCount + absentCount === 0
  return !limits?.concurrency || runCount < limits.concurrency
}

/** Returns the place of the waiting job that starts next. With `inOrder`, that is the oldest, whatever its priority. */
export function firstOf({ index }: JobState, line: Line, limits: KeyLimits | undefined): Place {
  const list = listOf(line.number)
  if (limits?.inOrder !== true) return index.first(list) as Place
  return priorities
    .flatMap((_, at) => index.first(list, at * counterEnd) ?? [])
    .reduce((first, other) => (other.rank % counterEnd < first.rank % counterEnd ? other : first))
}
