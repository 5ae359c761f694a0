/** The times of a schedule. No I/O: the present time is an argument. */
import { messageOf, QuorateError } from '../../base/util/index.ts'
import { loadCroner } from './lazy.cjs'
import { LocalClock } from './local-clock.ts'

/** `cron` is empty for a schedule with `everyMs`. */
export type Timing = { readonly cron: string; readonly timeZone: string; readonly everyMs: number }

/** Returns the first occurrence after a time, or undefined if there is none. */
export type Calendar = (afterMs: number) => number | undefined

/** Returns the calendar of a schedule. Error `invalid-argument`, for the expression or the time zone. */
export function calendarOf(timing: Timing): Calendar {
  if (timing.cron === '') return (afterMs) => (Math.floor(afterMs / timing.everyMs) + 1) * timing.everyMs
  const { cron, timeZone } = timing
  const clock = checked(`timeZone ${JSON.stringify(timeZone)}`, () => new LocalClock(timeZone))
  return checked(`cron ${JSON.stringify(cron)}`, (): Calendar => {
    // Croner would take an expression with a colon for a single date.
    if (cron.includes(':')) throw new Error('it has a colon')
    const { Cron, CronPattern } = loadCroner()
    // `0/5` is Quartz' way to write `0-59/5`.
    const syntax = { sloppyRanges: true }
    const inZone = (timezone: string): Calendar => {
      const parsed = new Cron(cron, { timezone, ...syntax })
      return (afterMs) => parsed.nextRun(new Date(afterMs))?.getTime()
    }
    // An expression for every hour keeps its distance when the clocks change.
    if (new CronPattern(cron, undefined, syntax).hour.every(Boolean)) return inZone(timeZone)
    // Any other expression names times of the day, and each comes once: when the clocks first reach it. Croner drops or doubles
    // some.
    const nextLocal = inZone('UTC')
    return (afterMs) => {
      const localMs = nextLocal(clock.reachedBy(afterMs))
      return localMs === undefined ? undefined : clock.firstReaching(localMs)
    }
  })
}

function checked<Result>(what: string, parse: () => Result): Result {
  try {
    return parse()
  } catch (cause) {
    const reason = messageOf(cause).replace(/^CronPattern: /, '')
    throw new QuorateError('invalid-argument', `schedule: ${what} is not valid: ${reason}`, { cause })
  }
}

/**
 * Returns the occurrences to run now, if the one at `firstMs` is due: up to `countMax` from there on, or only the last that is
 * due.
 */
export function dueOccurrences(
  next: Calendar,
  {
    firstMs,
    nowMs,
    missed,
    countMax,
  }: { firstMs: number; nowMs: number; missed: 'last' | 'all'; countMax: number },
): number[] {
  const isDue = (timeMs: number | undefined): timeMs is number => timeMs !== undefined && timeMs <= nowMs
  const times: number[] = []
  if (missed === 'all') {
    for (
      let timeMs: number | undefined = firstMs;
      isDue(timeMs) && times.length < countMax;
      timeMs = next(timeMs)
    )
      times.push(timeMs)
    return times
  }
  // A bisection, because years can have been missed. `lastMs` is an occurrence, and none in (endMs, nowMs] is.
  let [lastMs, endMs] = [firstMs, Math.floor(nowMs)]
  while (isDue(next(lastMs))) {
    const middleMs = Math.floor((lastMs + endMs) / 2)
    const foundMs = next(middleMs)
    if (isDue(foundMs)) lastMs = foundMs
    else endMs = middleMs
  }
  return [lastMs]
}
