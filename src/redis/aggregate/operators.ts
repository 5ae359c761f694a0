// The binary operators of expressions, apart from `&&` and `||`. An operand of the wrong type gives null.
import { power } from '../lua/index.ts'
import type { Value } from './contract.ts'
import type { Budget } from './limits.ts'
import { compareValues, numberOf } from './values.ts'

export type Operator = (left: Value, right: Value, budget: Budget) => Value

export const comparisons: ReadonlyMap<string, Operator> = new Map<string, Operator>([
  ['==', (left, right, budget) => Number(orderOf(left, right, budget) === 0)],
  ['!=', (left, right, budget) => Number(orderOf(left, right, budget) !== 0)],
  ['<', ordering((order) => order < 0)],
  ['<=', ordering((order) => order <= 0)],
  ['>', ordering((order) => order > 0)],
  ['>=', ordering((order) => order >= 0)],
])

export const sums: ReadonlyMap<string, Operator> = new Map([
  ['+', arithmetic((left, right) => left + right)],
  ['-', arithmetic((left, right) => left - right)],
])

export const products: ReadonlyMap<string, Operator> = new Map([
  ['*', arithmetic((left, right) => left * right)],
  ['/', arithmetic((left, right) => left / right)],
  ['%', arithmetic((left, right) => left % right)],
])

export const raise: Operator = arithmetic(power)

function arithmetic(compute: (left: number, right: number) => number): Operator {
  return (left, right) => {
    const one = numberOf(left)
    const other = numberOf(right)
    return one === undefined || other === undefined ? null : compute(one, other)
  }
}

function ordering(holds: (order: number) => boolean): Operator {
  return (left, right, budget) => {
    const order = orderOf(left, right, budget)
    return order === undefined ? null : Number(holds(order))
  }
}

/** Compares a number with a string as two numbers. Returns undefined if the string spells none, and NaN for a NaN. */
function orderOf(left: Value, right: Value, budget: Budget): number | undefined {
  if (left === null || right === null || (typeof left !== 'number' && typeof right !== 'number'))
    return compareValues(left, right, budget)
  const one = numberOf(left)
  const other = numberOf(right)
  if (one === undefined || other === undefined) return undefined
  return one === other ? 0 : one - other
}
