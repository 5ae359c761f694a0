import { utf8Decode } from '../util/index.ts'

/** Escapes control characters and invalid UTF-8, so that data cannot manipulate the terminal. The result is one line. */
export function shownText(bytes: Uint8Array): string {
  const text = utf8Decode(bytes)
  if (text === undefined) return `0x${Buffer.from(bytes).toString('hex')}`
  return shownLines(text).replaceAll('\n', '\\n').replaceAll('\t', '\\t')
}

/** Like `shownText`, but keeps line breaks, because a value may be a whole document. */
export function shownValue(bytes: Uint8Array): string {
  const text = utf8Decode(bytes)
  return text === undefined ? shownText(bytes) : shownLines(text).replaceAll('\t', '\\t')
}

/**
 * Escapes control characters, except for line feeds and tabs, Unicode's line and paragraph separators, and what is invisible or
 * changes the direction of text.
 */
export function shownLines(text: string): string {
  return text.replaceAll(
    /[^\P{Cc}\n\t]|[\p{Cf}\p{Zl}\p{Zp}]/gu,
    (sign) => `\\u{${sign.codePointAt(0)?.toString(16)}}`,
  )
}

/**
 * Returns JSON in which everything that `shownLines` would escape is a JSON escape. `JSON.stringify` alone leaves the characters
 * from U+007F on as they are.
 */
export function shownJson(value: unknown): string {
  const escaped = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  return JSON.stringify(value).replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (sign) =>
    sign.split('').map(escaped).join(''),
  )
}
