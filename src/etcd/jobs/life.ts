// The life of a job, from its add to its removal. Runs are in runs.ts.
import { emptyBytes, present } from '../../base/util/index.ts'
import {
  decodeChildRow,
  decodeJobRow,
  decodeNextRow,
  decodeStepRow,
  encodeChildRow,
  encodeDataRow,
  encodeNextRow,
  encodeStepRow,
  type JobStep,
  jobState,
  type NewJob,
} from '../codec/index.ts'
import { changeJob } from './lines.ts'
import { notesOf } from './notes.ts'
import { neverMs } from './places.ts'
import { childKey, partKey, parts, stepKey } from './rows.ts'
import { isOver, type Job, type JobState, type Queue, unlessExpired } from './state.ts'

/** Work on the children of a job, which later commands do in parts. */
export const chores = { none: 0, cancelChildren: 1, retryChildren: 2 } as const

/** A finished or cancelled job keeps no more data than this, so that its status takes little of the quota. */
const keptDataBytesMax = 8 * 1024

export function timeAfter({ nowMs }: JobState, delayMs: number): number {
  return Math.min(nowMs + delayMs, neverMs - 1)
}

/** Returns whether the job is new, or will take the place of the one with its id. */
export function addJob(state: JobState, queue: Queue, given: NewJob, replaces: boolean): boolean {
  const dueMs = timeAfter(state, given.delayMs)
  const old = state.jobWithId(queue, given.id)
  if (old !== undefined) {
    const isFree = old.state === jobState.cancelled || unlessExpired(old, state.nowMs) === undefined
    if (!isFree && !replaces) return false
    const hasBegun = old.lock !== 0 || (old.stepCount > 0 && old.startMs !== 0 && !isOver(old))
    if (hasBegun && old.state !== jobState.cancelled) {
      state.rows.set(partKey(old.number, parts.next), encodeNextRow({ job: given, dueMs }))
      changeJob(state, old, () => {
        old.hasNext = true
      })
      return true
    }
    removeJob(state, old)
  }
  enqueue(state, createJob(state, queue, given), dueMs)
  return true
}

/** Returns a job that is in no list yet. The caller gives it a state. */
export function createJob(state: JobState, queue: Queue, given: NewJob): Job {
  const job: Job = decodeJobRow(emptyBytes)
  job.number = state.next()
  job.queue = queue.number
  job.id = given.id
  job.key = given.key
  job.priority = given.priority
  job.keepMs = given.keepMs
  job.attempts = given.attempts
  job.backoffMs = given.backoffMs
  job.backoffMsMax = given.backoffMsMax
  job.addedMs = state.nowMs
  state.rows.write(partKey(job.number, parts.data), encodeDataRow(given), undefined)
  return state.jobs.create(job)
}

/** Makes a job wait behind the others, or delays it until `dueMs`. */
export function enqueue(state: JobState, job: Job, dueMs: number): void {
  changeJob(state, job, () => setDue(state, job, dueMs))
}

/** Makes a job waiting or delayed. It must be called within `changeJob`. A job that holds its key stays the first of its line. */
export function setDue(state: JobState, job: Job, dueMs: number): void {
  job.state = dueMs > state.nowMs ? jobState.delayed : jobState.waiting
  job.timeMs = state.nowMs
  job.dueMs = dueMs
  if (job.state === jobState.waiting && !job.holdsKey) job.order = state.next()
}

/** Makes a job finished, cancelled or dead. A run keeps its lock. Call `tidyJob` afterwards. */
export function conclude(state: JobState, job: Job, outcome: number): void {
  changeJob(state, job, () => {
    job.state = outcome
    job.timeMs = state.nowMs
    job.holdsKey = false
  })
  tellParent(state, job, outcome)
}

/** Cancels a job and its replacement. Returns false if the job is over already and has no replacement. */
export function cancelJob(state: JobState, job: Job): boolean {
  const hadNext = takeNext(state, job) !== undefined
  if (isOver(job)) {
    if (hadNext) changeJob(state, job, () => undefined)
    return hadNext
  }
  if (job.childCount > 0) beginChore(job, chores.cancelChildren)
  conclude(state, job, jobState.cancelled)
  if (job.lock !== 0) {
    const run = {
      queue: state.queues.get(job.queue).name,
      worker: state.workers.get(job.worker).lease,
      lock: job.lock,
    }
    state.eventsOf(job.worker).cancelled.push(run)
  }
  tidyJob(state, job)
  return true
}

/** Lets the replacement of a job begin, or drops what a job that is over no longer needs. A job with a run waits for its end. */
export function tidyJob(state: JobState, job: Job): void {
  if (job.lock !== 0) return
  // A job with steps has had effects, so it runs to its end before its replacement begins.
  if (job.hasNext && (isOver(job) || job.stepCount === 0)) {
    const next = present(takeNext(state, job), 'a job has the rows that it names')
    removeJob(state, job)
    enqueue(state, createJob(state, state.touch(job.queue), next.job as NewJob), next.dueMs)
  } else if (job.state === jobState.finished || job.state === jobState.cancelled) {
    if (job.keepMs === 0 || job.isUnlisted) removeJob(state, job)
    else dropLargeData(state, job)
  }
}

function dropLargeData({ rows }: JobState, job: Job): void {
  const key = partKey(job.number, parts.data)
  const data = rows.table.get(key)
  if (data !== undefined && data.length > keptDataBytesMax) rows.write(key, undefined, data)
}

/** Removes and returns the replacement that waits for the end of a job, if there is one. */
function takeNext({ rows }: JobState, job: Job): ReturnType<typeof decodeNextRow> | undefined {
  if (!job.hasNext) return undefined
  job.hasNext = false
  const key = partKey(job.number, parts.next)
  const next = rows.read(key, decodeNextRow)
  rows.set(key, undefined)
  return next
}

/** Frees the id of a job at once. Its rows stay until its run has ended, and until a chore has removed its steps and children. */
export function removeJob(state: JobState, job: Job): void {
  if (job.lock !== 0) {
    changeJob(state, job, () => {
      job.isUnlisted = true
    })
    return
  }
  if (!isOver(job)) tellParent(state, job, jobState.cancelled)
  takeNext(state, job)
  state.rows.set(partKey(job.number, parts.data), undefined)
  if (job.hasNotes) state.rows.set(partKey(job.number, parts.notes), undefined)
  beginChore(job, job.state === jobState.finished ? chores.none : chores.cancelChildren)
  changeJob(state, job, () => {
    job.isRemoved = true
  })
}

export function beginChore(job: Job, chore: number): void {
  job.chore = chore
  job.choreCursor = 0
}

/** Copies the outcome of a child to its parent, which thus does not depend on the child's `keepMs`. */
function tellParent(state: JobState, job: Job, outcome: number): void {
  const parent = job.parent === 0 ? undefined : state.jobs.find(job.parent)
  if (parent === undefined || parent.isRemoved) return
  const error = outcome === jobState.dead ? (notesOf(state, job).failures.at(-1)?.error ?? '') : ''
  setOutcome(state, job, { state: outcome, result: job.result, error })
  if (countEnded(state, job, 1)) wake(state, parent)
}

export function setOutcome(
  { rows }: JobState,
  job: Job,
  outcome: { readonly state: number; readonly result: string | undefined; readonly error: string },
): void {
  const key = childKey(job.parent, job.parentSlot)
  const child = present(rows.read(key, decodeChildRow)?.child, 'a parent has a row for each child')
  rows.set(key, encodeChildRow({ child: { ...child, ...outcome } }))
}

/** Counts a child in the step that has added it. Returns whether all have ended. */
export function countEnded(state: JobState, job: Job, change: 1 | -1): boolean {
  const { rows } = state
  const key = stepKey(job.parent, job.parentStep)
  const row = present(rows.read(key, decodeStepRow), 'a parent has the step of each child')
  const step = present(row.step, 'the row of a step has it')
  const ended = step.ended + change
  const isDone = ended === step.total
  const end = isDone ? doneNow(state, state.jobs.get(job.parent), 'outside') : { isDone, timeMs: 0 }
  // A step that was done before a restore or a retry keeps its place among the others.
  const rank = step.rankMs !== 0 && { rankMs: step.rankMs, order: step.order }
  rows.set(key, encodeStepRow({ ...row, step: { ...step, ended, ...end, ...rank } }))
  return isDone
}

/**
 * Returns the fields of a step that is done now. Its rank repeats what the handler has seen: first all that was done when its run
 * began, then the steps of that run, and only then what has happened outside meanwhile.
 */
export function doneNow(
  state: JobState,
  { startMs }: Job,
  where: 'in its run' | 'outside',
): Pick<JobStep, 'isDone' | 'timeMs' | 'rankMs' | 'order'> {
  const rankMs = where === 'in its run' ? startMs : Math.max(state.nowMs, startMs + 1)
  return { isDone: true, timeMs: state.nowMs, rankMs, order: state.next() }
}

/** Lets a sleeping job run again. */
export function wake(state: JobState, job: Job): void {
  if (job.state === jobState.sleeping && job.chore === chores.none) enqueue(state, job, state.nowMs)
}
