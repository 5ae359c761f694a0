// Floating-point addition rounds, so its result depends on the order of records and on when tasks commit. These sums keep what
// each addition has rounded off, and round once at the end (Shewchuk, "Adaptive Precision Floating-Point Arithmetic", 1997).
import { describe, invalid } from '../../sdk/arguments/index.ts'

/** An exact sum: one number as long as that is exact, and otherwise terms of growing magnitude, whose bits do not overlap. */
export type Sum = number | readonly number[]

/** Returns the sum plus `amount`, which must be a finite number. If `amount` is a promise, so is the result. */
export function plusAmount(sum: Sum, amount: unknown): Sum | Promise<Sum> {
  if (Number.isFinite(amount)) return plus(sum, amount as number)
  if (typeof (amount as PromiseLike<unknown> | undefined)?.then === 'function')
    return Promise.resolve(amount).then((given) => plusAmount(sum, given))
  throw invalid(`the amount of sum must be a finite number, not ${describe(amount)}`)
}

export function plus(sum: Sum, other: Sum): Sum {
  if (typeof other !== 'number') return other.reduce<Sum>(plus, sum)
  if (typeof sum === 'number' && lostIn(sum, other) === 0) return sum + other
  const terms: number[] = []
  let carry = other
  for (const term of typeof sum === 'number' ? [sum] : sum) {
    const lost = lostIn(carry, term)
    if (lost !== 0) terms.push(lost)
    carry += term
  }
  if (!Number.isFinite(carry)) throw invalid('the sum is too large for a number')
  if (terms.length === 0) return carry
  if (carry !== 0) terms.push(carry)
  return terms
}

/** Returns the number nearest to the sum. A tie goes to the even one. */
export function rounded(sum: Sum): number {
  if (typeof sum === 'number') return sum
  let total = 0
  for (let i = sum.length - 1; i >= 0; i--) {
    const lost = lostIn(total, sum[i] as number)
    total += sum[i] as number
    if (lost === 0) continue
    // What looked like a tie is none if smaller terms lie on the side of the lost half.
    const isPastTie = Math.sign(sum[i - 1] ?? 0) === Math.sign(lost) && lostIn(total, 2 * lost) === 0
    return isPastTie ? total + 2 * lost : total
  }
  return total
}

/** Returns exactly what `a + b` rounds off. The result is not finite if the sum overflows. */
function lostIn(a: number, b: number): number {
  return Math.abs(a) < Math.abs(b) ? a - (a + b - b) : b - (a + b - a)
}
