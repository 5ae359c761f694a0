// What a queue does by itself: times that have come, chores, and handing out jobs. Each command does a limited part of it. The
// leader proposes empty commands while some is due.
import type { Steps } from '../../base/util/index.ts'
import { jobState } from '../codec/index.ts'
import { cancelJob, chores, enqueue, removeJob, wake } from './life.ts'
import { placeLine } from './lines.ts'
import { listOf, lists, neverMs, ofQueue } from './places.ts'
import { childKey, partKey, parts, stepsRange } from './rows.ts'
import { startNext } from './runs.ts'
import { isOver, type Job, type JobState, type Queue } from './state.ts'
import { childAt, retryJob, stepRowOf } from './steps.ts'

/** A command does about this many pieces of due work at most, and starts about as many jobs. */
const workMax = 1_000
const workPerStep = 32
/** Expired statuses are invisible, so their removal can wait and share a command. */
const expiryEveryMs = 1_000
/** The due time for work that a command has left over. It is always in the past. */
const atOnceMs = 1

/** Ends a command. With `withDue`, it also serves the queues that the command has not changed, if they have work that is due. */
export function* settle(state: JobState, withDue: boolean): Steps<void> {
  const { index, touched } = state
  if (withDue)
    for (const { rank, member } of index.from(lists.dueQueues)) {
      if (rank > state.nowMs || touched.size >= workMax) break
      state.touch(member)
    }
  let left = workMax
  // The loop also reaches the queues that it touches itself. Each gets some work done, so a busy one starves no other.
  for (const queue of touched) {
    for (let isFirst = true; (isFirst || left > 0) && doDueWork(state, queue); isFirst = false)
      if (--left % workPerStep === 0) yield
  }
  left = workMax
  for (const queue of touched) {
    let startMs = startNext(state, queue)
    for (; startMs === 0 && --left > 0; startMs = startNext(state, queue)) if (left % workPerStep === 0) yield
    saveQueue(state, queue, startMs || atOnceMs)
  }
}

function firstRank({ index }: JobState, queue: Queue, kind: number): number {
  return index.first(listOf(queue.number, kind))?.rank ?? neverMs
}

function saveQueue(state: JobState, queue: Queue, startMs: number): void {
  const first = (kind: number): number => firstRank(state, queue, kind)
  const expiryMs = Math.min(first(jobState.finished), first(jobState.cancelled))
  const hasChores = queue.isObliterated || queue.lineCursor !== 0 || first(ofQueue.chores) !== neverMs
  const dueMs = Math.min(
    hasChores ? atOnceMs : startMs,
    first(jobState.delayed),
    first(jobState.sleeping),
    first(ofQueue.wakes),
    Math.ceil(expiryMs / expiryEveryMs) * expiryEveryMs,
  )
  const occurrenceMs =
    queue.isPaused || first(ofQueue.workers) === neverMs ? neverMs : first(ofQueue.schedules)
  queue.dueMs = dueMs < neverMs ? dueMs : 0
  queue.scheduleDueMs = occurrenceMs < neverMs ? occurrenceMs : 0
  if (queue.isObliterated && isEmpty(state, queue)) {
    state.rows.set(partKey(queue.number, parts.positions), undefined)
    state.queues.delete(queue)
  } else state.queues.save(queue)
}

/** Does one piece of work. Returns false if there is none. */
function doDueWork(state: JobState, queue: Queue): boolean {
  const { index, jobs, lines, nowMs } = state
  const due = (kind: number): number | undefined => {
    const first = index.first(listOf(queue.number, kind))
    return first !== undefined && first.rank <= nowMs ? first.member : undefined
  }
  const woken = due(jobState.delayed) ?? due(jobState.sleeping)
  if (woken !== undefined) enqueue(state, jobs.get(woken), jobs.get(woken).dueMs)
  if (woken !== undefined) return true
  const line = due(ofQueue.wakes) ?? nextStaleLine(state, queue)
  if (line !== undefined) placeLine(state, queue, lines.get(line))
  if (line !== undefined) return true
  const busy = due(ofQueue.chores)
  if (busy !== undefined) doChore(state, jobs.get(busy))
  if (busy !== undefined) return true
  const expired = due(jobState.finished) ?? due(jobState.cancelled)
  if (expired !== undefined) removeJob(state, jobs.get(expired))
  return expired !== undefined || (queue.isObliterated && removeOne(state, queue))
}

/** Returns the next line that must be placed again after a change of the limits for keys, and moves the cursor past it. */
function nextStaleLine({ index }: JobState, queue: Queue): number | undefined {
  if (queue.lineCursor === 0) return undefined
  const line = index.first(listOf(queue.number, ofQueue.lines), 0, queue.lineCursor)?.member
  queue.lineCursor = line === undefined ? 0 : line + 1
  return line
}

/** Deals with one child of a job, or ends the chore. */
function doChore(state: JobState, job: Job): void {
  if (job.choreCursor < job.childCount) {
    const slot = job.choreCursor++
    const row = childAt(state, job, slot)
    const child = row && state.jobs.find(row.number)
    if (job.isRemoved) state.rows.set(childKey(job.number, slot), undefined)
    state.jobs.save(job)
    if (child === undefined || child.isRemoved) return
    if (job.chore === chores.cancelChildren && !isOver(child)) cancelJob(state, child)
    const isRetried = job.chore === chores.retryChildren && child.parentStep === job.failedStep
    if (isRetried && child.state === jobState.dead) retryJob(state, child)
  } else if (job.isRemoved) removeSteps(state, job)
  else {
    job.chore = chores.none
    state.jobs.save(job)
    if (stepRowOf(state, job, job.failedStep)?.step?.isDone === true) wake(state, job)
  }
}

function removeSteps({ rows, jobs }: JobState, job: Job): void {
  const keys: Uint8Array[] = []
  const isAll = rows.table.scan(stepsRange(job.number), (key) => keys.push(key.slice()) < workPerStep)
  for (const key of keys) rows.set(key, undefined)
  if (isAll) jobs.delete(job)
}

/** Removes one row of a queue that is obliterated. Its jobs go first, because they name their lines. */
function removeOne(state: JobState, queue: Queue): boolean {
  const first = (kind: number): number | undefined => state.index.first(listOf(queue.number, kind))?.member
  const job = Object.values(jobState).map(first).find(Boolean)
  const [schedule, line] = [first(ofQueue.schedules), first(ofQueue.lines)]
  if (job !== undefined) removeJob(state, state.jobs.get(job))
  else if (schedule !== undefined) state.schedules.delete(state.schedules.get(schedule))
  else if (line !== undefined) state.lines.delete(state.lines.get(line))
  return (job ?? schedule ?? line) !== undefined
}

function isEmpty({ index }: JobState, queue: Queue): boolean {
  const kinds = [...Object.values(jobState), ...Object.values(ofQueue)]
  return kinds.every((kind) => index.first(listOf(queue.number, kind)) === undefined)
}
