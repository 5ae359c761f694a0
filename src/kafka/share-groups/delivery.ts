/** The states of a record in a share group, and the limits of the group. */

export type Delivery =
  /** A member can get it from `fromMs` on. It was delivered `count` times; a record that never was has no state yet. */
  | { readonly kind: 'available'; readonly count: number; readonly fromMs: number }
  /** `member` works on it, in its `count`-th delivery. */
  | { readonly kind: 'held'; readonly count: number; readonly member: string; readonly untilMs: number }
  /** No member gets it any more. It has still to be copied to the topic for dead letters. */
  | { readonly kind: 'dead'; readonly count: number; readonly cause: DeathCause }
  /** Acknowledged, or abandoned, or there is no record with this offset. */
  | { readonly kind: 'done' }

/** `rejected`: a consumer refused it for good. `undeliverable`: it was delivered as often as allowed, and never acknowledged. */
export type DeathCause = 'rejected' | 'undeliverable'

export const done: Delivery = { kind: 'done' }

export interface ShareLimits {
  /** How long a consumer may work on a record before others can get it. */
  readonly lockMs: number
  /** A record is abandoned after this many deliveries. */
  readonly deliveriesMax: number
  /** The limit for the records of one partition that were delivered and are not done. At the limit, no new ones are delivered. */
  readonly openMax: number
  /** Time until a record that was not acknowledged is delivered again. */
  readonly retryDelayMs: number
  /** Abandoned records are copied to a topic. */
  readonly hasDeadLetters: boolean
}

/**
 * The counters for the records of a group. A record counts again with each delivery. `acknowledged` has what consumers said,
 * by the names that Kafka gives to the types.
 */
export interface ShareCounts {
  delivered: number
  readonly acknowledged: Record<'gap' | 'accept' | 'release' | 'reject' | 'renew', number>
  /** Deliveries whose lock expired before their consumer acknowledged them. */
  expired: number
  /** Records that were copied to the topic for dead letters. */
  deadLetters: number
}

export function newShareCounts(): ShareCounts {
  const acknowledged = { gap: 0, accept: 0, release: 0, reject: 0, renew: 0 }
  return { delivered: 0, acknowledged, expired: 0, deadLetters: 0 }
}

export function isSameDelivery(left: Delivery, right: Delivery): boolean {
  if (left.kind === 'done' || right.kind === 'done') return left.kind === right.kind
  if (left.count !== right.count) return false
  if (left.kind === 'held')
    return right.kind === 'held' && left.member === right.member && left.untilMs === right.untilMs
  if (left.kind === 'dead') return right.kind === 'dead' && left.cause === right.cause
  return right.kind === 'available' && left.fromMs === right.fromMs
}
