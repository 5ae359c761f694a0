import { backoffMs } from '../../base/io/index.ts'

/** How an attempt to deliver an event ended. */
export type Outcome =
  | { readonly status: number; readonly retryAfter?: string | undefined }
  /** There was no response. */
  | { readonly problem: string }

export interface RetrySettings {
  readonly attemptsMax: number
  /** Time before the second attempt. It doubles with each further one, up to `backoffMsMax`. */
  readonly backoffMs: number
  readonly backoffMsMax: number
}

export type NextStep =
  | { readonly kind: 'done' }
  | { readonly kind: 'retry'; readonly delayMs: number; readonly problem: string }
  | { readonly kind: 'giveUp'; readonly problem: string }
  /** The endpoint wants no more events. */
  | { readonly kind: 'stop'; readonly problem: string }

/**
 * The step after attempt number `attempts`, counted from 1. `random` is at least 0 and below 1: it spreads the attempts of many
 * webhooks over the second half of the delay. `nowMs` is the time since 1970.
 */
export function nextStep(
  response: Outcome,
  attempts: number,
  { attemptsMax, backoffMs: firstMs, backoffMsMax: maxMs }: RetrySettings,
  { random, nowMs }: { readonly random: number; readonly nowMs: number },
): NextStep {
  const status = 'status' in response ? response.status : undefined
  if (status !== undefined && status >= 200 && status < 300) return { kind: 'done' }
  const problem = problemOf(response)
  if (status === 410) return { kind: 'stop', problem }
  if (attempts >= attemptsMax) return { kind: 'giveUp', problem }
  const backoff = backoffMs({ firstMs, maxMs, jitter: { min: 0.5, max: 1 } }, attempts - 1, random)
  const wanted = 'status' in response ? retryAfterMs(response.retryAfter ?? '', nowMs) : 0
  const delayMs = Math.max(Math.round(backoff), Math.min(wanted, maxMs))
  return { kind: 'retry', delayMs, problem }
}

export function problemOf(failure: Outcome): string {
  return 'problem' in failure ? failure.problem : `the answer was ${failure.status}`
}

const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/**
 * Returns the delay that a Retry-After header asks for, in seconds or as a date (RFC 9110, section 10.2.3); 0 for any other text.
 */
function retryAfterMs(text: string, nowMs: number): number {
  if (/^\d{1,9}$/.test(text)) return Number(text) * 1_000
  const [, day, month = '', year, hours, minutes, seconds] =
    /^\w{3}, (\d\d) (\w{3}) (\d{4}) (\d\d):(\d\d):(\d\d) GMT$/.exec(text) ?? []
  if (!months.includes(month)) return 0
  const days = daysSince1970(Number(year), months.indexOf(month) + 1, Number(day))
  const dateSeconds = ((days * 24 + Number(hours)) * 60 + Number(minutes)) * 60 + Number(seconds)
  return Math.max(0, dateSeconds * 1_000 - nowMs)
}

/** Returns the days from 1970-01-01 to a date. It counts years from March on, so that the leap day is the last day of a year. */
function daysSince1970(year: number, month: number, day: number): number {
  const marchYear = month > 2 ? year : year - 1
  const leapDays = Math.floor(marchYear / 4) - Math.floor(marchYear / 100) + Math.floor(marchYear / 400)
  const dayOfYear = Math.floor((153 * ((month + 9) % 12) + 2) / 5) + day - 1
  return 365 * marchYear + leapDays + dayOfYear - 719_468
}
