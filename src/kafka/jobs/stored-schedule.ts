/** The value of a schedule's key. */
import { bytesFromLatin1, isQuorateError } from '../../base/util/index.ts'
import type { JobPriority } from './contract.ts'
import { parseValue } from './keys.ts'

/** Of one queue. */
export const scheduleCountMax = 1_000

export type Timing = { readonly cron: string; readonly timeZone: string } | { readonly everyMs: number }

export interface StoredSchedule {
  readonly timing: Timing
  readonly missed: 'last' | 'all'
  /** Missing: an occurrence adds a job whatever the one before does. */
  readonly overlap?: 'skip' | undefined
  /** Missing: normal. */
  readonly priority?: JobPriority | undefined
  /** Missing: its jobs have no status. */
  readonly keepMs?: number | undefined
  /** The data of its jobs, in Base64. */
  readonly value: string
  /** The first occurrence that has no job yet. Undefined: there is none. */
  readonly nextMs?: number | undefined
  /** The last one that has. */
  readonly lastMs?: number | undefined
}

export const dataOf = ({ value }: StoredSchedule): Uint8Array => bytesFromLatin1(atob(value))

/** Whether the value of a key is a schedule with a past occurrence that has no job yet. */
export function isScheduleDue(text: string, nowMs: number): boolean {
  try {
    const { nextMs } = parseValue<StoredSchedule>('a schedule', text)
    return typeof nextMs === 'number' && nextMs <= nowMs
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return false
  }
}

/** A `Timing` in words. */
export function timingText({
  cron,
  timeZone,
  everyMs,
}: Partial<Record<'cron' | 'timeZone' | 'everyMs', unknown>>): string {
  return cron === undefined ? `every ${everyMs} ms` : `${cron} in ${timeZone}`
}
