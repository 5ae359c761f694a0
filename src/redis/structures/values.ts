/** The types that both kinds of database have. */
export type CommonTypeName = 'string' | 'set' | 'hash' | 'sortedSet' | 'list' | 'stream'
export type TypeName = CommonTypeName | 'json'

/** Numbers with this many digits are exact, and so is the sum of two. */
const exactDigitCountMax = 15

/** Parses a 64-bit integer in its shortest form, or returns undefined. Redis takes no spaces, plus signs or leading zeros. */
export function parseInteger(value: string): bigint | undefined {
  const small = parseSmallInteger(value)
  if (small !== undefined) return BigInt(small)
  if (!/^-?[1-9][0-9]{0,18}$/.test(value)) return undefined
  const number = BigInt(value)
  return BigInt.asIntN(64, number) === number ? number : undefined
}

/** Like `parseInteger`, but only for up to 15 digits, which avoids the cost of a `bigint`. */
export function parseSmallInteger(value: string): number | undefined {
  const first = value.length > 0 && value.charCodeAt(0) === 0x2d ? 1 : 0
  if (value.length > 1 && value.charCodeAt(first) === 0x30) return undefined
  const number = parseDigits(value, first)
  return number !== undefined && first === 1 ? -number : number
}

/** Returns the number in [first, end) of a text, or undefined unless that range consists of 1 to 15 digits. */
export function parseDigits(text: string, first = 0, end: number = text.length): number | undefined {
  if (end <= first || end - first > exactDigitCountMax) return undefined
  let number = 0
  for (let at = first; at < end; at++) {
    const digit = text.charCodeAt(at) - 0x30
    if (digit < 0 || digit > 9) return undefined
    number = 10 * number + digit
  }
  return number
}
