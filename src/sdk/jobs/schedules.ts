/** Recurring jobs. One transaction adds the job of an occurrence and moves its schedule on, so any worker may try it. */
import type { Time } from '../../base/io/index.ts'
import { latin1FromBytes, QuorateError } from '../../base/util/index.ts'
import {
  dataOf,
  moveOf,
  newState,
  occurrenceId,
  type QueueKeys,
  type StoredSchedule,
  type Timing,
} from '../../kafka/jobs/index.ts'
import { calendarOf, dueOccurrences } from './occurrences.ts'

const scheduleCountMax = 1_000
/** Of the jobs in one transaction. */
const batch = { countMax: 100, bytesMax: 256 * 1024 } as const

export class Schedules {
  readonly #keys: QueueKeys
  readonly #time: Time

  constructor(keys: QueueKeys, time: Time) {
    this.#keys = keys
    this.#time = time
  }

  /** A schedule whose timing stays keeps its next occurrence, so a program can call this at each start. */
  async put(
    name: string,
    timing: Timing,
    missed: StoredSchedule['missed'],
    data: Uint8Array,
  ): Promise<StoredSchedule> {
    const next = calendarOf(timing)
    const value = btoa(latin1FromBytes(data))
    const count = await this.#keys.count(this.#keys.schedules)
    return await this.#keys.change<StoredSchedule, StoredSchedule>(
      this.#keys.schedules + name,
      (old, change) => {
        if (old === undefined && count >= scheduleCountMax)
          throw new QuorateError('request-too-large', `a queue can have ${scheduleCountMax} schedules`)
        const isKept = old !== undefined && JSON.stringify(old.timing) === JSON.stringify(timing)
        if (isKept && old.value === value && old.missed === missed) return old
        const nextMs = isKept ? old.nextMs : next(Math.max(this.#time.wallMs(), old?.lastMs ?? 0))
        if (!isKept && nextMs === undefined)
          throw new QuorateError('invalid-argument', 'schedule: cron matches no time in the future')
        const stored = { timing, missed, value, nextMs, lastMs: old?.lastMs }
        change.put(stored)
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
    return this.#keys.change<StoredSchedule, number | undefined>(key, (stored, change) => {
      const nowMs = this.#time.wallMs()
      if (stored?.nextMs === undefined || stored.nextMs > nowMs) return stored?.nextMs
      const [next, value] = [calendarOf(stored.timing), dataOf(stored)]
      const countMax = Math.min(batch.countMax, Math.ceil(batch.bytesMax / value.length))
      const times = dueOccurrences(next, { firstMs: stored.nextMs, nowMs, missed: stored.missed, countMax })
      for (const scheduledMs of times) {
        const id = occurrenceId(this.#keys.prefix, key.slice(this.#keys.schedules.length), scheduledMs)
        change.append(moveOf({ value }, { ...newState(id, 0), scheduledMs }, nowMs))
      }
      const lastMs = Math.max(...times)
      const nextMs = next(lastMs)
      change.put({ ...stored, lastMs, nextMs })
      return nextMs
    })
  }
}
