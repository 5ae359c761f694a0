// The restore of one queue from a backup, in many commands. The queue has the progress, and refuses all other operations until
// the end. Entries bring numbers from 1 on, for which the beginning reserves a range. The counts and links between rows are
// derived here and not taken over, so the queue is whole after each entry, whatever the entries are.
import { emptyBytes, present, type Steps } from '../../base/util/index.ts'
import {
  encodeChildRow,
  encodeDataRow,
  encodeNextRow,
  encodeNotesRow,
  encodeStepRow,
  type JobError,
  type JobRow,
  type JobStep,
  jobState,
  MessageWriter,
  type RestoreCommand,
  type RestoredChild,
  type RestoredEntry,
  type RestoredJob,
  type RestoreProgress,
  stepKind,
  writeRestoredEntry,
} from '../codec/index.ts'
import { movePositions } from './copies.ts'
import { tidyJob, wake } from './life.ts'
import { jobLimits } from './limits.ts'
import { changeJob } from './lines.ts'
import { checkQueueCount, configure } from './operations.ts'
import { counterEnd, listOf, ofQueue } from './places.ts'
import { refusal } from './refusal.ts'
import { childKey, partKey, parts, stepKey } from './rows.ts'
import { putSchedule } from './schedules.ts'
import { isOver, type Job, type JobState, type Queue } from './state.ts'
import { checkSteps, childAt, putStep, stepRowOf } from './steps.ts'

const entriesPerStep = 32
/** The keys of an entry's rows, and their share of the store. */
const entryOverheadBytes = 160

const writer = new MessageWriter()

export function encodeRestoredEntry(entry: RestoredEntry): Uint8Array {
  writer.begin()
  writeRestoredEntry(writer, entry)
  return writer.finish()
}

/** Returns the bytes that count against the quota. */
export function growthOfEntry(entry: RestoredEntry): number {
  return entryOverheadBytes + encodeRestoredEntry(entry).length
}

/** Checks the first step of a restore. It replaces only the queue whose number it names, so a late one cannot remove another. */
export function checkRestore(
  state: JobState,
  { queue: name, source, begin }: RestoreCommand,
): JobError | undefined {
  const queue = state.queueNamed(name)
  if (begin === undefined || queue?.restore?.source === source) return undefined
  if (!state.hasNumbers(begin.numberCount + counterEnd / 2))
    return refusal('request-too-large', 'the numbers of jobs are used up')
  if (queue === undefined) return checkQueueCount(state, name)
  if (queue.number !== begin.replacedNumber)
    return refusal('conflict', `a client has created the queue ${name} meanwhile`)
  const count = state.index.count(listOf(queue.number, ofQueue.workers))
  return count === 0
    ? undefined
    : refusal('conflict', `the queue ${name} has ${count} workers; stop them first`)
}

/**
 * Applies a step of a restore. It does nothing unless the queue is at the step's position, so a repeated or late one is harmless.
 */
export function* restoreQueue(state: JobState, step: RestoreCommand): Steps<void> {
  if (step.begin !== undefined && state.queueNamed(step.queue)?.restore?.source !== step.source)
    begin(state, step)
  const queue = state.queueNamed(step.queue)
  const progress = queue?.restore
  if (queue === undefined || !progress?.isRunning) return
  if (progress.source === step.source && progress.position === step.position) {
    for (const [at, entry] of step.entries.entries()) {
      restoreEntry(state, queue, progress, entry)
      if (at % entriesPerStep === 0) yield
    }
    queue.restore = {
      ...progress,
      position: step.position + step.entries.length,
      isRunning: step.end === undefined,
    }
    if (step.end !== undefined) {
      queue.topicId = step.end.topicId
      movePositions(state, state.touch(queue.number), step.end.positions)
      return
    }
  }
  // Its times and chores wait until all jobs are there.
  state.touched.delete(queue)
  state.queues.save(queue)
}

function begin(state: JobState, { queue: name, source, begin: given }: RestoreCommand): void {
  const { numberCount, settings, isMigrated } = present(given, 'the step begins a restore')
  const old = state.queueNamed(name)
  if (old !== undefined) {
    state.touch(old.number).isObliterated = true
    state.queues.save(old)
  }
  const queue = state.openQueue(name)
  // Otherwise the topics of an earlier release would be migrated into it again.
  queue.isMigrated = isMigrated || old?.isMigrated === true
  if (settings !== undefined) configure(queue, settings)
  queue.restore = {
    source,
    position: 0,
    numberBase: state.reserve(numberCount),
    numberCount,
    isRunning: true,
  }
}

/** Returns the new number for one from the backup, or 0 if that is outside the reserved range. */
function numberOf({ numberBase, numberCount }: RestoreProgress, given: number): number {
  return given > 0 && given <= numberCount ? numberBase + given : 0
}

/** The parts of a job that does not exist are left out. */
function restoreEntry(state: JobState, queue: Queue, progress: RestoreProgress, entry: RestoredEntry): void {
  if (entry.kind === 'job') restoreJob(state, queue, progress, entry.job)
  if (
    entry.kind === 'schedule' &&
    state.index.count(listOf(queue.number, ofQueue.schedules)) < jobLimits.schedules
  )
    putSchedule(state, queue, entry.schedule)
  if (entry.kind !== 'part') return
  const { next, step, child, endsRun } = entry.part
  const job = state.jobNumbered(queue, numberOf(progress, entry.part.job))
  if (job === undefined) return
  if (next !== undefined) {
    state.rows.set(partKey(job.number, parts.next), encodeNextRow(next))
    job.hasNext = true
  }
  if (step !== undefined) restoreStep(state, job, step)
  if (child !== undefined) restoreChild(state, job, progress, child)
  state.jobs.save(job)
  if (endsRun) tidyJob(state, job)
}

function restoreJob(
  state: JobState,
  queue: Queue,
  progress: RestoreProgress,
  { row, data, notes }: RestoredJob,
): void {
  const given = present(row, 'the entry was checked')
  const number = numberOf(progress, given.number)
  if (number === 0 || state.jobs.find(number) !== undefined) return
  const job: Job = {
    ...given,
    ...{ line: 0, worker: 0, lock: 0, isSuspect: false, hasNext: false, isRemoved: false },
    ...{ stepCount: 0, stepBytes: 0, childCount: 0, choreCursor: 0 },
    number,
    queue: queue.number,
    order: numberOf(progress, given.order),
    holdsKey: given.holdsKey && !isOver(given),
    isUnlisted: given.isUnlisted || state.jobWithId(queue, given.id) !== undefined,
    hasNotes: notes !== undefined,
    parent: parentOf(state, queue, { ...given, number, parent: numberOf(progress, given.parent) }),
  }
  if (data !== undefined || !isOver(job) || job.state === jobState.dead)
    state.rows.write(
      partKey(number, parts.data),
      encodeDataRow(data ?? { data: emptyBytes, headers: [] }),
      undefined,
    )
  if (notes !== undefined) state.rows.write(partKey(number, parts.notes), encodeNotesRow(notes), undefined)
  changeJob(state, state.jobs.create(job), () => undefined)
}

/** Returns the number of a job's parent, or 0 unless that is restored and has this child. */
function parentOf(state: JobState, queue: Queue, { number, parent, parentStep, parentSlot }: JobRow): number {
  const job = parent < number ? state.jobNumbered(queue, parent) : undefined
  const isChild = job !== undefined && childAt(state, job, parentSlot)?.number === number
  return isChild && stepRowOf(state, job, parentStep)?.step?.kind === stepKind.children ? parent : 0
}

/** Steps with children get their slots in the order of their arrival. */
function restoreStep(state: JobState, job: Job, step: JobStep): void {
  if (
    stepRowOf(state, job, step.name) !== undefined ||
    checkSteps(state, job, [step], step.value) !== undefined
  )
    return
  if (step.kind !== stepKind.children) putStep(state, job, { ...step, total: 0, added: 0, ended: 0 })
  else if (job.childCount + step.total <= jobLimits.children) {
    putStep(state, job, { ...step, added: 0, ended: 0, isDone: step.total === 0 }, job.childCount)
    job.childCount += step.total
  }
}

/** A step that was not done in the backup can be now, because children of other queues count as cancelled. */
function restoreChild(
  state: JobState,
  job: Job,
  progress: RestoreProgress,
  { step: name, child }: RestoredChild,
): void {
  const row = stepRowOf(state, job, name)
  const step = row?.step
  if (
    row === undefined ||
    child === undefined ||
    step?.kind !== stepKind.children ||
    step.added === step.total
  )
    return
  const value = encodeChildRow({ child: { ...child, number: numberOf(progress, child.number) } })
  state.rows.write(childKey(job.number, row.firstSlot + step.added), value, undefined)
  const ended = step.ended + (isOver(child) ? 1 : 0)
  const isDone = ended === step.total
  const timeMs = isDone ? step.timeMs || state.nowMs : step.timeMs
  const counted = { ...step, added: step.added + 1, ended, isDone, timeMs }
  state.rows.set(stepKey(job.number, name), encodeStepRow({ ...row, step: counted }))
  if (isDone && step.timeMs === 0) wake(state, job)
}
