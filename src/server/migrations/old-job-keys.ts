// The keys in which 0.3.0 and older releases have kept a queue, and the fences that take their place. The values are JSON that
// clients can write, so each field is checked. docs/internals/formats/job-topics.md describes them.
import { isQuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { type ConfigureQueue, type JobSchedule, jobState } from '../../etcd/codec/index.ts'
import { calendarOf, topicOfQueue } from '../../etcd/job-service/index.ts'
import { jobLimits, shortened, validateOperation } from '../../etcd/jobs/index.ts'
import { countOf, priorityNamed, type WholeCopy } from '../job-bridge/index.ts'

/** An old program fails with "a newer version of quorate has written KEY" when it reads a key of the format `fence`. */
export const formats = { old: 1, fence: 2 } as const
const limitMax = 1e9

export type Fields = Readonly<Record<string, unknown>>

export interface OldKeys {
  readonly control: string
  readonly settings: string
  readonly schedules: string
  readonly seats: string
  readonly removal: string
  readonly ids: string
}

export function keysOf(queue: string): OldKeys {
  const prefix = `${topicOfQueue(queue)}/`
  const control = `${prefix}control/`
  return {
    control,
    settings: `${control}settings`,
    schedules: `${control}schedules/`,
    seats: `${prefix}seats`,
    removal: `${prefix}removal`,
    ids: `${prefix}ids/`,
  }
}

/** Returns the fields of a JSON object, and none for any other value. */
export function fieldsOf(value: Uint8Array): Fields {
  return Object(parsed(utf8Decode(value) ?? ''))
}

export function isFence(value: Uint8Array | undefined): boolean {
  return value !== undefined && fieldsOf(value).format === formats.fence
}

export function fenceWith(fields: Fields = {}): Uint8Array {
  return utf8Encode(JSON.stringify({ format: formats.fence, ...fields }))
}

/** Returns the id with which the key of a status ends, or undefined if that is no valid id. */
export function idOf(suffix: string): string | undefined {
  const id = parsed(suffix)
  return typeof id === 'string' && id !== '' && id.isWellFormed() ? id : undefined
}

/**
 * Returns the change that applies old settings. Unreadable ones pause the queue, as they did for old workers. A limit that the
 * old settings lack stays as it is.
 */
export function settingsOf(queue: string, fields: Fields): ConfigureQueue {
  const { count, perMs }: Fields = Object(fields.rateLimit)
  const rate = { count: countOf(count, limitMax), perMs: countOf(perMs, jobLimits.keepMs) }
  return {
    queue,
    isPaused: fields.format !== formats.old || fields.isPaused === true,
    concurrency: countOf(fields.concurrency, limitMax) || undefined,
    rate: rate.count > 0 && rate.perMs > 0 ? rate : undefined,
    keys: undefined,
  }
}

/** Returns the schedule of an old key, or undefined if no worker could have used it. */
export function scheduleOf(queue: string, name: string, fields: Fields): JobSchedule | undefined {
  const { cron, timeZone, everyMs }: Fields = Object(fields.timing)
  if (fields.format !== formats.old || typeof fields.value !== 'string') return undefined
  try {
    const schedule = {
      name,
      data: Uint8Array.fromBase64(fields.value),
      cron: textOf(cron, jobLimits.textLength),
      timeZone: textOf(timeZone, jobLimits.textLength),
      everyMs: countOf(everyMs),
      addsAllMissed: fields.missed === 'all',
      skipsOverlap: fields.overlap === 'skip',
      priority: priorityNamed(fields.priority),
      keepMs: fields.keepMs === undefined ? undefined : countOf(fields.keepMs, jobLimits.keepMs),
      nextMs: countOf(fields.nextMs),
      lastMs: countOf(fields.lastMs),
    }
    validateOperation({ kind: 'schedule', schedule: { queue, schedule } }, false)
    calendarOf(schedule)
    return schedule
  } catch (error) {
    if (!isQuorateError(error) && !(error instanceof SyntaxError)) throw error
    return undefined
  }
}

export function isOver({ state }: Fields): boolean {
  return state === 'finished' || state === 'cancelled'
}

/**
 * Returns the job of a record with the status from its key. That can be newer than the record, because an old worker wrote it
 * before the job's next record.
 */
export function withStatus(copy: WholeCopy, fields: Fields): WholeCopy {
  const { state, progress, result } = fields
  const hasEnded = state === 'finished' || state === 'cancelled' || state === 'dead'
  const isLetter = copy.status.state === jobState.dead
  const status = {
    ...copy.status,
    state: hasEnded ? jobState[state] : copy.status.state,
    attempts: Math.max(copy.status.attempts, countOf(fields.attempts, limitMax)),
    error: (isLetter && copy.status.error) || textOf(fields.error, jobLimits.errorLength),
    dueMs: Math.max(copy.status.dueMs, countOf(fields.dueMs), countOf(fields.postponedMs)),
    timeMs: isLetter && !hasEnded ? copy.status.timeMs : countOf(fields.timeMs),
    progress: JSON.stringify(progress) ?? '',
    result:
      state === 'finished' && result !== undefined ? (JSON.stringify(Object(result).value) ?? '') : undefined,
  }
  const job = {
    ...copy.job,
    keepMs: countOf(fields.keepMs, jobLimits.keepMs),
    priority: priorityNamed(fields.priority),
  }
  return { ...copy, job, status }
}

function textOf(value: unknown, lengthMax: number): string {
  return typeof value === 'string' ? shortened(value, lengthMax) : ''
}

function parsed(json: string): unknown {
  try {
    return JSON.parse(json)
  } catch {
    return undefined
  }
}
