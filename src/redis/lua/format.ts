import type { Arguments } from './arguments.ts'
import { replaceEach } from './bounded-strings.ts'
import { costs } from './meter.ts'
import { formatExponent, formatFixed, formatGeneral } from './numbers.ts'
import type { Result } from './values.ts'

const directive = /%([-+ #0]*)([0-9]*)(?:\.([0-9]*))?(.?)/gs
const special = /["\\\n\r\0]/g
const escaped: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\n': '\\\n',
  '\r': '\\r',
  '\0': '\\000',
}

/** `string.format`, with the rules of `printf`. */
export function formatString(args: Arguments): Result {
  let next = 1
  const { machine } = args
  return replaceEach(
    machine,
    args.string(1),
    directive,
    ([whole, flags = '', width = '', precision, letter = '']) => {
      if (whole === '%%') return '%'
      if (next >= args.values.length) throw args.wrong(next + 1, 'no value')
      if (flags.length > 5) throw machine.error('invalid format (repeated flags)')
      if (width.length > 2 || (precision ?? '').length > 2)
        throw machine.error('invalid format (width or precision too long)')
      next++
      machine.meter.spend((letter === 's' ? 1 : 4) * costs.conversion)
      const digits = precision === undefined ? undefined : Number(precision)
      const text = formatOne(args, next, letter, flags, digits)
      if (text === undefined) throw machine.error(`invalid option '%${letter}' to 'format'`)
      if (letter === 'q' || width === '') return text
      const isNumber = !/[csq]/.test(letter)
      const hasPrecision = digits !== undefined && /[diouxX]/.test(letter)
      const padsZeros = flags.includes('0') && isNumber && !hasPrecision && !flags.includes('-')
      if (padsZeros && /[0-9]/.test(text)) return padZeros(text, Number(width))
      return flags.includes('-') ? text.padEnd(Number(width)) : text.padStart(Number(width))
    },
  )
}

/** Pads a number with zeros, after its sign and its `0x`. */
function padZeros(text: string, width: number): string {
  const start = /^[-+ ]?(0[xX])?/.exec(text)?.[0] ?? ''
  return start + text.slice(start.length).padStart(width - start.length, '0')
}

/** Formats one argument, without the padding to its width. Returns undefined for an unknown letter. */
function formatOne(
  args: Arguments,
  at: number,
  letter: string,
  flags: string,
  digits: number | undefined,
): string | undefined {
  switch (letter) {
    case 'c':
      return String.fromCharCode(args.integer(at) & 0xff)
    case 's':
      return args.string(at).slice(0, digits)
    case 'q':
      return `"${replaceEach(args.machine, args.string(at), special, ([found]) => escaped[found] ?? found)}"`
    case 'd':
    case 'i': {
      const number = toInteger(args.number(at))
      const size = `${number < 0n ? -number : number}`.padStart(digits ?? 1, '0')
      return signOf(number < 0n, flags) + (digits === 0 && number === 0n ? '' : size)
    }
    case 'o':
    case 'u':
    case 'x':
    case 'X': {
      const number = toUnsigned(args.number(at))
      if (digits === 0 && number === 0n) return ''
      const text = number.toString(letter === 'o' ? 8 : letter === 'u' ? 10 : 16).padStart(digits ?? 1, '0')
      const prefix =
        flags.includes('#') && number !== 0n ? (letter === 'o' ? '0' : letter === 'u' ? '' : '0x') : ''
      return letter === 'X' ? (prefix + text).toUpperCase() : prefix + text
    }
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G': {
      const number = args.number(at)
      const text =
        letter === 'f'
          ? formatFixed(number, digits ?? 6)
          : letter === 'e' || letter === 'E'
            ? formatExponent(number, digits ?? 6)
            : formatGeneral(number, digits ?? 6, flags.includes('#'))
      const pointed =
        flags.includes('#') && Number.isFinite(number) && !text.includes('.')
          ? text.replace(/(?=e)|$/, '.')
          : text
      const signed = text.startsWith('-') ? pointed : signOf(false, flags) + pointed
      return letter === 'E' || letter === 'G' ? signed.toUpperCase() : signed
    }
  }
  return undefined
}

function signOf(isNegative: boolean, flags: string): string {
  if (isNegative) return '-'
  return flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : ''
}

/** `toInteger` without a sign. Negative numbers wrap around. */
function toUnsigned(number: number): bigint {
  if (number >= 2 ** 64) return 0n
  return BigInt.asUintN(64, number >= 2 ** 63 ? BigInt(number) : toInteger(number))
}

/** Converts a number to a 64-bit integer as x86 does: a value that is out of range becomes the smallest integer. */
export function toInteger(number: number): bigint {
  const isInRange = number >= -(2 ** 63) && number < 2 ** 63
  return isInRange ? BigInt(Math.trunc(number)) : -(2n ** 63n)
}
