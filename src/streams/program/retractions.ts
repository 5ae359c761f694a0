// The grouping of a table. A stage keyed by row remembers what each row has added to its group, and retracts that when the row
// changes. A second stage, keyed by group, adds up.
import type { Fold, Processor } from '../plan/index.ts'
import { plus, rounded, type Sum } from './sums.ts'

/** What a row adds to a group. A retraction has the count -1. */
export type Share = readonly [group: unknown, count: number, amount: number]

type Total = readonly [count: number, amount: Sum]

/**
 * The first stage. It takes the new share of a row, or undefined for a deleted row, and emits the retraction of the old share and
 * then the new one. One task sends all changes of a row, so they arrive in order.
 */
export const retractor: Processor<Share | undefined, unknown, Share> = {
  order: 'arrival',
  onRecord(share, context) {
    const old = context.state as Share | undefined
    if (old !== undefined) context.emit([old[0], -1, -old[2]])
    if (share !== undefined) context.emit(share)
    context.state = share
  },
}

export function foldOfShares(name: 'count' | 'sum'): Fold {
  const merge = (a: Total, b: Total): Total => [a[0] + b[0], plus(a[1], b[1])]
  return {
    name,
    initial: (): Total => [0, 0],
    add: (total: Total, [, count, amount]: Share) => merge(total, [count, amount]),
    merge: merge as Fold['merge'],
    result: ([, amount]: Total) => rounded(amount),
    isEmpty: ([count]: Total) => count === 0,
  }
}
