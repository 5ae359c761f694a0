import type { Sighting, Violation } from './history.ts'
import { KvModel, type RevisionRecord } from './kv-model.ts'

/** A client's record of one of its leases. Times are in milliseconds, from one clock that all clients share. */
export interface LeaseRecord {
  readonly id: bigint
  /** The granted time to live; before the response, the requested one. */
  ttlMs: number
  /** Start times of the answered calls that granted or renewed the lease. */
  readonly extendedAt: number[]
  /** Start times of all calls that may have extended the lease. */
  readonly maybeExtendedAt: number[]
  /** Start time of the first revocation. Undefined: never revoked. */
  revokedAt: number | undefined
  /** Times at which any call learned that the lease does not exist. */
  readonly goneAt: number[]
  /** The remaining and granted times in all responses about this lease. */
  readonly told: { readonly remainingMs: number; readonly grantedMs: number }[]
}

/** Starts the record of a lease that is about to be requested. */
export function recordLease(id: bigint, ttlMs: number): LeaseRecord {
  return { id, ttlMs, extendedAt: [], maybeExtendedAt: [], revokedAt: undefined, goneAt: [], told: [] }
}

/** A quiet period at the end of the run, in which every abandoned lease must expire. */
export interface LeasePeace {
  /** From this time on, the cluster had one leader and a majority. */
  readonly since: number
  /** Time of the last read of the store. */
  readonly until: number
  /** Upper limit for the delay between expiry and deletion, by any server's clock. */
  readonly lateMsMax: number
}

/**
 * Checks that leases expire neither early nor late.
 *
 * - Never early: a lease lives at least its TTL from the start of each answered call that granted or renewed it, under any
 *   leader, unless it was revoked. Until then no client sees its keys deleted or learns that it is gone, and no renewal is
 *   answered after its end.
 * - Not late: in the quiet period, the keys of an abandoned lease are deleted after its TTL and the permitted delay, counted
 *   from the last call that may have extended it.
 * - No response reports more time than was granted.
 *
 * `clockRateMax` is the highest rate of a server's clock compared with true time. In the history, a key with a lease must only be
 * deleted by the end of that lease. Takes linear time, except for sorting the sightings.
 */
export function checkLeases(
  log: readonly RevisionRecord[],
  leases: readonly LeaseRecord[],
  sightings: readonly Sighting[],
  clockRateMax: number,
  peace?: LeasePeace,
): Violation[] {
  const { ends, left } = replayLeases(log)
  const firstSeen = firstSightOf(sightings)
  return leases.flatMap((lease) => {
    const end = ends.get(lease.id)
    return [
      ...checkNotEarly(
        lease,
        end === undefined ? undefined : { revision: end, seenAt: firstSeen(end) },
        clockRateMax,
      ),
      ...checkForgotten(lease, left.get(lease.id) ?? [], clockRateMax, peace),
      ...checkTold(lease),
    ]
  })
}

function checkNotEarly(
  lease: LeaseRecord,
  end: { readonly revision: number; readonly seenAt: number } | undefined,
  clockRateMax: number,
): Violation[] {
  const seenAt = Math.min(end?.seenAt ?? Number.POSITIVE_INFINITY, ...lease.goneAt)
  if (lease.revokedAt !== undefined && lease.revokedAt <= seenAt) return []
  const safeUntil = Math.max(...lease.extendedAt) + lease.ttlMs / clockRateMax
  if (seenAt >= safeUntil) return []
  const how =
    end !== undefined && end.seenAt === seenAt
      ? `ended at revision ${end.revision}, seen`
      : 'was said to be gone'
  const facts = `lease ${lease.id} ${how} at ${seenAt.toFixed(1)}, but was safe until ${safeUntil.toFixed(1)}`
  return [{ promise: 'a lease lives as long as it was promised', facts }]
}

function checkForgotten(
  lease: LeaseRecord,
  keys: readonly string[],
  clockRateMax: number,
  peace: LeasePeace | undefined,
): Violation[] {
  if (peace === undefined || keys.length === 0) return []
  const lastAt = Math.max(peace.since, ...lease.extendedAt, ...lease.maybeExtendedAt)
  // A clock may be slow by the same factor.
  const overAt = lastAt + lease.ttlMs * clockRateMax + peace.lateMsMax
  if (overAt >= peace.until) return []
  const facts = `lease ${lease.id} still holds ${keys.join(', ')} at ${peace.until.toFixed(1)}, over since ${overAt.toFixed(1)}`
  return [{ promise: 'an abandoned lease expires', facts }]
}

function checkTold(lease: LeaseRecord): Violation[] {
  return lease.told.flatMap(({ remainingMs, grantedMs }) => {
    if (grantedMs === lease.ttlMs && remainingMs <= grantedMs) return []
    const facts = `lease ${lease.id} of ${lease.ttlMs} ms has ${remainingMs} ms left of ${grantedMs}`
    return [{ promise: 'an answer reports no more time than was granted', facts }]
  })
}

/** Returns a function that gives the time at which a revision or a later one was first seen. */
function firstSightOf(sightings: readonly Sighting[]): (revision: number) => number {
  const sorted = [...sightings].sort((left, right) => right.revision - left.revision)
  let seenAt = Number.POSITIVE_INFINITY
  const earliest = sorted.map((one) => {
    seenAt = Math.min(seenAt, one.seenAt)
    return seenAt
  })
  return (revision) => {
    let count = 0
    for (let end = sorted.length; count < end;) {
      const middle = (count + end) >> 1
      if ((sorted[middle]?.revision ?? 0) >= revision) count = middle + 1
      else end = middle
    }
    return earliest[count - 1] ?? Number.POSITIVE_INFINITY
  }
}

/** Finds the first revision that deleted a key of each lease, and the keys that each lease still has at the end. */
function replayLeases(log: readonly RevisionRecord[]): {
  ends: Map<bigint, number>
  left: Map<bigint, string[]>
} {
  const ends = new Map<bigint, number>()
  const model = new KvModel()
  for (const record of log) {
    for (const event of record.events) {
      const lease = event.kind === 'delete' ? (model.get(event.key)?.lease ?? 0n) : 0n
      if (lease !== 0n && !ends.has(lease)) ends.set(lease, record.revision)
    }
    model.apply(record)
  }
  const left = new Map<bigint, string[]>()
  for (const { key, lease } of model.range({ key: '', end: '\0' })) {
    if (lease !== 0n) left.set(lease, [...(left.get(lease) ?? []), key])
  }
  return { ends, left }
}
