// The messages of quorate.Jobs as programs see them.
import { copyBytes, QuorateError } from '../../base/util/index.ts'
import {
  type JobSchedule,
  jobPriority,
  jobState,
  type ListedJob as ListedMessage,
  type QueueInfo,
  type JobStatus as StatusMessage,
} from '../../etcd/codec/index.ts'
import type { Codec } from '../topics/index.ts'
import type {
  DeadLetter,
  JobPriority,
  JobState,
  JobStatus,
  ListedJob,
  QueueSettings,
  Schedule,
} from './contract.ts'

/** The names of the states, indexed by their numbers in the protocol. */
export const stateNames = Object.keys(jobState) as [JobState, ...JobState[]]
const priorityNames = Object.keys(jobPriority) as readonly JobPriority[]

/** Returns the value of JSON from the protocol, in which the empty text stands for undefined. */
export function parsed(json: string | undefined): unknown {
  return json ? JSON.parse(json) : undefined
}

export function statusOf({
  id,
  state,
  attempts,
  error,
  dueMs,
  timeMs,
  priority,
  key,
  progress,
  result,
}: StatusMessage): JobStatus {
  const waitsForTime = state === jobState.delayed || state === jobState.sleeping
  return {
    id,
    state: stateNames[state],
    attempts,
    error: error || undefined,
    dueMs: (waitsForTime && dueMs) || undefined,
    timeMs,
    ...(priority !== jobPriority.normal && { priority: priorityNames[priority] }),
    ...(key !== '' && { key }),
    ...(progress !== '' && { progress: parsed(progress) }),
    ...(result && { result: parsed(result) }),
  } as JobStatus
}

/** Returns the result of a job that is over. Errors: `job-failed`; `invalid-argument` if its worker has not kept the result. */
export function resultOf(
  job: Pick<StatusMessage, 'id' | 'state' | 'error' | 'result'>,
  isRequired = true,
): unknown {
  const { id, state, error, result } = job
  if (state === jobState.cancelled) throw new QuorateError('job-failed', `job ${id} was cancelled`)
  if (state === jobState.dead) throw new QuorateError('job-failed', `job ${id} is a dead letter: ${error}`)
  if (result !== undefined || !isRequired) return parsed(result)
  const text = `job ${id} has finished without a result; its worker has to open the queue with the option results`
  throw new QuorateError('invalid-argument', text)
}

function decoded(codec: Codec<unknown>, data: Uint8Array): { data: unknown; bytes: Uint8Array } {
  const bytes = copyBytes(data)
  try {
    return { data: codec.decode(bytes), bytes }
  } catch {
    return { data: undefined, bytes }
  }
}

export function listedOf(codec: Codec<unknown>, listed: ListedMessage): ListedJob<unknown> {
  const status = listed.status as StatusMessage
  const { id, attempts, dueMs } = status
  const priority = priorityNames[status.priority] as JobPriority
  const data =
    listed.dataSize < 0 ? { data: undefined, bytes: new Uint8Array() } : decoded(codec, listed.data)
  return { id, ...data, priority, attempts, dueMs, status: statusOf(status) }
}

export function letterOf(codec: Codec<unknown>, { status, data, stack }: ListedMessage): DeadLetter<unknown> {
  const { id, error, attempts, timeMs } = status as StatusMessage
  return { id, ...decoded(codec, data), error, stack, attempts, timeMs }
}

export function scheduleOf(codec: Codec<unknown>, schedule: JobSchedule): Schedule<unknown> {
  const { name, cron, timeZone, everyMs, priority, keepMs } = schedule
  return {
    name,
    data: decoded(codec, schedule.data).data,
    ...(cron === '' ? { everyMs } : { cron, timeZone }),
    missed: schedule.addsAllMissed ? 'all' : 'last',
    ...(schedule.skipsOverlap && { overlap: 'skip' }),
    ...(priority !== jobPriority.normal && { priority: priorityNames[priority] }),
    ...(keepMs !== undefined && { keepMs }),
    nextMs: schedule.nextMs || undefined,
    lastMs: schedule.lastMs || undefined,
  }
}

export function settingsOf(queue: QueueInfo | undefined): QueueSettings {
  const { isPaused = false, rate, concurrency, keys } = queue?.settings ?? {}
  const keyLimits = {
    ...(keys?.inOrder && { inOrder: true }),
    ...(keys?.concurrency && { concurrency: keys.concurrency }),
    ...(keys?.rate && { rateLimit: keys.rate }),
  }
  return {
    isPaused,
    rateLimit: rate,
    ...(concurrency && { concurrency }),
    ...(Object.keys(keyLimits).length > 0 && { keyLimits }),
  }
}
