// The operations of a command. `checkOperation` finds every refusal that depends on the state, and `performOperation` then
// cannot fail. So a transaction checks all of its operations before it changes anything.
import { present, type Steps } from '../../base/util/index.ts'
import {
  type ConfigureQueue,
  type JobError,
  type JobName,
  type JobOperation,
  type JobResult,
  jobState,
  type NewJob,
  type RunId,
  stepKind,
} from '../codec/index.ts'
import { addJob, cancelJob, enqueue, removeJob, timeAfter } from './life.ts'
import { jobLimits } from './limits.ts'
import { changeJob } from './lines.ts'
import { changeNotes } from './notes.ts'
import { listOf, lists, ofQueue } from './places.ts'
import { refusal } from './refusal.ts'
import { endRun, failRun, finishJob, releaseRun, removeWorker, saveWorker } from './runs.ts'
import { putSchedule } from './schedules.ts'
import { type Job, type JobState, type Queue, unlessExpired } from './state.ts'
import {
  addChildren,
  checkChildren,
  checkSteps,
  checkWaits,
  recordStep,
  retryJob,
  sendEvent,
  suspendRun,
} from './steps.ts'

/** A job has three rows, whose keys and fields take about this much. */
const jobOverheadBytes = 256

export const unchanged: JobResult = {
  error: undefined,
  changed: false,
  count: 0,
  state: 0,
  schedule: undefined,
}
const changed: JobResult = { ...unchanged, changed: true }
const resultOf = (isChanged: boolean): JobResult => (isChanged ? changed : unchanged)

/** Returns the run whose lock an operation carries, if it has one. */
export function runOf(operation: JobOperation): RunId | undefined {
  switch (operation.kind) {
    case 'release':
      return operation.release
    case 'progress':
      return operation.progress.run
    case 'finish':
      return operation.finish.run
    case 'fail':
      return operation.fail.run
    case 'step':
      return operation.step.run
    case 'children':
      return operation.children.run
    case 'suspend':
      return operation.suspend.run
    default:
      return undefined
  }
}

/** Returns the queue whose permissions an operation needs. */
export function queueOf(operation: JobOperation): string {
  if (operation.kind === 'none') return ''
  const body = (operation as unknown as Record<string, { readonly queue?: string; readonly run?: RunId }>)[
    operation.kind
  ]
  return body?.run?.queue ?? body?.queue ?? ''
}

/** Returns the bytes that count against the quota. The outcomes of runs have none, so a full queue can always be worked off. */
export function growthOf(operation: JobOperation): number {
  switch (operation.kind) {
    case 'add':
      return growthOfJob(operation.add.job)
    case 'children':
      return operation.children.jobs.reduce((sum, job) => sum + growthOfJob(job), 0)
    case 'schedule':
      return jobOverheadBytes + (operation.schedule.schedule?.data.length ?? 0)
    default:
      return 0
  }
}

export function growthOfJob(job: NewJob | undefined): number {
  return jobOverheadBytes + (job?.data.length ?? 0)
}

function jobNamed(state: JobState, { queue, id }: JobName): Job | undefined {
  return unlessExpired(state.jobWithId(state.queueNamed(queue), id), state.nowMs)
}

/**
 * Returns the state that clients see. A job that is over and has a replacement is shown as waiting, because that is about to
 * begin.
 */
export function shownState(job: Job): number {
  return job.hasNext && job.state >= jobState.finished ? jobState.waiting : job.state
}

export function isExpected(state: JobState, operation: JobOperation): boolean {
  if (operation.kind !== 'expect') return true
  const job = jobNamed(state, operation.expect)
  return job === undefined ? operation.expect.mayBeMissing : operation.expect.states.includes(shownState(job))
}

/** Refuses one queue too many, and a queue that is being restored. */
export function checkQueueCount(state: JobState, name: string): JobError | undefined {
  const queue = state.queueNamed(name)
  return queue === undefined && state.index.count(lists.queues) >= jobLimits.queues
    ? refusal('request-too-large', `a cluster can have ${jobLimits.queues} queues`)
    : checkNotRestoring(queue)
}

export function checkNotRestoring(queue: Queue | undefined): JobError | undefined {
  return queue?.restore?.isRunning === true
    ? refusal('overloaded', `the queue ${queue.name} is being restored from a backup`)
    : undefined
}

export function checkOperation(
  state: JobState,
  operation: JobOperation,
  isInTransaction: boolean,
): JobError | undefined {
  const run = runOf(operation)
  if (run !== undefined) return checkRun(state, operation, state.jobOfRun(run), isInTransaction)
  switch (operation.kind) {
    case 'add':
      return checkQueueCount(state, operation.add.queue)
    case 'configure':
      return checkQueueCount(state, operation.configure.queue)
    case 'bridge':
      return checkQueueCount(state, operation.bridge.queue)
    case 'send': {
      const { name, value, id } = operation.send
      const job = jobNamed(state, operation.send)
      const refused = checkNotRestoring(state.queueNamed(operation.send.queue))
      if (refused !== undefined) return refused
      if (job === undefined) return refusal('job-not-found', `no job has the id ${id}`)
      return checkSteps(state, job, [{ name, kind: stepKind.event }], value)
    }
    case 'schedule': {
      const { queue: name, schedule } = operation.schedule
      const queue = state.queueNamed(name)
      const isNew = queue !== undefined && state.scheduleNamed(queue, schedule?.name ?? '') === undefined
      return isNew && state.index.count(listOf(queue.number, ofQueue.schedules)) >= jobLimits.schedules
        ? refusal('request-too-large', `a queue can have ${jobLimits.schedules} schedules`)
        : checkQueueCount(state, name)
    }
    case 'obliterate': {
      const queue = state.queueNamed(operation.obliterate.queue)
      const count = queue === undefined ? 0 : state.index.count(listOf(queue.number, ofQueue.workers))
      return count === 0
        ? undefined
        : refusal('invalid-argument', `the queue ${queue?.name} has ${count} workers; stop them first`)
    }
    default:
      return checkNotRestoring(state.queueNamed(queueOf(operation)))
  }
}

function checkRun(
  state: JobState,
  operation: JobOperation,
  job: Job | undefined,
  isInTransaction: boolean,
): JobError | undefined {
  if (job === undefined) return refusal('job-lock-lost', 'this run has lost its lock, so nothing was changed')
  const goesOn = isInTransaction || operation.kind === 'step' || operation.kind === 'children'
  if (job.state !== jobState.running) {
    const cause = job.state === jobState.finished ? 'finished' : 'cancelled'
    return goesOn ? refusal('cancelled', `nothing was changed, because job ${job.id} is ${cause}`) : undefined
  }
  switch (operation.kind) {
    case 'step':
      return checkSteps(
        state,
        job,
        [{ name: operation.step.name, kind: stepKind.value }],
        operation.step.value,
      )
    case 'suspend':
      return checkWaits(state, job, operation.suspend.waits)
    case 'children':
      return checkChildren(state, job, operation.children) ?? checkQueueCount(state, operation.children.queue)
    default:
      return undefined
  }
}

export function performOperation(
  state: JobState,
  operation: JobOperation,
  isInTransaction: boolean,
): JobResult | Steps<JobResult> {
  const run = runOf(operation)
  if (run !== undefined)
    return performOnRun(
      state,
      operation,
      present(state.jobOfRun(run), 'the run was checked'),
      isInTransaction,
    )
  switch (operation.kind) {
    case 'add': {
      const { queue, job, replace } = operation.add
      return resultOf(addJob(state, state.openQueue(queue), job as NewJob, replace))
    }
    case 'cancel': {
      const job = jobNamed(state, operation.cancel)
      return resultOf(job !== undefined && cancelJob(state, job))
    }
    case 'postpone': {
      const job = jobNamed(state, operation.postpone)
      if (job?.state !== jobState.waiting && job?.state !== jobState.delayed) return unchanged
      const dueMs = timeAfter(state, operation.postpone.delayMs)
      if (dueMs > Math.max(job.dueMs, state.nowMs)) enqueue(state, job, dueMs)
      return changed
    }
    case 'send': {
      const job = jobNamed(state, operation.send)
      return resultOf(job !== undefined && sendEvent(state, job, operation.send.name, operation.send.value))
    }
    case 'retry':
    case 'discard': {
      const { queue, number } = operation.kind === 'retry' ? operation.retry : operation.discard
      const job = state.jobNumbered(state.queueNamed(queue), number)
      if (job?.state !== jobState.dead) return unchanged
      if (operation.kind === 'retry') retryJob(state, job)
      else removeJob(state, job)
      return changed
    }
    default:
      return performOnQueue(state, operation)
  }
}

function performOnRun(
  state: JobState,
  operation: JobOperation,
  job: Job,
  isInTransaction: boolean,
): JobResult {
  switch (operation.kind) {
    case 'progress':
      if (job.state !== jobState.running) return unchanged
      changeJob(state, job, () => changeNotes(state, job, { progress: operation.progress.value }))
      break
    case 'finish':
      finishJob(state, job, operation.finish.result)
      // The handler goes on after its transaction, and keeps its slot until the worker releases the run.
      if (!isInTransaction) endRun(state, job)
      break
    case 'fail':
      return { ...changed, state: failRun(state, job, operation.fail) }
    case 'step':
      recordStep(state, job, operation.step)
      break
    case 'children':
      addChildren(state, job, operation.children)
      break
    case 'suspend':
      suspendRun(state, job, operation.suspend.waits)
      break
    default:
      releaseRun(state, job)
  }
  return changed
}

function* performOnQueue(state: JobState, operation: JobOperation): Steps<JobResult> {
  const existing = (name: string): Queue | undefined => {
    const queue = state.queueNamed(name)
    return queue && state.touch(queue.number)
  }
  switch (operation.kind) {
    case 'configure':
      configure(state.openQueue(operation.configure.queue), operation.configure)
      return changed
    case 'bridge':
      state.openQueue(operation.bridge.queue).topicId = operation.bridge.topicId
      return changed
    case 'schedule': {
      const { queue, schedule } = operation.schedule
      const stored = putSchedule(
        state,
        state.openQueue(queue),
        present(schedule, 'the operation was checked'),
      )
      return { ...changed, schedule: { ...stored, data: stored.data.subarray(0, 0) } }
    }
    case 'unschedule': {
      const schedule = state.scheduleNamed(existing(operation.unschedule.queue), operation.unschedule.id)
      if (schedule !== undefined) state.schedules.delete(schedule)
      return resultOf(schedule !== undefined)
    }
    case 'drain':
      return {
        ...changed,
        count: yield* drain(state, existing(operation.drain.queue), operation.drain.state),
      }
    case 'obliterate': {
      const queue = existing(operation.obliterate.queue)
      if (queue === undefined) return unchanged
      queue.isObliterated = true
      state.queues.save(queue)
      return changed
    }
    case 'slots': {
      const worker = state.workerOf(existing(operation.slots.queue), operation.slots.worker)
      if (worker === undefined) return unchanged
      worker.slots = operation.slots.slots
      saveWorker(state, worker)
      if (operation.slots.leaves) yield* removeWorker(state, worker, true)
      return changed
    }
    default:
      return unchanged
  }
}

export function configure(queue: Queue, { isPaused, concurrency, rate, keys }: ConfigureQueue): void {
  queue.isPaused = isPaused ?? queue.isPaused
  queue.concurrency = concurrency ?? queue.concurrency
  if (rate !== undefined) queue.rate = rate.count > 0 ? rate : undefined
  if (keys === undefined) return
  queue.keys = keys.rate?.count === 0 ? { ...keys, rate: undefined } : keys
  queue.lineCursor = 1
}

/** Removes the first jobs of a state, and returns their number. */
function* drain(state: JobState, queue: Queue | undefined, drained: number): Steps<number> {
  let count = 0
  for (const { member } of queue === undefined ? [] : state.index.from(listOf(queue.number, drained))) {
    const job = state.jobs.get(member)
    if (job.lock !== 0 || count === jobLimits.drained) break
    removeJob(state, job)
    if (++count % 32 === 0) yield
  }
  return count
}
