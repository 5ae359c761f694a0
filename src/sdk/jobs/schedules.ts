/** Recurring jobs. One transaction adds the job of an occurrence and moves its schedule on, so any worker may try it. */
import { latin1FromBytes, QuorateError } from '../../base/util/index.ts'
import {
  dataOf,
  moveOf,
  newState,
  occurrenceId,
  type Queue,
  type StoredSchedule,
  scheduleCountMax,
  type Transaction,
} from '../../kafka/jobs/index.ts'
import { calendarOf, dueOccurrences } from './occurrences.ts'
import type { ScheduleRules } from './options.ts'

/** Of the jobs in one transaction. Each can have a key. */
const batch = { countMax: 50, bytesMax: 256 * 1024 } as const

export class Schedules {
  readonly #queue: Queue
  readonly #keys: Queue['keys']
  readonly #newToken: () => string

  constructor(queue: Queue, newToken: () => string) {
    this.#queue = queue
    this.#keys = queue.keys
    this.#newToken = newToken
  }

  /** A schedule whose timing stays keeps its next occurrence, so a program can call this at each start. */
  async put(name: string, rules: ScheduleRules, data: Uint8Array): Promise<StoredSchedule> {
    const { timing } = rules
    const next = calendarOf(timing)
    const value = btoa(latin1FromBytes(data))
    const count = await this.#keys.count(this.#keys.schedules)
    return await this.#keys.change<StoredSchedule, StoredSchedule>(
      this.#keys.schedules + name,
      (old, change) => {
        if (old === undefined && count >= scheduleCountMax)
          throw new QuorateError('request-too-large', `a queue can have ${scheduleCountMax} schedules`)
        const isKept = old !== undefined && JSON.stringify(old.timing) === JSON.stringify(timing)
        const nextMs = isKept ? old.nextMs : next(Math.max(this.#queue.time.wallMs(), old?.lastMs ?? 0))
        if (!isKept && nextMs === undefined)
          throw new QuorateError('invalid-argument', 'schedule: cron matches no time in the future')
        const stored = { ...rules, value, nextMs, lastMs: old?.lastMs }
        if (JSON.stringify(stored) !== JSON.stringify(old)) change.put(stored)
        return stored
      },
    )
  }

  delete(name: string): Promise<boolean> {
    return this.#keys.change(this.#keys.schedules + name, (old, change) => {
      if (old !== undefined) change.delete()
      return old !== undefined
    })
  }

  async list(): Promise<[name: string, StoredSchedule][]> {
    const followed = await this.#keys.follow<StoredSchedule>(this.#keys.schedules)
    followed.close()
    for (const error of followed.problems.values()) throw error
    return Array.from(followed, ([key, stored]) => [key.slice(this.#keys.schedules.length), stored])
  }

  /** Adds the jobs that are due, unless another worker has. Resolves with the time of the next occurrence. */
  addDueJobs(key: string): Promise<number | undefined> {
    return this.#keys.runTransaction(async (transaction) => {
      const changer = this.#keys.within(transaction)
      const stored = await changer.change(key, (value: StoredSchedule | undefined) => value)
      const nowMs = this.#queue.time.wallMs()
      if (stored?.nextMs === undefined || stored.nextMs > nowMs) return stored?.nextMs
      const name = key.slice(this.#keys.schedules.length)
      const [next, value] = [calendarOf(stored.timing), dataOf(stored)]
      const countMax = Math.min(batch.countMax, Math.ceil(batch.bytesMax / value.length))
      const times = dueOccurrences(next, { firstMs: stored.nextMs, nowMs, missed: stored.missed, countMax })
      const lastMs = Math.max(...times)
      const nextMs = next(lastMs)
      const isSkipped = await this.#isLastJobActive(transaction, name, stored)
      if (!isSkipped) await Promise.all(times.map((timeMs) => this.#add(transaction, name, stored, timeMs)))
      await changer.change(key, (_, { put }) => put({ ...stored, ...(!isSkipped && { lastMs }), nextMs }))
      return nextMs
    })
  }

  async #isLastJobActive(transaction: Transaction, name: string, stored: StoredSchedule): Promise<boolean> {
    if (stored.overlap !== 'skip' || stored.lastMs === undefined) return false
    const id = occurrenceId(this.#keys.prefix, name, stored.lastMs)
    const status = await this.#queue.statuses.within(transaction).get(id)
    return status?.state === 'waiting' || status?.state === 'running'
  }

  async #add(
    transaction: Transaction,
    name: string,
    stored: StoredSchedule,
    scheduledMs: number,
  ): Promise<void> {
    const { priority = 'normal', keepMs } = stored
    const job = { ...newState(occurrenceId(this.#keys.prefix, name, scheduledMs), 0), scheduledMs, priority }
    const record = { value: dataOf(stored) }
    if (keepMs === undefined)
      return this.#keys.append(transaction, moveOf(record, job, this.#queue.time.wallMs()))
    const statuses = this.#queue.statuses.within(transaction)
    await statuses.add({ ...job, token: this.#newToken() }, record, { keepMs, replaces: false })
  }
}
