import type { Violation } from './history.ts'

/** Something with a TTL that nobody renews. Times are in milliseconds, from one clock that all clients share. */
export interface ExpiringItem {
  readonly name: string
  /** `lease`: an ordinary etcd lease. `deadline`: a lease of the SDK's option `ttlSeconds`, or a Redis key. */
  readonly kind: 'lease' | 'deadline'
  readonly ttlMs: number
  /** Start and end of the call that created it. */
  readonly calledAt: number
  readonly answeredAt: number
  /** The reads that found it: when each began, and the last election before it ended. */
  readonly found: { readonly calledAt: number; readonly electedAt: number }[]
  /** When a linearizable read first missed it. */
  goneAt: number | undefined
}

export interface ExpiryHistory {
  readonly items: readonly ExpiringItem[]
  /** The times in which all servers stood still. They do not overlap. */
  readonly stalls: readonly { readonly from: number; readonly until: number }[]
  /** The wall clocks of two servers differ by at most this. */
  readonly clockErrorMs: number
  /** The time that a running leader may need to notice an expiry and commit it. */
  readonly lateMsMax: number
}

/**
 * Checks that everything ends within its bound, and nothing before its TTL:
 *
 * - A lease ends when one leader has run for its TTL. So a stall adds at most its own length, and an election the TTL.
 * - A deadline ends after its TTL. Stalls, elections and restarts add nothing, unless they last beyond it.
 */
export function checkExpiry(history: ExpiryHistory): Violation[] {
  return history.items.flatMap((item) => [...checkNotEarly(item, history), ...checkNotLate(item, history)])
}

function checkNotEarly(item: ExpiringItem, { clockErrorMs }: ExpiryHistory): Violation[] {
  const safeUntil = item.calledAt + item.ttlMs - (item.kind === 'deadline' ? clockErrorMs : 0)
  if (item.goneAt === undefined || item.goneAt >= safeUntil) return []
  const facts = `${item.name} was gone at ${item.goneAt.toFixed(1)}, but safe until ${safeUntil.toFixed(1)}`
  return [{ promise: 'nothing expires before its TTL', facts }]
}

function checkNotLate(item: ExpiringItem, { stalls, clockErrorMs, lateMsMax }: ExpiryHistory): Violation[] {
  const { name, kind, ttlMs, answeredAt } = item
  const runningMs = (from: number, until: number): number =>
    stalls.reduce(
      (sum, stall) => sum - Math.max(0, Math.min(until, stall.until) - Math.max(from, stall.from)),
      until - from,
    )
  for (const { calledAt, electedAt } of item.found) {
    const lateMs =
      kind === 'lease'
        ? runningMs(Math.max(answeredAt, electedAt), calledAt) - ttlMs
        : runningMs(Math.max(answeredAt + ttlMs + clockErrorMs, electedAt), calledAt)
    if (lateMs <= lateMsMax) continue
    const life = `${name} of ${ttlMs} ms from ${answeredAt.toFixed(1)}`
    const facts = `${life} was found at ${calledAt.toFixed(1)}, ${lateMs.toFixed(1)} ms late`
    return [{ promise: `a ${kind} ends within its bound`, facts }]
  }
  return []
}
