// How a text becomes words. Texts are UTF-8 with one character for each byte.
import { bytesFromLatin1, latin1FromBytes, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { beyondLimit, limits } from './limits.ts'

export const defaultStopWords: readonly string[] = [
  ...'a an and are as at be but by for if in into is it no not of on or such'.split(' '),
  ...'that the their then there these they this to was will with'.split(' '),
]

const [backslash, space, underscore] = [0x5c, 0x20, 0x5f]
/** The bits of a byte's class. A byte without any separates words. */
const [inWord, needsFolding, isDropped] = [1, 2, 4]
/** The control characters except for the tab. */
const dropped = /[^\t -~\x80-\xff]/g
/** A dropped character after which the word goes on. */
const joint = /[^\t -~\x80-\xff][ -~\x80-\xff]/
const classes = Uint8Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte)
  if (/[a-z0-9_]/.test(character)) return inWord
  if (character.search(dropped) === 0) return isDropped
  return /[A-Z\x80-\xff]/.test(character) ? inWord | needsFolding : 0
})
const beyondAscii = /[\x80-\xff]/
/** `WordReader` gives its caller a chance to pause after this many separators. */
const skippedBytesMax = 4_096
/** V8 makes a longer slice a reference to the whole string. */
const copiedSliceSizeMax = 12

export function isWordByte(byte: number): boolean {
  return ((classes[byte] ?? 0) & inWord) !== 0
}

/** Applies a function for Unicode text to UTF-8. Returns undefined for invalid UTF-8. */
export function asUnicode(text: string, convert: (text: string) => string): string | undefined {
  if (!beyondAscii.test(text)) return convert(text)
  const decoded = utf8Decode(bytesFromLatin1(text))
  return decoded === undefined ? undefined : latin1FromBytes(utf8Encode(convert(decoded)))
}

/** Returns a text in lower case. Invalid UTF-8 changes only in its ASCII letters. */
export function foldCase(text: string): string {
  if (!beyondAscii.test(text)) return text.toLowerCase()
  // A sigma has its own form at the end of a word, which would keep a prefix from matching.
  const folded = asUnicode(text, (unicode) => unicode.toLowerCase().replaceAll('ς', 'σ'))
  return folded ?? latin1FromBytes(bytesFromLatin1(text).map(foldAscii))
}

function foldAscii(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte
}

/** Returns a quoted tag or a parameter without its escapes. A backslash before a letter or digit stays, as in `C:\temp`. */
export function withoutPunctuationEscapes(text: string): string {
  return withoutEscapes(text, (byte) => byte === underscore || !isWordByte(byte))
}

export function withoutEscapes(text: string, isEscapable?: (byte: number) => boolean): string {
  if (!text.includes('\\')) return text
  const bytes = new Uint8Array(text.length)
  let size = 0
  for (let at = 0; at < text.length; at++) {
    if (
      text.charCodeAt(at) === backslash &&
      at + 1 < text.length &&
      (isEscapable?.(text.charCodeAt(at + 1)) ?? true)
    )
      at++
    bytes[size++] = text.charCodeAt(at)
  }
  return latin1FromBytes(bytes.subarray(0, size))
}

/** Returns a string that keeps no longer one in memory. */
export function ownCopy(text: string): string {
  return text.length <= copiedSliceSizeMax ? text : latin1FromBytes(bytesFromLatin1(text))
}

/**
 * Reads the words of a text, in lower case. Punctuation, spaces and tabs separate them, unless a backslash precedes them. As in
 * Redis, any other control character is dropped, so a line break alone joins two words. RedisVL builds its phrases by that rule.
 * With `hasParts`, the reader returns the parts of such a word after it, so that an index finds them too.
 */
export class WordReader {
  /** The offset of the first byte that has not been read. */
  at = 0
  /** Whether the last result is a part of the joined word before it. */
  isPart = false
  readonly #text: string
  readonly #hasParts: boolean
  /** The end of the last joined word. */
  #joinedEnd = 0

  constructor(text: string, { hasParts = false }: { readonly hasParts?: boolean } = {}) {
    this.#text = text
    this.#hasParts = hasParts
  }

  /** Returns the next word, an empty string within a long run of separators, or undefined at the end. */
  next(): string | undefined {
    const text = this.#text
    let first = this.at
    const skipEnd = Math.min(text.length, first + skippedBytesMax)
    while (first < skipEnd && !isWordByte(text.charCodeAt(first)) && !isEscapeAt(text, first)) first++
    this.at = first
    this.isPart = first < this.#joinedEnd
    if (first === skipEnd) return first === text.length ? undefined : ''
    const readEnd = Math.min(text.length, first + limits.termBytes + 1)
    let end = first
    let seen = 0
    let hasEscapes = false
    const wordBits = this.isPart ? inWord | needsFolding : inWord | needsFolding | isDropped
    for (; end < readEnd; end++) {
      const kind = (classes[text.charCodeAt(end)] as number) & wordBits
      seen |= kind
      if (kind !== 0) continue
      if (!isEscapeAt(text, end)) break
      hasEscapes = true
      end++
    }
    const whole = text.slice(first, end)
    const isJoined = this.#hasParts && (seen & isDropped) !== 0 && joint.test(whole)
    if (isJoined) this.#joinedEnd = end
    else this.at = end
    if (end - first > limits.termBytes) {
      // A long list with one word on each line has only its parts.
      if (isJoined) return ''
      throw beyondLimit('A word', limits.termBytes, 'bytes')
    }
    const word = (seen & isDropped) === 0 ? whole : whole.replace(dropped, '')
    if (hasEscapes) return foldCase(withoutEscapes(word))
    return seen === inWord ? word : foldCase(word)
  }
}

/** No word has a control character, because the terms of other kinds begin with one. */
export function isEscapeAt(text: string, at: number): boolean {
  return text.charCodeAt(at) === backslash && text.charCodeAt(at + 1) >= space
}

export function isSpace(byte: number): boolean {
  return byte === space || (byte >= 0x09 && byte <= 0x0d)
}
