import { aborted } from './meter.ts'

/** These patterns are unambiguous. Otherwise a long string would cause catastrophic backtracking. */
const hexadecimalForm = /(?:[0-9a-f]+(?:\.[0-9a-f]*)?|\.[0-9a-f]+)(?:p[-+]?[0-9]+)?/.source
const decimalForm = /(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:e[-+]?[0-9]+)?/.source
const numberForm = new RegExp(
  `^[ \\t-\\r]*([-+]?)(?:0x(${hexadecimalForm})|(${decimalForm})|(inf(?:inity)?)|nan)[ \\t-\\r]*$`,
  'i',
)

const integerForm = /^-?[0-9]+$/

/**
 * The longest numeral. No sensible one is longer, and without a limit, a script could parse a huge one again and again cheaply.
 */
const numberSizeMax = 2_000

/** The number that a string stands for, as `strtod` of C reads it, or undefined. Errors: `LimitError`. */
export function parseNumber(text: string): number | undefined {
  if (text.length > numberSizeMax) {
    if (numberForm.test(text.slice(0, numberSizeMax))) throw aborted('a numeral has more than 2,000 bytes')
    return undefined
  }
  if (integerForm.test(text)) return Number(text)
  const match = numberForm.exec(text)
  if (match === null) return undefined
  const [, sign, hexadecimal, decimal, infinity] = match
  const finite = hexadecimal === undefined ? Number(decimal) : parseHexadecimal(hexadecimal)
  const size = infinity === undefined ? finite : Number.POSITIVE_INFINITY
  return sign === '-' ? -size : size
}

/** Parses the part after `0x`: digits, perhaps with a point and a binary exponent. */
function parseHexadecimal(text: string): number {
  const [digits = '', exponent = '0'] = text.split(/p/i)
  const [whole = '', fraction = ''] = digits.split('.')
  return Number(`0x${whole}${fraction}`) * 2 ** (Number(exponent) - 4 * fraction.length)
}

/** Like `pow` of C, which gives 1 for these cases where `**` gives NaN. */
export function power(base: number, exponent: number): number {
  return base === 1 || (base === -1 && Math.abs(exponent) === Number.POSITIVE_INFINITY) ? 1 : base ** exponent
}

/** Formats a number as `tostring` does, with 14 significant digits. */
export function formatNumber(number: number): string {
  if (number % 1 === 0 && number < 1e14 && number > -1e14 && (number !== 0 || 1 / number > 0))
    return `${number}`
  // With up to 14 digits, the shortest form is also the nearest one.
  const shortest = `${number}`
  const isPlain =
    shortest.length <= 15 && number % 1 !== 0 && Math.abs(number) >= 1e-4 && Number.isFinite(number)
  return isPlain ? shortest : formatGeneral(number, 14, false)
}

/** As `%g` of C. `keepsZeros` is its flag `#`. */
export function formatGeneral(number: number, precision: number, keepsZeros: boolean): string {
  const special = formatSpecial(number)
  if (special !== undefined) return special
  const digits = Math.max(1, precision)
  const [mantissa = '', exponent = ''] = formatExponent(number, digits - 1).split('e')
  const power = Number(exponent)
  const trim = (text: string): string =>
    keepsZeros || !text.includes('.') ? text : text.replace(/\.?0+$/, '')
  if (power < -4 || power >= digits) return `${trim(mantissa)}e${exponent}`
  return trim(formatFixed(number, digits - 1 - power))
}

/** As `%f` of C. */
export function formatFixed(number: number, precision: number): string {
  const special = formatSpecial(number)
  if (special !== undefined) return special
  const sign = number < 0 || Object.is(number, -0) ? '-' : ''
  const size = Math.abs(number)
  // From 1e21 on, `toFixed` writes an exponent.
  if (size >= 1e21) return `${sign}${BigInt(size)}${precision > 0 ? `.${'0'.repeat(precision)}` : ''}`
  // JavaScript has at most 100 digits after the point, which only `%.99g` exceeds.
  if (precision > 100) return formatFixed(number, 100) + '0'.repeat(precision - 100)
  return sign + roundHalfToEven(size.toFixed(precision), size.toFixed(Math.min(100, precision + 25)))
}

/** As `%e` of C: the exponent has two digits at least. */
export function formatExponent(number: number, precision: number): string {
  const special = formatSpecial(number)
  if (special !== undefined) return special
  const sign = number < 0 || Object.is(number, -0) ? '-' : ''
  const size = Math.abs(number)
  const [rounded = '', exponent = ''] = size.toExponential(precision).split('e')
  const [exact = '', exactExponent] = size.toExponential(Math.min(100, precision + 25)).split('e')
  const mantissa = exponent === exactExponent ? roundHalfToEven(rounded, exact) : rounded
  return `${sign}${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`
}

function formatSpecial(number: number): string | undefined {
  // x86 gives a negative NaN for 0/0, and C shows the sign.
  if (Number.isNaN(number)) return '-nan'
  if (number === Number.POSITIVE_INFINITY) return 'inf'
  return number === Number.NEGATIVE_INFINITY ? '-inf' : undefined
}

/**
 * Corrects the rounding of a half: JavaScript rounds it up, and C to the even digit. `exact` has more digits of the same number.
 */
function roundHalfToEven(rounded: string, exact: string): string {
  const rest = exact.slice(rounded.includes('.') ? rounded.length : rounded.length + 1)
  const isHalf = /^50*$/.test(rest)
  const kept = exact.slice(0, rounded.length)
  return isHalf && '02468'.includes(kept.at(-1) ?? '') ? kept : rounded
}
