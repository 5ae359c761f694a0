/**
 * INCRBYFLOAT adds with the `long double` of x86, which has 64 binary digits, and prints 17 decimal places. So 0.1 + 0.2 is 0.3,
 * and integers stay exact up to 2^64.
 *
 * Source: `string2ld` and `ld2string` in util.c of Redis 7.0.
 */

/** `digits * 2^exponent` */
export interface Binary {
  readonly digits: bigint
  readonly exponent: number
}

export type LongDouble = Binary | 'infinite'

const digitCount = 64
/** Finite numbers are below 2^16384, and multiples of 2^-16445. */
const [magnitudeMax, exponentMin] = [16_384, -16_445]
const inputSizeMax = 5_119
/** With a decimal exponent beyond this, any digits give a number out of range. */
const decimalExponentMax = 11_000
const decimalPlaceCount = 17
const zero: Binary = { digits: 0n, exponent: 0 }
export const largest: Binary = { digits: 2n ** BigInt(digitCount) - 1n, exponent: magnitudeMax - digitCount }

/** Parses a number. Undefined if the string is no number, or one out of range. */
export function parseLongDouble(text: string): LongDouble | undefined {
  if (text.length > inputSizeMax) return undefined
  if (/^[+-]?inf(inity)?$/i.test(text)) return 'infinite'
  const [, sign, whole = '', fraction = '', power = '0'] =
    /^([+-]?)([0-9]*)(?:\.([0-9]*))?(?:e([+-]?[0-9]+))?$/i.exec(text) ?? []
  if (whole === '' && fraction === '') return undefined
  const digits = BigInt(`${sign}${whole}${fraction}`)
  if (digits === 0n) return zero
  const exponent = Number(power) - fraction.length
  if (Math.abs(exponent) > decimalExponentMax) return undefined
  const scale = 10n ** BigInt(Math.abs(exponent))
  const number = exponent < 0 ? nearest(digits, scale, 0) : nearest(digits * scale, 1n, 0)
  return number === 'infinite' || number.digits === 0n ? undefined : number
}

/** The sum as Redis stores it, or undefined if it is not finite. */
export function formatSum(one: LongDouble, other: LongDouble): string | undefined {
  if (one === 'infinite' || other === 'infinite') return undefined
  const sum = add(one, other)
  return sum === 'infinite' ? undefined : formatLongDouble(sum)
}

export function add(one: Binary, other: Binary): LongDouble {
  const { digits, exponent } = exactSum(one, other)
  return nearest(digits, 1n, exponent)
}

export function negated({ digits, exponent }: Binary): Binary {
  return { digits: -digits, exponent }
}

export function isLess(one: Binary, other: Binary): boolean {
  return exactSum(one, negated(other)).digits < 0n
}

function exactSum(one: Binary, other: Binary): Binary {
  const exponent = Math.min(one.exponent, other.exponent)
  const scaled = (number: Binary): bigint => number.digits << BigInt(number.exponent - exponent)
  return { digits: scaled(one) + scaled(other), exponent }
}

export function formatLongDouble({ digits, exponent }: Binary): string {
  const units = divide(absolute(digits) * 10n ** BigInt(decimalPlaceCount), 1n, exponent)
  const text = `${units}`.padStart(decimalPlaceCount + 1, '0')
  const fraction = `.${text.slice(-decimalPlaceCount)}`.replace(/\.?0*$/, '')
  return `${digits < 0n && units > 0n ? '-' : ''}${text.slice(0, -decimalPlaceCount)}${fraction}`
}

/** Rounds `dividend / divisor * 2^exponent`. */
function nearest(dividend: bigint, divisor: bigint, exponent: number): LongDouble {
  if (dividend === 0n) return zero
  const size = absolute(dividend)
  const guess = bitCount(size) - bitCount(divisor)
  const isLarger = guess < 0 ? size << BigInt(-guess) >= divisor : size >= divisor << BigInt(guess)
  const shift = Math.min(digitCount - guess - Number(isLarger), exponent - exponentMin)
  const digits = divide(size, divisor, shift)
  if (bitCount(digits) + exponent - shift > magnitudeMax) return 'infinite'
  return { digits: dividend < 0n ? -digits : digits, exponent: exponent - shift }
}

/** `dividend / divisor * 2^shift`, rounded half to even. */
function divide(dividend: bigint, divisor: bigint, shift: number): bigint {
  const [top, bottom] = [dividend << BigInt(Math.max(0, shift)), divisor << BigInt(Math.max(0, -shift))]
  const [quotient, twiceRest] = [top / bottom, 2n * (top % bottom)]
  return twiceRest > bottom || (twiceRest === bottom && quotient % 2n === 1n) ? quotient + 1n : quotient
}

function absolute(number: bigint): bigint {
  return number < 0n ? -number : number
}

function bitCount(number: bigint): number {
  return number.toString(2).length
}
