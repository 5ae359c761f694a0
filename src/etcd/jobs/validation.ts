// The checks of a request that need no state. What fails them never reaches the log.
import { QuorateError, utf8Encode } from '../../base/util/index.ts'
import {
  type JobOperation,
  type JobRate,
  type JobSchedule,
  jobState,
  type NewJob,
  stepKind,
  type WorkRequest,
} from '../codec/index.ts'
import { jobLimits } from './limits.ts'
import { queueOf, runOf } from './operations.ts'

const countMax = 1e9
const drainedStates: readonly number[] = Object.values(jobState).filter((state) => state !== jobState.running)
const kindsInTransactions: readonly JobOperation['kind'][] = [
  'add',
  'cancel',
  'postpone',
  'send',
  'expect',
  'finish',
  'step',
]

/** Errors: `invalid-argument`, `request-too-large`. */
export function validateOperation(operation: JobOperation, isInTransaction: boolean): void {
  if (operation.kind === 'none') throw invalid('an operation is empty, or this server does not know it')
  if (isInTransaction ? !kindsInTransactions.includes(operation.kind) : operation.kind === 'expect')
    throw invalid(
      `the operation ${operation.kind} is not allowed ${isInTransaction ? 'in' : 'outside'} a transaction`,
    )
  validateQueueName(queueOf(operation))
  switch (operation.kind) {
    case 'add':
      validateJob(operation.add.job)
      return
    case 'postpone':
      within('delayMs', operation.postpone.delayMs, 0)
      return
    case 'send':
      text('the name of an event', operation.send.name)
      json('an event', operation.send.value, jobLimits.valueBytes)
      return
    case 'configure': {
      const { concurrency = 0, rate, keys } = operation.configure
      for (const limit of [concurrency, keys?.concurrency ?? 0]) within('concurrency', limit, 0, countMax)
      for (const limit of [rate, keys?.rate]) validateRate(limit)
      return
    }
    case 'schedule':
      validateSchedule(operation.schedule.schedule)
      return
    case 'drain':
      if (!drainedStates.includes(operation.drain.state)) throw invalid('running jobs cannot be drained')
      return
    case 'bridge':
      within('the length of a topic id', operation.bridge.topicId.length, 0, jobLimits.textLength)
      return
    case 'slots':
      within('slots', operation.slots.slots, 0, jobLimits.slots)
      return
    default:
      validateOutcome(operation)
  }
}

function validateOutcome(operation: JobOperation): void {
  switch (operation.kind) {
    case 'progress':
      json('a progress', operation.progress.value, jobLimits.progressBytes)
      return
    case 'finish':
      json('a result', operation.finish.result ?? '', jobLimits.valueBytes)
      return
    case 'fail':
      if (operation.fail.step !== '') text('the name of a step', operation.fail.step)
      within('delayMs', operation.fail.delayMs ?? 0, 0)
      return
    case 'step':
      text('the name of a step', operation.step.name)
      json('the value of a step', operation.step.value, jobLimits.valueBytes)
      return
    case 'children': {
      const { name, queue, total, first, jobs } = operation.children
      if (runOf(operation) === undefined) throw invalid('children need the run of their parent')
      text('the name of a step', name)
      validateQueueName(queue)
      within('first', first, 0)
      within('total', total, first + jobs.length)
      for (const job of jobs) validateJob(job)
      return
    }
    case 'suspend': {
      const { waits } = operation.suspend
      within('the number of waits', waits.length, 1, jobLimits.steps)
      if (new Set(waits.map(({ name }) => name)).size < waits.length)
        throw invalid('two waits have the same name')
      for (const { name, kind, delayMs } of waits) {
        text('the name of a wait', name)
        within('the kind of a wait', kind, stepKind.sleep, stepKind.children)
        if (kind !== stepKind.event && (kind === stepKind.sleep) !== (delayMs !== undefined))
          throw invalid('a sleep needs delayMs, and a wait for children has none')
        within('delayMs', delayMs ?? 0, 0)
      }
    }
  }
}

/** A transaction is checked against the state before it, so only one of its operations may change a run or add a step. */
export function validateTransaction(operations: readonly JobOperation[]): void {
  if (operations.filter(runOf).length > 1)
    throw invalid('a transaction can finish one run, or record one step')
  const names = operations.flatMap((each) =>
    each.kind === 'send' ? `${each.send.queue} ${each.send.id}` : [],
  )
  if (new Set(names).size < names.length) throw invalid('a transaction can send one event to each job')
}

export function validateWork({ queue, slots, retries, knownRuns }: WorkRequest): void {
  validateQueueName(queue)
  within('slots', slots, 0, jobLimits.slots)
  within('the number of known runs', knownRuns.length, 0, 2 * jobLimits.slots)
  for (const [name, value] of Object.entries(retries ?? {})) within(name, value, 0)
}

export function validateQueueName(name: string): void {
  if (/^[\w.-]+$/.test(name) && name.length <= jobLimits.nameLength) return
  const found = JSON.stringify(name.slice(0, 2 * jobLimits.nameLength))
  throw invalid(
    `the name of a queue must have 1 to ${jobLimits.nameLength} letters, digits, ".", "_" or "-", not ${found}`,
  )
}

function validateJob(job: NewJob | undefined): void {
  if (job === undefined) throw invalid('the job is missing')
  text('the id of a job', job.id)
  if (job.key !== '') text('the key of a job', job.key)
  size('a job', job.data.length, jobLimits.dataBytes)
  const headerBytes = job.headers.reduce((sum, { name, value }) => sum + name.length + value.length + 8, 0)
  size('the headers of a job', headerBytes, jobLimits.headerBytes)
  within('priority', job.priority, 0, 2)
  within('delayMs', job.delayMs, 0)
  within('keepMs', job.keepMs, 0, jobLimits.keepMs)
  within('attempts', job.attempts, 0)
  within('backoffMs', job.backoffMs ?? 0, 0)
  within('backoffMsMax', job.backoffMsMax ?? 0, 0)
}

function validateSchedule(schedule: JobSchedule | undefined): void {
  if (schedule === undefined) throw invalid('the schedule is missing')
  const { name, data, cron, timeZone, everyMs, priority, keepMs = 0 } = schedule
  text('the name of a schedule', name)
  size('a job', data.length, jobLimits.scheduleBytes)
  if ((cron === '') === (everyMs === 0)) throw invalid('schedule needs either cron or everyMs')
  if (cron === '') within('everyMs', everyMs, jobLimits.everyMsMin, jobLimits.keepMs)
  within('the length of cron and timeZone', Math.max(cron.length, timeZone.length), 0, jobLimits.textLength)
  if (schedule.skipsOverlap && schedule.addsAllMissed)
    throw invalid('schedule: overlap "skip" excludes missed "all"')
  within('priority', priority, 0, 2)
  within('keepMs', keepMs, 0, jobLimits.keepMs)
}

function validateRate(rate: JobRate | undefined): void {
  if (rate === undefined || rate.count === 0) return
  within('count', rate.count, 1, countMax)
  within('perMs', rate.perMs, 1, jobLimits.keepMs)
}

export function within(
  name: string,
  value: number,
  min: number,
  max: number = Number.MAX_SAFE_INTEGER,
): void {
  if (value < min || value > max) throw invalid(`${name} must be from ${min} to ${max}, not ${value}`)
}

function text(name: string, value: string): void {
  if (value === '' || value.length > jobLimits.textLength)
    throw invalid(`${name} must have 1 to ${jobLimits.textLength} characters, not ${value.length}`)
}

function size(name: string, bytes: number, bytesMax: number): void {
  if (bytes > bytesMax)
    throw new QuorateError('request-too-large', `${name} has ${bytes} bytes, and ${bytesMax} is the limit`)
}

/** Checks that a value is JSON within its limit. The empty text stands for no value. */
function json(name: string, value: string, bytesMax: number): void {
  if (value === '') return
  if (3 * value.length > bytesMax) size(name, utf8Encode(value).length, bytesMax)
  try {
    JSON.parse(value)
  } catch {
    throw invalid(`${name} must be JSON`)
  }
}

function invalid(message: string): QuorateError {
  return new QuorateError('invalid-argument', message)
}
