/** The value of a schedule's key. */
import { bytesFromLatin1 } from '../../base/util/index.ts'
import type { JobPriority } from './contract.ts'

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

/** A `Timing` in words. */
export function timingText({
  cron,
  timeZone,
  everyMs,
}: Partial<Record<'cron' | 'timeZone' | 'everyMs', unknown>>): string {
  return cron === undefined ? `every ${everyMs} ms` : `${cron} in ${timeZone}`
}
