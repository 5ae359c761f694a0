// Steps, waits and children. A step is known by its name alone, so a deploy may add steps or change their order.
import { present, utf8Encode } from '../../base/util/index.ts'
import {
  type AddChildren,
  decodeChildRow,
  decodeStepRow,
  encodeChildRow,
  encodeStepRow,
  type JobChild,
  type JobError,
  type JobStep,
  type JobWait,
  jobState,
  type RecordStep,
  type StepRow,
  stepKind,
} from '../codec/index.ts'
import {
  beginChore,
  chores,
  countEnded,
  createJob,
  doneNow,
  enqueue,
  setDue,
  setOutcome,
  timeAfter,
  wake,
} from './life.ts'
import { jobLimits } from './limits.ts'
import { changeJob } from './lines.ts'
import { neverMs } from './places.ts'
import { refusal } from './refusal.ts'
import { childKey, stepKey, stepsRange } from './rows.ts'
import { endRun } from './runs.ts'
import { isOver, type Job, type JobState } from './state.ts'

const kindWords = ['a step', 'a sleep', 'an event', 'children']

const unranked = { isFailed: false, rankMs: 0, order: 0 } as const

export function stepRowOf({ rows }: JobState, job: Job, name: string): StepRow | undefined {
  return job.stepCount === 0 ? undefined : rows.read(stepKey(job.number, name), decodeStepRow)
}

/** Returns the steps of a job as its last run sees them, in the order of their names. */
export function stepsOfJob({ rows }: JobState, job: Job): JobStep[] {
  const steps: JobStep[] = []
  if (job.stepCount === 0) return steps
  rows.table.scan(stepsRange(job.number), (_, value) => {
    const step = decodeStepRow(value).step as JobStep
    return steps.push(isDoneBy(step, job.startMs) ? { ...step, isDone: true } : step) > 0
  })
  return steps
}

/**
 * Returns the steps for a run. What has happened since its start counts as not done, so the run sees the same steps however late
 * its worker gets them.
 */
export function stepsOfRun(state: JobState, job: Job): JobStep[] {
  return stepsOfJob(state, job).map((step) => (step.rankMs > job.startMs ? { ...step, isDone: false } : step))
}

export function childAt({ rows }: JobState, parent: Job, slot: number): JobChild | undefined {
  return rows.read(childKey(parent.number, slot), decodeChildRow)?.child
}

/** Whether a step is done, or its wait has ended by `nowMs`. The `timeMs` of an open wait is its end, or 0 if it has none. */
function isDoneBy({ isDone, timeMs }: JobStep, nowMs: number): boolean {
  return isDone || (timeMs !== 0 && timeMs <= nowMs)
}

/** Refuses steps that a job has no room for, or whose name belongs to another kind. */
export function checkSteps(
  state: JobState,
  job: Job,
  steps: readonly Pick<JobStep, 'name' | 'kind'>[],
  value = '',
): JobError | undefined {
  let { stepCount } = job
  for (const { name, kind } of steps) {
    const old = stepRowOf(state, job, name)?.step
    if (old === undefined) stepCount++
    else if (old.kind !== kind || kind === stepKind.value)
      return refusal(
        'invalid-argument',
        `job ${job.id} has ${kindWords[old.kind]} with the name ${name} already`,
      )
  }
  if (stepCount > jobLimits.steps)
    return refusal('request-too-large', `a job can have ${jobLimits.steps} steps`)
  if (job.stepBytes + utf8Encode(value).length > jobLimits.stepBytes)
    return refusal('request-too-large', `the steps of a job can have ${jobLimits.stepBytes} bytes together`)
  return undefined
}

/** Writes a step, and returns it with all its fields. The caller saves the job. */
export function putStep(
  state: JobState,
  job: Job,
  step: Pick<JobStep, 'name' | 'kind'> & Partial<JobStep>,
  firstSlot = 0,
): JobStep {
  const key = stepKey(job.number, step.name)
  const old = state.rows.table.get(key)
  const whole = {
    isDone: false,
    timeMs: 0,
    value: undefined,
    total: 0,
    added: 0,
    ended: 0,
    ...unranked,
    ...step,
  }
  state.rows.write(key, encodeStepRow({ step: whole, firstSlot }), old)
  if (old === undefined) job.stepCount++
  job.stepBytes += utf8Encode(step.value ?? '').length
  return whole
}

/** Records the outcome of a step. The job then gets all its attempts again, so that a long one does not die of rare failures. */
export function recordStep(state: JobState, job: Job, { name, value, isFailed }: RecordStep): void {
  putStep(state, job, { name, kind: stepKind.value, value, isFailed, ...doneNow(state, job, 'in its run') })
  job.forgivenFailures = job.failures
  job.interruptions = 0
  state.jobs.save(job)
}

/** Returns false if the job is over, has this event already, or has stopped waiting for it. */
export function sendEvent(state: JobState, job: Job, name: string, value: string): boolean {
  const old = stepRowOf(state, job, name)?.step
  const isWanted = !isOver(job) || job.state === jobState.dead
  if (!isWanted || (old !== undefined && isDoneBy(old, Math.max(state.nowMs, job.startMs)))) return false
  putStep(state, job, { name, kind: stepKind.event, value, ...doneNow(state, job, 'outside') })
  state.jobs.save(job)
  // The job may sleep in a wait that a deploy has since renamed or removed.
  wake(state, job)
  return true
}

export function checkWaits(state: JobState, job: Job, waits: readonly JobWait[]): JobError | undefined {
  const unknown = waits.find(({ name, kind }) => kind === stepKind.children && !stepRowOf(state, job, name))
  if (unknown === undefined) return checkSteps(state, job, waits)
  return refusal('invalid-argument', `job ${job.id} has added no children as ${unknown.name}`)
}

/** Ends a run, and lets its job sleep until the first of its waits is done. */
export function suspendRun(state: JobState, job: Job, waits: readonly JobWait[]): void {
  let dueMs = neverMs
  for (const { name, kind, delayMs } of job.state === jobState.running ? waits : []) {
    const timeMs = delayMs === undefined ? 0 : timeAfter(state, delayMs)
    // A wait without a delay is over whatever the clock of a later leader shows.
    const step =
      stepRowOf(state, job, name)?.step ?? putStep(state, job, { name, kind, timeMs, isDone: delayMs === 0 })
    dueMs = Math.min(dueMs, step.isDone ? state.nowMs : step.timeMs || neverMs)
  }
  endRun(state, job, () => {
    if (dueMs <= state.nowMs) return setDue(state, job, state.nowMs)
    job.state = jobState.sleeping
    job.timeMs = state.nowMs
    job.dueMs = dueMs === neverMs ? 0 : dueMs
  })
}

// ---- children ---------------------------------------------------------------------------------------------

export function checkChildren(state: JobState, parent: Job, given: AddChildren): JobError | undefined {
  const { name, total, first, jobs } = given
  const step = stepRowOf(state, parent, name)?.step
  const refused = checkSteps(state, parent, [{ name, kind: stepKind.children }])
  if (refused !== undefined) return refused
  if (step !== undefined && step.total !== total)
    return refusal(
      'invalid-argument',
      `an earlier run has begun to add ${step.total} children as ${name}, not ${total}`,
    )
  if (first !== (step?.added ?? 0))
    return refusal(
      'invalid-argument',
      `the next child of ${name} is number ${step?.added ?? 0}, not ${first}`,
    )
  if (step === undefined && parent.childCount + total > jobLimits.children)
    return refusal('request-too-large', `a job can have ${jobLimits.children} children`)
  if (total > 0 && parent.depth + 2 > jobLimits.depth)
    return refusal('request-too-large', `a flow can have ${jobLimits.depth} levels`)
  const queue = state.queueNamed(given.queue)
  for (
    let job = queue?.keys?.inOrder ? parent : undefined;
    job !== undefined;
    job = state.jobs.find(job.parent)
  ) {
    const { key, id } = job
    if (job.queue === queue?.number && job.holdsKey && jobs.some((child) => child.key === key))
      return refusal(
        'invalid-argument',
        `this is a cycle: a child with the key ${key} would wait for job ${id}, which waits for it`,
      )
  }
  return undefined
}

/** Adds the next children of a step. Each is a new job, even if its id is in use, so no job can become its own descendant. */
export function addChildren(state: JobState, parent: Job, given: AddChildren): void {
  const { name, total, first, jobs } = given
  const old = stepRowOf(state, parent, name)
  const firstSlot = old?.firstSlot ?? parent.childCount
  if (old === undefined) parent.childCount += total
  const step = { ...old?.step, name, kind: stepKind.children, total, added: first + jobs.length }
  putStep(state, parent, total === 0 ? { ...step, ...doneNow(state, parent, 'in its run') } : step, firstSlot)
  state.jobs.save(parent)
  const queue = state.openQueue(given.queue)
  for (const [at, each] of jobs.entries()) {
    const isUnlisted = state.jobWithId(queue, each.id) !== undefined
    const job = createJob(state, queue, each)
    job.isUnlisted = isUnlisted
    job.parent = parent.number
    job.parentStep = name
    job.parentSlot = firstSlot + first + at
    job.depth = parent.depth + 1
    const child = { queue: queue.name, id: job.id, number: job.number, ...pending }
    state.rows.write(childKey(parent.number, job.parentSlot), encodeChildRow({ child }), undefined)
    enqueue(state, job, timeAfter(state, each.delayMs))
  }
}

const pending = { state: jobState.waiting, result: undefined, error: '' } as const

/**
 * Gives a dead letter all its attempts again. A step whose recorded error has made it fail runs again. If its children have made
 * it fail, a chore first retries those that are dead.
 */
export function retryJob(state: JobState, job: Job): void {
  if (isAwaited(state, job)) {
    setOutcome(state, job, pending)
    countEnded(state, job, -1)
  } else job.parent = 0
  const failed = stepRowOf(state, job, job.failedStep)?.step
  const retriesChildren = failed?.kind === stepKind.children
  if (failed?.isFailed === true) {
    state.rows.set(stepKey(job.number, failed.name), undefined)
    job.stepCount--
    job.stepBytes -= utf8Encode(failed.value ?? '').length
  }
  changeJob(state, job, () => {
    job.failures = 0
    job.forgivenFailures = 0
    job.interruptions = 0
    setDue(state, job, state.nowMs)
    if (!retriesChildren) return
    job.state = jobState.sleeping
    job.dueMs = 0
    beginChore(job, chores.retryChildren)
  })
}

/**
 * Whether the parent should get the new outcome of a retried child. A parent that has seen the failure and gone on must see it
 * again in each later run.
 */
function isAwaited(state: JobState, child: Job): boolean {
  const parent = child.parent === 0 ? undefined : state.jobs.find(child.parent)
  if (parent === undefined || parent.isRemoved) return false
  const { isDone } = present(
    stepRowOf(state, parent, child.parentStep)?.step,
    'a parent has the step of each child',
  )
  const hasFailed = parent.state === jobState.dead || parent.chore === chores.retryChildren
  return !isDone || (hasFailed && parent.failedStep === child.parentStep)
}
