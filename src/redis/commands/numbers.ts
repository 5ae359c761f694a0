import { parseDigits, parseInteger, parseSmallInteger } from '../structures/index.ts'

/** An integer in its shortest form, or undefined. It is for counts and positions: beyond 2^53 it is not exact. */
export function parseIndex(text: string): number | undefined {
  const number = parseSmallInteger(text) ?? parseInteger(text)
  return number === undefined ? undefined : Number(number)
}

/** A float, also as `1e3`, `inf` or `-Infinity`, or undefined. */
export function parseFloatArgument(text: string): number | undefined {
  const whole = parseDigits(text)
  if (whole !== undefined) return whole
  if (text === '+inf' || text === '-inf' || /^[+-]?inf(inity)?$/i.test(text)) {
    return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
  }
  // The pattern is unambiguous. Otherwise a long string of digits would cause catastrophic backtracking.
  if (!/^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)(e[+-]?[0-9]+)?$/i.test(text)) return undefined
  const number = Number(text)
  return Number.isFinite(number) ? number : undefined
}

/** The error for the one 64-bit integer that has no negation, where the sign of an argument gives a direction. */
export function negationProblem(text: string): { readonly error: string } | undefined {
  if (text !== '-9223372036854775808') return undefined
  return {
    error: 'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807',
  }
}
