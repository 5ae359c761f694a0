// Between a TTL and an expiry. They differ by more than the time of the database while that catches up with the wall clock.

/** The time of a database. */
export interface DatabaseTime {
  /** Unix milliseconds. Commands of one transaction see the same time. */
  readonly nowMs: number
  /** For so many whole milliseconds of the wall clock, `nowMs` will run fast. Above 0 only for a while after a failover. */
  readonly catchUpMs: number
}

/** A time that lags gains one millisecond in so many. That is 0.5 %, and Redlock allows for twice as much drift. */
export const slewPeriodMs = 200

/** By how much a time is behind the wall clock if it needs so long to catch up. */
export function lagOf(catchUpMs: number): number {
  return Math.ceil(Math.max(0, catchUpMs) / slewPeriodMs)
}

/** What the time gains on the wall clock during a TTL. The expiry must be that much later, or the TTL would end early. */
export function gainWithin({ catchUpMs }: DatabaseTime, ttlMs: number): number {
  return ttlMs > 0 ? lagOf(catchUpMs) - lagOf(catchUpMs - ttlMs) : 0
}

/** The milliseconds on the wall clock until an expiry that has not passed. A TTL that was just set comes back unchanged. */
export function ttlUntil({ nowMs, catchUpMs }: DatabaseTime, expiresAt: number): number {
  const wallMs = nowMs + lagOf(catchUpMs)
  // From the expiry until it has caught up, the time covers this much, and gains one millisecond in each 201.
  const restMs = Math.max(0, wallMs + catchUpMs - expiresAt)
  return expiresAt + Math.ceil(restMs / (slewPeriodMs + 1)) - wallMs
}
