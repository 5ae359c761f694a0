// The arithmetic of INCREX, for integers and for floats.
import { parseInteger } from '../structures/index.ts'
import { errors, type Refusal } from './command.ts'
import {
  add,
  type Binary,
  formatLongDouble,
  isLess,
  largest,
  negated,
  parseLongDouble,
} from './long-double.ts'

/** The arguments of INCREX. The numbers are strings, as the client has sent them. */
export interface Increment {
  readonly amount: string
  readonly lowerBound: string | undefined
  readonly upperBound: string | undefined
  /** If true, a sum beyond a bound becomes that bound. Otherwise such a sum is rejected. */
  readonly saturates: boolean
}

export interface BoundedSum {
  readonly value: string
  /** The new value minus the old one. */
  readonly difference: string
  readonly isRejected: boolean
}

const integerMax = 2n ** 63n - 1n
const crossedBounds: Refusal = { error: "ERR LBOUND can't be greater than UBOUND" }
const differenceOverflows: Refusal = { error: 'ERR applied increment would overflow' }

export function addIntegers(stored: string, increment: Increment): BoundedSum | Refusal {
  const { lowerBound, upperBound, saturates } = increment
  const amount = parseInteger(increment.amount)
  if (amount === undefined) return { error: 'ERR Increment is not an integer or out of range' }
  const lower = lowerBound === undefined ? -integerMax - 1n : parseInteger(lowerBound)
  if (lower === undefined) return { error: 'ERR LBOUND is not an integer or out of range' }
  const upper = upperBound === undefined ? integerMax : parseInteger(upperBound)
  if (upper === undefined) return { error: 'ERR UBOUND is not an integer or out of range' }
  if (lower > upper) return crossedBounds
  const before = parseInteger(stored)
  if (before === undefined) return errors.notInteger

  const sum = before + amount
  const value = sum < lower ? lower : sum > upper ? upper : sum
  if (value !== sum && !saturates) return rejected(stored)
  const difference = value - before
  if (BigInt.asIntN(64, difference) !== difference) return differenceOverflows
  return { value: `${value}`, difference: `${difference}`, isRejected: false }
}

export function addFloats(stored: string, increment: Increment): BoundedSum | Refusal {
  const { lowerBound = '-inf', upperBound = 'inf', saturates } = increment
  const amount = parseLongDouble(increment.amount)
  if (amount === undefined) return { error: 'ERR Increment is not a valid float' }
  if (amount === 'infinite') return { error: 'ERR BYFLOAT increment cannot be Infinity' }
  const lower = /^-inf(inity)?$/i.test(lowerBound) ? negated(largest) : parseLongDouble(lowerBound)
  if (lower === undefined) return { error: 'ERR LBOUND is not a valid float' }
  const upper = /^\+?inf(inity)?$/i.test(upperBound) ? largest : parseLongDouble(upperBound)
  if (upper === undefined) return { error: 'ERR UBOUND is not a valid float' }
  if (lower === 'infinite' || upper === 'infinite' || isLess(upper, lower)) return crossedBounds
  const before = parseLongDouble(stored)
  if (before === undefined) return errors.notFloat
  if (before === 'infinite') return { error: 'ERR value cannot be Infinity' }

  const sum = add(before, amount)
  let value: Binary
  if (sum === 'infinite') value = amount.digits < 0n ? lower : upper
  else value = isLess(sum, lower) ? lower : isLess(upper, sum) ? upper : sum
  if (value !== sum && !saturates) return rejected(formatLongDouble(before))
  const difference = add(value, negated(before))
  if (difference === 'infinite') return differenceOverflows
  return { value: formatLongDouble(value), difference: formatLongDouble(difference), isRejected: false }
}

function rejected(value: string): BoundedSum {
  return { value, difference: '0', isRejected: true }
}
