// Converts between a TTL and an expiry. After a failover, the time of a database runs fast for a while to catch up with the wall
// clock, and a TTL must not end early because of that.

/** The time of a database. */
export interface DatabaseTime {
  /** Unix milliseconds. Commands of one transaction see the same time. */
  readonly nowMs: number
  /**
   * For this many whole milliseconds of the wall clock, `nowMs` will run fast. It is above 0 only for a while after a failover.
   */
  readonly catchUpMs: number
}

/** A database's time that lags gains one millisecond in this many. That is 0.5 %, and Redlock allows for twice as much drift. */
export const slewPeriodMs = 200

/** Returns the milliseconds by which the database's time is behind the wall clock. */
export function lagOf(catchUpMs: number): number {
  return Math.ceil(Math.max(0, catchUpMs) / slewPeriodMs)
}

/**
 * Returns what the database's time gains on the wall clock during a TTL.
 * The expiry must be that much later, or the TTL would end early.
 */
export function gainWithin({ catchUpMs }: DatabaseTime, ttlMs: number): number {
  return ttlMs > 0 ? lagOf(catchUpMs) - lagOf(catchUpMs - ttlMs) : 0
}

/** The milliseconds on the wall clock until an expiry that has not passed. A TTL that was just set comes back unchanged. */
export function ttlUntil({ nowMs, catchUpMs }: DatabaseTime, expiresAt: number): number {
  const wallMs = nowMs + lagOf(catchUpMs)
  // `restMs` is the database's time from the expiry to the end of the catch-up. One millisecond in 201 of that is gain.
  const restMs = Math.max(0, wallMs + catchUpMs - expiresAt)
  return expiresAt + Math.ceil(restMs / (slewPeriodMs + 1)) - wallMs
}
