/** Readers of the arguments of a queue's calls. Error `invalid-argument`. */

import { hasUnsafeInteger, QuorateError } from '../../base/util/index.ts'
import { type JobSchedule, jobPriority, type KeyLimits, type RetryRules } from '../../etcd/codec/index.ts'
import { jobLimits } from '../../etcd/jobs/index.ts'
import {
  abortSignal,
  booleanValue,
  describe,
  invalid,
  jsonText,
  oneOf,
  optional,
  type Reader,
  readFields,
} from '../arguments/index.ts'
import type { JobPriority, RateLimit, ScheduleOptions, WorkOptions } from './contract.ts'

const { textLength: textLengthMax, everyMsMin, keepMs: keepMsMax } = jobLimits
const hourMs = 3_600_000
export const dayMs: number = 24 * hourMs
const priority = oneOf(['normal', 'high', 'low'])
/** The longest time of a timer. */
export const timerMsMax: number = 2 ** 31 - 1

export const signalField: { readonly signal: Reader<AbortSignal | undefined> } = {
  signal: optional(abortSignal),
}

export function readSignal(call: string, options: unknown): AbortSignal | undefined {
  return readFields(call, options, signalField).signal
}

export interface JobFields {
  readonly id: string | undefined
  readonly replace: boolean
  readonly key: string | undefined
  readonly delayMs: number
  readonly keepMs: number | undefined
  readonly priority: JobPriority
  readonly attempts: number | undefined
  readonly backoffMs: number | undefined
  readonly backoffMsMax: number | undefined
}
type Readers<Fields> = { readonly [Name in keyof Fields]: Reader<Fields[Name]> }

export const childFields: Readers<Omit<JobFields, 'id' | 'replace'>> = {
  key: optional(shortText),
  delayMs: (given = 0, name) => delay(given, name),
  keepMs: optional(within(0, keepMsMax)),
  priority,
  attempts: optional(within(1, Number.POSITIVE_INFINITY)),
  backoffMs: optional(duration),
  backoffMsMax: optional(duration),
}
export const jobFields: Readers<JobFields> = {
  id: optional(shortText),
  replace: booleanValue,
  ...childFields,
}

/** Returns the options of `work` with their defaults. */
export function readWork(options: unknown): Pick<
  WorkOptions<unknown>,
  'timeoutMs' | 'retryIf' | 'onError'
> & {
  readonly concurrency: number
  readonly retries: RetryRules
} {
  const {
    attempts,
    interruptions,
    backoffMs = 1_000,
    backoffMsMax = Math.max(backoffMs, hourMs),
    ...others
  } = readFields('work', options, {
    concurrency: count(1, jobLimits.slots),
    attempts: count(5, Number.POSITIVE_INFINITY),
    interruptions: count(6, Number.POSITIVE_INFINITY),
    timeoutMs: (ms, name) =>
      ms === undefined || ms === Number.POSITIVE_INFINITY ? undefined : within(1, timerMsMax)(ms, name),
    backoffMs: optional(duration),
    backoffMsMax: optional(duration),
    retryIf: optional(callable<NonNullable<WorkOptions<unknown>['retryIf']>>),
    onError: optional(callable<NonNullable<WorkOptions<unknown>['onError']>>),
  })
  const retries = {
    attempts: whole(attempts),
    interruptions: whole(interruptions),
    backoffMs: whole(backoffMs),
    backoffMsMax: whole(backoffMsMax),
  }
  return { ...others, retries }
}

/** Returns a number that the protocol can carry, which has only whole numbers and no infinity. */
export function whole(number: number): number {
  return Math.min(Math.ceil(number), Number.MAX_SAFE_INTEGER)
}

/** Reads a delay in milliseconds. A negative one counts as 0, so a caller can pass the difference to a time that is over. */
export function delay(given: unknown, name: string): number {
  return whole(duration(typeof given === 'number' ? Math.max(given, 0) : given, name))
}

/** Returns a value as JSON, and undefined as the empty text. Errors: `invalid-argument`, `request-too-large`. */
export function jsonOf(given: unknown, name: string, bytesMax: number): string {
  if (given === undefined) return ''
  const text = jsonText(given, name)
  // The status of a job is read with `JSON.parse`, which would round a bigint.
  if (hasUnsafeInteger(text)) throw invalid(`${name} has a bigint; convert it to a text`)
  const size = Buffer.byteLength(text)
  if (size <= bytesMax) return text
  throw new QuorateError(
    'request-too-large',
    `${name} has ${size} bytes of JSON, and ${bytesMax} is the limit`,
  )
}

/** What the caller decides of a schedule, besides its data. */
type ScheduleRules = Omit<JobSchedule, 'name' | 'data' | 'nextMs' | 'lastMs'>

export function readSchedule(
  options: unknown,
  keepsResults: boolean,
): { rules: ScheduleRules; signal: AbortSignal | undefined } {
  const { signal, missed, overlap, ...given } = readFields('schedule', options, {
    cron: optional(shortText),
    timeZone: optional(shortText),
    everyMs: optional(within(everyMsMin, keepMsMax)),
    missed: oneOf(['last', 'all']),
    overlap: oneOf(['allow', 'skip']),
    priority,
    keepMs: optional(within(0, keepMsMax)),
    ...signalField,
  })
  if (overlap === 'skip' && missed === 'all') throw invalid('schedule: overlap "skip" excludes missed "all"')
  const rules = {
    ...timingOf(given),
    addsAllMissed: missed === 'all',
    skipsOverlap: overlap === 'skip',
    priority: jobPriority[given.priority],
    keepMs: given.keepMs ?? (keepsResults ? dayMs : undefined),
  }
  return { rules, signal }
}

function timingOf({
  cron,
  timeZone,
  everyMs,
}: ScheduleOptions): Pick<JobSchedule, 'cron' | 'timeZone' | 'everyMs'> {
  if (cron !== undefined && everyMs === undefined)
    return { cron: cron.trim(), timeZone: timeZone ?? 'UTC', everyMs: 0 }
  if (cron !== undefined || everyMs === undefined) throw invalid('schedule needs either cron or everyMs')
  if (timeZone !== undefined) throw invalid('schedule: timeZone applies only to cron')
  return { cron: '', timeZone: '', everyMs }
}

export function readRateLimit(given: unknown, name: string): RateLimit | undefined {
  if (given === undefined) return undefined
  return readFields(name, given, { count: within(1, 1e9), perMs: within(1, keepMsMax) })
}

export function readKeyLimits(given: unknown): KeyLimits {
  const {
    inOrder,
    concurrency = 0,
    rateLimit,
  } = readFields('setKeyLimits', given, {
    inOrder: booleanValue,
    concurrency: optional(within(1, 1e9)),
    rateLimit: readRateLimit,
  })
  if (inOrder && concurrency > 1)
    throw invalid('setKeyLimits: jobs that run in order have a concurrency of 1')
  return { inOrder, concurrency, rate: rateLimit }
}

export function shortText(given: unknown, name: string): string {
  if (typeof given === 'string' && given !== '' && given.length <= textLengthMax && given.isWellFormed())
    return given
  if (typeof given === 'string' && !given.isWellFormed())
    throw invalid(`${name} has half of a surrogate pair`)
  const found = typeof given === 'string' && given !== '' ? `one of ${given.length}` : describe(given)
  throw invalid(`${name} must be a string of 1 to ${textLengthMax} characters, not ${found}`)
}

/**
 * Reads the id of an existing job. That of a recurring job has the names of its queue and its schedule, so it can be longer than
 * one that a caller chooses.
 */
export function readId(id: unknown, call: string): string {
  const isLong = typeof id === 'string' && id.length > textLengthMax && id.length <= 2 * textLengthMax + 16
  return isLong && id.includes('.jobs/') && id.isWellFormed() ? id : shortText(id, `${call}: the id`)
}

export function callable<Callable>(given: unknown, name: string): Callable {
  if (typeof given === 'function') return given as Callable
  throw invalid(`${name} must be a function, not ${describe(given)}`)
}

export function count(byDefault: number, max: number): Reader<number> {
  return (given = byDefault, name) => within(1, max)(given, name)
}

export function within(min: number, max: number): Reader<number> {
  return (given, name) => {
    const isWhole = Number.isInteger(given) || given === Number.POSITIVE_INFINITY
    if (isWhole && Number(given) >= min && Number(given) <= max) return Number(given)
    const range = max === Number.POSITIVE_INFINITY ? `from ${min} on` : `from ${min} to ${max}`
    throw invalid(`${name} must be a whole number ${range}, not ${describe(given)}`)
  }
}

export function timeout(given: unknown, name: string): number {
  return given === Number.POSITIVE_INFINITY ? given : duration(given, name)
}

function duration(given: unknown, name: string): number {
  if (typeof given === 'number' && given >= 0 && given <= Number.MAX_SAFE_INTEGER) return given
  throw invalid(
    `${name} must be a number of milliseconds, 0 or above and below 2 ** 53, not ${describe(given)}`,
  )
}
