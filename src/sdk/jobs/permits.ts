/** The rules of the limits that workers share. No I/O: the time is an argument. */
import type { RateLimit } from '../../kafka/jobs/index.ts'

/** The permits of one slice count as taken at its last, so the list is short and the limit holds. */
const slicesPerWindow = 50

export type Taken = readonly (readonly [timeMs: number, count: number])[]

export interface Grant {
  readonly count: number
  /** With the new permits, and without those that no longer count. */
  readonly taken: Taken
  /** How long it takes until there are more, if all are in use. */
  readonly waitMs: number
}

/** A rate limit is a sliding window over the permits that all workers have taken. */
export function grantPermits(
  before: Taken,
  { count: limit, perMs }: RateLimit,
  wanted: number,
  nowMs: number,
): Grant {
  const taken = before.filter(([timeMs]) => timeMs + perMs > nowMs)
  const free = limit - taken.reduce((sum, [, each]) => sum + each, 0)
  const count = Math.max(0, Math.min(wanted, free))
  if (count > 0) {
    const [lastMs = 0, lastCount = 0] = taken.at(-1) ?? []
    const timeMs = Math.max(Math.ceil(nowMs), lastMs)
    const sliceOf = (ms: number): number => Math.floor((ms * slicesPerWindow) / perMs)
    if (lastCount > 0 && sliceOf(lastMs) === sliceOf(timeMs))
      taken[taken.length - 1] = [timeMs, lastCount + count]
    else taken.push([timeMs, count])
  }
  return { count, taken, waitMs: count < free ? 0 : (taken[0]?.[0] ?? nowMs) + perMs - nowMs }
}

export interface SeatedWorker {
  readonly key: string
  readonly concurrency: number
  /** Its running jobs if they may be more than its share, as after a new limit, or else 0. */
  readonly running: number
}

/**
 * The share of the worker with the seat `own`: what the earlier `seats` leave of the limit. A new seat is always the last, so a
 * worker whose view is out of date has too small a share, and never too large a one.
 */
export function shareOfSeat(limit: number, seats: readonly SeatedWorker[], own: string | undefined): number {
  const seat = seats.find(({ key }) => key === own)
  if (seat === undefined) return 0
  const taken = seats.reduce((sum, { key, concurrency }) => sum + (key < seat.key ? concurrency : 0), 0)
  return Math.max(0, Math.min(seat.concurrency, limit - taken))
}

/** Its share, less the jobs that others still run beyond theirs. */
export function slotsOfSeat(limit: number, seats: readonly SeatedWorker[], own: string | undefined): number {
  const excess = seats
    .filter(({ key, running }) => key !== own && running > 0)
    .reduce((sum, { key, running }) => sum + Math.max(0, running - shareOfSeat(limit, seats, key)), 0)
  return Math.max(0, shareOfSeat(limit, seats, own) - excess)
}
