/** String literals, with the escapes of C. */
import { bytesFromLatin1, latin1FromBytes, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { invalid, show } from '../values/index.ts'

const controls: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
}
const escapes =
  /\\(?:([0-7]{1,3})|[xX]([\da-fA-F]{1,2})|((?:u[\da-fA-F]{4})(?:\\u[\da-fA-F]{4})*)|U(00[01][\da-fA-F]{5})|(.))/gs

/** Returns the bytes of a literal, which is given with its quotes. */
export function unquote(literal: string): Uint8Array {
  const latin1 = (text: string): string => latin1FromBytes(utf8Encode(text))
  const replace = (
    all: string,
    octal?: string,
    hex?: string,
    units?: string,
    point?: string,
    other = '',
  ): string => {
    if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8) & 0xff)
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16))
    if (units !== undefined) return latin1(JSON.parse(`"${all}"`))
    if (point !== undefined)
      return latin1(String.fromCodePoint(Math.min(Number.parseInt(point, 16), 0x10_ffff)))
    const character = controls[other] ?? ('\\\'"?'.includes(other) ? other : undefined)
    if (character === undefined) throw invalid(`the escape ${show(all)} is unknown`)
    return character
  }
  return bytesFromLatin1(latin1(literal.slice(1, -1)).replace(escapes, replace))
}

export function unquoteText(literal: string): string {
  const text = utf8Decode(unquote(literal))
  if (text === undefined) throw invalid(`the string ${show(literal)} is not UTF-8`)
  return text
}

/** Returns a literal with its quotes. Text stays readable, and bytes that are not UTF-8 are written in octal. */
export function quote(given: string | Uint8Array): string {
  const text = typeof given === 'string' ? given : utf8Decode(given)
  const special = text === undefined ? /[^ -~]|["\\]/g : /[^ -~\x80-\uffff]|["\\]/g
  const escaped = (text ?? latin1FromBytes(given as Uint8Array)).replace(special, (character) =>
    '"\\\n\r\t'.includes(character)
      ? JSON.stringify(character).slice(1, -1)
      : `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`,
  )
  return `"${escaped}"`
}
