import { LoneValue } from '../clocks/index.ts'
import { parseInteger } from '../structures/index.ts'
import { add, countingSums, LoneSum, type Register, type Write } from './register.ts'

/** A byte string, with the increments to the integer in it. */
export type StringRegister = Register<string, bigint>

const smallest = -(2n ** 63n)
const largest = 2n ** 63n - 1n

/** The string that clients see, or undefined if there is none. */
export function stringOf(register: StringRegister): string | undefined {
  if (register instanceof LoneValue) return register.value
  const value = register.values.at(-1)?.value
  if (countingSums(register).length === 0) return value
  // One node can increment while another writes a non-integer. The increments are then ignored.
  return integerIn(register)?.toString() ?? value
}

/** The register's integer: 0 if it is empty, undefined if it holds another string. */
export function integerIn(register: StringRegister): bigint | undefined {
  if (register instanceof LoneSum) return clamp(register.total)
  const start = parseInteger(register.values.at(-1)?.value ?? '0')
  const sums = countingSums(register)
  if (start === undefined || sums.length === 0) return start
  return clamp(sums.reduce((number, { total, replaced }) => number + total - replaced, start))
}

/** Increments the register's integer. Undefined if it holds another string, or if the result needs more than 64 bits. */
export function addToString(
  register: StringRegister,
  write: Write,
  amount: bigint,
): StringRegister | undefined {
  const before = integerIn(register)
  if (before === undefined || clamp(before + amount) !== before + amount) return undefined
  return add(register, write, amount)
}

function clamp(number: bigint): bigint {
  return number < smallest ? smallest : number > largest ? largest : number
}
