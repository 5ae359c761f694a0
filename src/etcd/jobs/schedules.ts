// Recurring jobs. Calendars depend on the time zone data of each node, so the occurrences come with the commands.
import { emptyBytes, present } from '../../base/util/index.ts'
import type { JobSchedule, NewJob, Occurrences } from '../codec/index.ts'
import { createJob, enqueue } from './life.ts'
import { isOver, type JobState, type Queue } from './state.ts'

/** A schedule whose timing stays keeps its next occurrence, so a program can put it at each start. Returns what is stored. */
export function putSchedule(state: JobState, queue: Queue, given: JobSchedule): JobSchedule {
  const row =
    state.scheduleNamed(queue, given.name) ??
    state.schedules.create({ number: state.next(), queue: queue.number, schedule: undefined, version: 0 })
  const old = row.schedule
  const isKept = old?.cron === given.cron && old.timeZone === given.timeZone && old.everyMs === given.everyMs
  row.schedule = { ...given, nextMs: isKept ? old.nextMs : given.nextMs, lastMs: old?.lastMs ?? given.lastMs }
  row.version = state.next()
  state.schedules.save(row)
  return row.schedule
}

/** Adds the jobs of a schedule, unless it has changed since the leader has read it. */
export function addOccurrences(
  state: JobState,
  { schedule: number, version, times, nextMs }: Occurrences,
): void {
  const row = state.schedules.find(number)
  if (row?.version !== version) return
  const schedule = present(row.schedule, 'the row of a schedule has it')
  const queue = state.touch(row.queue)
  if (queue.isObliterated) return
  const idOf = (timeMs: number): string => `${queue.name}.jobs/${schedule.name}/${timeMs}`
  const previous = schedule.skipsOverlap ? state.jobWithId(queue, idOf(schedule.lastMs)) : undefined
  let { lastMs } = schedule
  for (const timeMs of previous === undefined || isOver(previous) ? times : []) {
    // A new timing, or a clock that was set back, must not repeat an occurrence.
    if (timeMs <= lastMs || state.jobWithId(queue, idOf(timeMs)) !== undefined) continue
    const { data, priority, keepMs = 0 } = schedule
    const job = createJob(state, queue, { ...blankJob, id: idOf(timeMs), data, priority, keepMs })
    job.scheduledMs = timeMs
    enqueue(state, job, state.nowMs)
    lastMs = timeMs
  }
  row.schedule = { ...schedule, nextMs, lastMs }
  row.version = state.next()
  state.schedules.save(row)
}

export const blankJob: NewJob = {
  id: '',
  data: emptyBytes,
  key: '',
  priority: 0,
  delayMs: 0,
  keepMs: 0,
  attempts: 0,
  backoffMs: undefined,
  backoffMsMax: undefined,
  headers: [],
}
