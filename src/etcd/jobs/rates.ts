// A rate limit is a sliding window over the recent starts: at most `count` in any `perMs`.
import type { JobRate, StartCount } from '../codec/index.ts'

/**
 * A window keeps about so many entries. With a higher count, the starts of each such part of the window share the time of their
 * last, which costs up to 3 % of the rate and never exceeds it.
 */
const entriesMax = 32

/** Returns the starts that still count. One from the future, after the clock was set back, counts from now. */
export function recentStarts(
  starts: readonly StartCount[],
  rate: JobRate | undefined,
  nowMs: number,
): readonly StartCount[] {
  if (starts.length === 0) return starts
  return starts
    .filter(({ timeMs }) => rate !== undefined && timeMs + rate.perMs > nowMs)
    .map((start) => (start.timeMs > nowMs ? { ...start, timeMs: nowMs } : start))
}

/** Returns when the next job may start, or 0 if one may now. `starts` must be recent. */
export function nextStartMs(starts: readonly StartCount[], rate: JobRate | undefined): number {
  if (rate === undefined) return 0
  let left = rate.count
  for (const { timeMs, count } of starts.toReversed()) {
    left -= count
    if (left <= 0) return timeMs + rate.perMs
  }
  return 0
}

export function withStart(
  starts: readonly StartCount[],
  rate: JobRate | undefined,
  nowMs: number,
): readonly StartCount[] {
  if (rate === undefined) return starts
  const partMs = rate.count > entriesMax ? Math.ceil(rate.perMs / entriesMax) : 1
  const last = starts.at(-1)
  return last !== undefined && Math.floor(last.timeMs / partMs) === Math.floor(nowMs / partMs)
    ? starts.with(-1, { timeMs: nowMs, count: last.count + 1 })
    : [...starts, { timeMs: nowMs, count: 1 }]
}
