import { hashOfString } from './hash.ts'
import { Order, type OrderView } from './order.ts'

/** A field or member with the hash of its name. */
export interface Hashed {
  readonly field: string
  readonly hash: number
}

/** Fields sorted by hash. The order is stable under changes, so a scan can continue, and a random rank gives a random field. */
export type HashOrder = Pick<OrderView<Hashed>, 'count' | 'at' | 'slice' | 'countBefore'>

export function orderByHash(fields: Iterable<string>): Order<Hashed> {
  return new Order(compare, Array.from(fields, hashed), hashIn)
}

function hashIn({ hash }: Hashed): number {
  return hash
}

export function hashed(field: string): Hashed {
  return { field, hash: hashOfString(field) }
}

/** Returns up to `countMax` items that follow `after`, which may have been removed. Without `after`, the page is the first. */
export function pageOf(order: HashOrder, after: Hashed | undefined, countMax: number): readonly Hashed[] {
  const first = after === undefined ? 0 : order.countBefore((one) => compare(one, after) <= 0)
  return order.slice(first, first + countMax)
}

function compare(one: Hashed, other: Hashed): number {
  return one.hash - other.hash || (one.field < other.field ? -1 : one.field > other.field ? 1 : 0)
}
