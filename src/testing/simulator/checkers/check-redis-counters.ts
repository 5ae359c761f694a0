import type { Violation } from './history.ts'
import type { AmountCall, SharedHistory } from './redis-history.ts'

export const counterPromises = {
  own: 'Redis data: a counter contains what its member has answered',
  exact: 'Redis data: every increment counts once',
} as const

/** With more increments of unknown outcome, only the range of the sum is checked. */
const unknownMax = 16

/** Checks counters that all members may increment without coordination. */
export function checkRedisCounters({
  amounts,
  final,
}: Pick<SharedHistory, 'amounts' | 'final'>): Violation[] {
  const counters = new Set([...amounts.map(({ counter }) => counter), ...(final?.counters.keys() ?? [])])
  return [...counters].flatMap((counter) => {
    const calls = amounts.filter((call) => call.counter === counter)
    const violations = calls.flatMap((call) => checkReply(call, calls))
    if (final === undefined) return violations
    const sum = final.counters.get(counter) ?? 0
    const isSure = ({ copy, returnedAt }: AmountCall): boolean =>
      returnedAt !== undefined && final.copies.has(copy)
    const least = sumOf(calls.filter(isSure))
    const unsure = calls.filter((call) => !isSure(call)).map(({ amount }) => amount)
    if (isReachable(sum - least, unsure)) return violations
    const facts = `${counter} is ${sum}, the answered increments make ${least}, others ${unsure.join(' ') || 'none'}`
    return [...violations, { promise: counterPromises.exact, facts }]
  })
}

function checkReply(call: AmountCall, calls: readonly AmountCall[]): Violation[] {
  const { counter, copy, calledAt, amount, sum } = call
  if (sum === undefined) return []
  const earlier = calls.filter(
    (one) => one.copy === copy && one.returnedAt !== undefined && one.returnedAt < calledAt,
  )
  const least = sumOf(earlier) + amount
  if (sum >= least) return []
  return [{ promise: counterPromises.own, facts: `${copy} answered ${sum} for ${counter} after ${least}` }]
}

/** Whether some of the amounts have this sum. */
function isReachable(sum: number, amounts: readonly number[]): boolean {
  if (amounts.length > unknownMax) return sum >= 0 && sum <= amounts.reduce((all, one) => all + one, 0)
  let sums = new Set([0])
  for (const amount of amounts) sums = new Set([...sums, ...[...sums].map((one) => one + amount)])
  return sums.has(sum)
}

function sumOf(calls: readonly AmountCall[]): number {
  return calls.reduce((sum, { amount }) => sum + amount, 0)
}
