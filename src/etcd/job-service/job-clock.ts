import { sleep, sleepUntil } from '../../base/io/index.ts'
import { isQuorateError, messageOf, present } from '../../base/util/index.ts'
import type { JobTask, ScheduleRow } from '../codec/index.ts'
import type { JobNode } from './contract.ts'
import { type JobLog, nodeItself } from './job-log.ts'
import { calendarOf, dueOccurrences } from './occurrences.ts'

/** A follower looks this often whether it has become the leader, while work is due. */
const leaderPollMs = 100
const retryMs = 250
/** Schedules whose occurrences are proposed at the same time. */
const schedulesMax = 32
/** Limits the jobs that one command adds for a schedule. */
const batch = { countMax: 50, bytesMax: 256 * 1024 } as const

/** Proposes a command at the leader whenever a queue has work that is due. The state machine has no other clock. */
export class JobClock {
  readonly #node: JobNode
  readonly #log: JobLog
  readonly #stopping = new AbortController()
  /** The end of the latest sleep, and the function that ends it early. */
  #alarm: { readonly atMs: number; readonly wake: () => void } | undefined

  constructor(node: JobNode, log: JobLog) {
    this.#node = node
    this.#log = log
    void this.#run()
  }

  /** Wakes the clock if a command has made work due earlier. */
  changed(): void {
    const { jobs } = this.#node.core
    if (this.#alarm === undefined || Math.min(jobs.dueMs, jobs.scheduleDueMs) >= this.#alarm.atMs) return
    this.#alarm.wake()
    this.#alarm = undefined
  }

  /** Returns at once. A proposal that is under way ends with the group. */
  stop(): void {
    this.#stopping.abort()
    this.#alarm?.wake()
  }

  async #run(): Promise<void> {
    const { time, group, logger } = this.#node
    const { signal } = this.#stopping
    while (!signal.aborted) {
      try {
        const { sleeping } = await this.#log.read(({ dueMs, scheduleDueMs }) => ({
          sleeping: this.#sleepUntil(Math.min(dueMs, scheduleDueMs)),
        }))
        await (sleeping ??
          (group.isSettledLeader ? this.#proposeDueWork() : sleep(time, leaderPollMs, signal)))
      } catch (error) {
        if (!isQuorateError(error)) throw error
        logger.log(error.code === 'invalid-argument' ? 'warn' : 'debug', 'job-work-delayed', {
          cause: messageOf(error),
        })
        await sleep(time, retryMs, signal)
      }
    }
  }

  /** Resolves at this time, or when the clock is woken. Returns undefined if the time has come. */
  #sleepUntil(atMs: number): Promise<void> | undefined {
    const { time } = this.#node
    if (atMs <= time.wallMs() || this.#stopping.signal.aborted) return undefined
    const woken = new AbortController()
    this.#alarm = { atMs, wake: () => woken.abort() }
    return atMs === Number.POSITIVE_INFINITY
      ? new Promise((resolve) => woken.signal.addEventListener('abort', () => resolve()))
      : sleepUntil(time, atMs, woken.signal)
  }

  async #proposeDueWork(): Promise<void> {
    const nowMs = this.#node.time.wallMs()
    const { isDue, schedules } = await this.#log.read((jobs) => ({
      isDue: jobs.dueMs <= nowMs,
      schedules: jobs.dueSchedules(nowMs).take(schedulesMax).toArray(),
    }))
    const proposals = schedules.map((row) =>
      this.#log.propose(nodeItself, () => ({ task: occurrencesOf(row, nowMs) })),
    )
    if (isDue) proposals.push(this.#log.propose(nodeItself, () => ({})))
    for (const result of await Promise.allSettled(proposals))
      if (result.status === 'rejected') throw result.reason
  }
}

function occurrencesOf(row: ScheduleRow, nowMs: number): JobTask {
  const schedule = present(row.schedule, 'the row of a schedule has it')
  const next = calendarOf(schedule)
  const times = dueOccurrences(next, {
    firstMs: schedule.nextMs,
    nowMs,
    missed: schedule.addsAllMissed ? 'all' : 'last',
    countMax: Math.min(batch.countMax, Math.ceil(batch.bytesMax / schedule.data.length)),
  })
  const nextMs = next(Math.max(...times)) ?? 0
  return { kind: 'occur', occur: { schedule: row.number, version: row.version, times, nextMs } }
}
