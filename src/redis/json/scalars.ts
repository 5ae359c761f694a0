// The canonical texts of numbers and strings. They are those that Redis returns, so a reply needs no conversion.
import {
  bytesFromLatin1,
  latin1FromBytes,
  type Steps,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'

/** The kinds of float to which the option FPHA rounds the numbers of arrays. */
export type Precision = 'FP16' | 'BF16' | 'FP32' | 'FP64'

export const integerMin: bigint = -(2n ** 63n)
export const signedMax: bigint = 2n ** 63n - 1n
export const unsignedMax: bigint = 2n ** 64n - 1n

/** An integer with a shorter text is within 64 bits, and one with a longer text is not. */
const [surelyIntegerSizeMax, integerSizeMax] = [18, 20]
/** Matches what a string needs a closer look for: bytes beyond ASCII, and escapes that may have a shorter form. */
const unusual = /[\x80-\xff]|\\[u/]/
/** Matches a piece of a string that ends neither within a character, nor within an escape or a pair of surrogates. */
const piece = /(?:\\u[dD][89abAB]..\\u....|\\u....|\\.|[^\\][\x80-\xbf]{0,3}){1,8192}/sy
const bits = new DataView(new ArrayBuffer(4))

/** Whether the text of a number has neither a fraction nor an exponent. */
export function isInteger(number: string): boolean {
  for (let at = number.length - 1; at > 0; at--) {
    const code = number.charCodeAt(at)
    if (code < 0x30 || code > 0x39) return false
  }
  return true
}

/** Returns the canonical text of a valid JSON number, or undefined if no double holds it. Integers keep 64 bits. */
export function canonicalNumber(text: string): string | undefined {
  if (text.length > integerSizeMax || text === '-0' || !isInteger(text)) return floatText(Number(text))
  if (text.length <= surelyIntegerSizeMax) return text
  const integer = BigInt(text)
  return integer >= integerMin && integer <= unsignedMax ? text : floatText(Number(text))
}

/** Returns the shortest text that identifies a double and does not look like an integer. Undefined unless it is finite. */
export function floatText(number: number): string | undefined {
  if (!Number.isFinite(number)) return undefined
  if (number === 0) return Object.is(number, -0) ? '-0.0' : '0.0'
  const size = Math.abs(number)
  if (size < 1e-5 || size >= 1e16) return number.toExponential().replace('+', '')
  return Number.isInteger(number) ? `${number}.0` : `${number}`
}

/** Returns a canonical number as a reply. RESP has no integer of 2^63 or more, so that is a big number. */
export function numberReply(number: string): Reply {
  if (!isInteger(number)) return { double: Number(number) }
  if (Number.isSafeInteger(Number(number))) return Number(number)
  return BigInt(number) > signedMax ? { bigNumber: number } : BigInt(number)
}

/** Like `floatText`, for the nearest float of this precision, with only the digits that identify that float. */
export function roundedText(number: number, precision: Precision): string | undefined {
  if (precision === 'FP64') return floatText(number)
  const round = precision === 'FP32' ? Math.fround : precision === 'FP16' ? Math.f16round : roundToBrainFloat
  const rounded = round(number)
  const isExact = precision !== 'FP32' && Number.isInteger(rounded)
  if (isExact || rounded === 0 || !Number.isFinite(rounded)) return floatText(rounded)
  for (let digitCount = 1; ; digitCount++) {
    const short = Number(rounded.toPrecision(digitCount))
    if (round(short) === rounded) return floatText(short)
  }
}

/** Rounds to the upper 16 bits of a 32-bit float, and a tie to the even one. */
function roundToBrainFloat(number: number): number {
  bits.setFloat32(0, number)
  const all = bits.getUint32(0)
  bits.setUint32(0, (all + 0x7fff + ((all >>> 16) & 1)) & 0xffff_0000)
  return bits.getFloat32(0)
}

/** Returns the canonical text of a JSON string with valid escapes. Undefined for invalid UTF-8 or half a pair of surrogates. */
export function canonicalString(text: string): string | undefined {
  if (!unusual.test(text)) return text
  const decoded = utf8Decode(bytesFromLatin1(text))
  if (decoded === undefined || !text.includes('\\')) return decoded && text
  const contents = JSON.parse(decoded) as string
  return contents.isWellFormed() ? latin1FromBytes(utf8Encode(JSON.stringify(contents))) : undefined
}

/** Like `canonicalString`, for a long one. */
export function* canonicalStringInSteps(text: string): Steps<string | undefined> {
  if (!unusual.test(text)) return text
  const contents = text.slice(1, -1)
  let result = ''
  for (let at = 0; at < contents.length; yield) {
    piece.lastIndex = at
    const [found] = piece.exec(contents) as RegExpExecArray
    const canonical = canonicalString(`"${found}"`)
    if (canonical === undefined) return undefined
    result += canonical.slice(1, -1)
    at += found.length
  }
  return `"${result}"`
}

/** Returns the bytes that a canonical string stands for. */
export function contentsOf(string: string): string {
  return string.includes('\\') ? (JSON.parse(string) as string) : string.slice(1, -1)
}

/** Returns the canonical string for these bytes, which must be UTF-8. */
export function quoted(bytes: string): string {
  return JSON.stringify(bytes)
}
