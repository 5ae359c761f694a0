// Between a TTL and an expiry. They differ by more than the time of the database while that catches up with the wall clock.

/** The time of a database. */
export interface DatabaseTime {
  /** Unix milliseconds. Commands of one transaction see the same time. */
  readonly nowMs: number
  /** The whole milliseconds by which `nowMs` is behind the wall clock. Above 0 only for a while after a failover. */
  readonly lagMs: number
}

/** A time that lags gains one millisecond in so many. That is 0.5 %, and Redlock allows for twice as much drift. */
export const slewPeriodMs = 200

/** What the time gains on the wall clock during a TTL. The expiry must be that much later, or the TTL would end early. */
export function gainWithin({ lagMs }: DatabaseTime, ttlMs: number): number {
  return ttlMs > 0 ? Math.min(lagMs, Math.ceil(ttlMs / slewPeriodMs)) : 0
}

/** The milliseconds on the wall clock until an expiry that has not passed. A TTL that was just set comes back unchanged. */
export function ttlUntil({ nowMs, lagMs }: DatabaseTime, expiresAt: number): number {
  const aheadMs = expiresAt - nowMs
  return aheadMs - Math.min(lagMs, Math.ceil(aheadMs / (slewPeriodMs + 1)))
}
