/** Numbers in decimal notation, which a JavaScript number would round. */
import { present, shareClass } from '../../base/util/index.ts'

/** The lengths have a bound, because the conversion to a bigint takes quadratic time. */
const notation = /^([+-]?)(\d{1,2000})(?:\.(\d{1,2000}))?(?:[eE]([+-]?\d{1,4}))?$/

/** The value is `coefficient × 10^exponent`. The coefficient does not end with a zero, and 0 has the exponent 0. */
export interface Digits {
  readonly coefficient: bigint
  readonly exponent: number
}

/** A number of a JSON text, as it is written there. */
export class WrittenNumber {
  readonly text: string

  private constructor(text: string) {
    this.text = text
  }

  /** Returns the number, or undefined if the text is no number in decimal notation or is longer than `notation` allows. */
  static of(text: string): WrittenNumber | undefined {
    return notation.test(text) ? new WrittenNumber(text) : undefined
  }

  get [Symbol.toStringTag](): string {
    return 'WrittenNumber'
  }

  toString(): string {
    return this.text
  }
}
// The class must be shared, because the code of each schema language is a file of its own in the build.
shareClass(WrittenNumber, 'WrittenNumber')

export type Numeric = number | bigint | WrittenNumber

export function isNumeric(value: unknown): value is Numeric {
  return typeof value === 'number' || typeof value === 'bigint' || value instanceof WrittenNumber
}

/**
 * Returns the digits of a number, or undefined if the text is no number in decimal notation or is longer than `notation` allows.
 */
export function readDigits(text: string): Digits | undefined {
  const [, sign, whole, fraction = '', power = '0'] = notation.exec(text) ?? []
  if (whole === undefined) return undefined
  const all = whole + fraction
  let end = all.length
  while (all[end - 1] === '0') end--
  if (end === 0) return { coefficient: 0n, exponent: 0 }
  return { coefficient: BigInt(sign + all.slice(0, end)), exponent: Number(power) + whole.length - end }
}

/** Returns the coefficient that the number has with the exponent `target`, which must be at most its own. */
export function scaledTo({ coefficient, exponent }: Digits, target: number): bigint {
  return coefficient * 10n ** BigInt(exponent - target)
}

/** Returns the number as a bigint, or undefined if it has a fraction. */
export function wholeValueOf({ text }: WrittenNumber): bigint | undefined {
  const digits = present(readDigits(text), 'a written number is in decimal notation')
  return digits.exponent < 0 ? undefined : scaledTo(digits, 0)
}

/** Negative if `a` is less than `b`, and 0 if they are equal. A JavaScript number counts as the digits that it prints. */
export function compareNumbers(a: Numeric, b: Numeric): number {
  if (!(a instanceof WrittenNumber || b instanceof WrittenNumber)) return Number(a > b) - Number(a < b)
  const [left, right] = [readDigits(String(a)), readDigits(String(b))]
  // Only an infinite bound has no digits.
  if (left === undefined) return Number(a)
  if (right === undefined) return -Number(b)
  const least = Math.min(left.exponent, right.exponent)
  return compareNumbers(scaledTo(left, least), scaledTo(right, least))
}

/** Returns the same text for all spellings of a value: that of the bigint or the number that holds it, if one does. */
export function normalizedNumber(written: WrittenNumber): string {
  const nearest = Number(written.text)
  if (/^-?\d{16,}$/.test(written.text)) return written.text
  if (compareNumbers(written, nearest) === 0) return Object.is(nearest, -0) ? '-0' : String(nearest)
  const { coefficient, exponent } = present(
    readDigits(written.text),
    'a written number is in decimal notation',
  )
  return `${coefficient}e${exponent}`
}
