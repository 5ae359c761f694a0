import { diffLines } from '../../../base/text/index.ts'
import { textOf } from './bytes.ts'

/**
 * Values in a form in which people can change them, and back. Untouched parts keep their bytes: a text field of a
 * browser turns every line end into "\n", so the old ones are put back.
 */

/** `hex`: pairs of hexadecimal digits, for what is no text. */
export type Form = 'text' | 'hex'

export function formOf(value: Uint8Array): Form {
  return textOf(value) === undefined ? 'hex' : 'text'
}

/** The text that the field shows. */
export function editableText(value: Uint8Array, form: Form): string {
  if (form === 'text') return (textOf(value) ?? '').replace(/\r\n?/g, '\n')
  const pairs = Array.from(value, (byte) => byte.toString(16).padStart(2, '0'))
  return pairs.map((pair, i) => (i === 0 ? pair : `${i % 16 === 0 ? '\n' : ' '}${pair}`)).join('')
}

/** Returns the value that the field's text stands for, or undefined for invalid hex. `before` is the original value. */
export function editedValue(text: string, form: Form, before: Uint8Array): Uint8Array | undefined {
  if (form === 'text') return new TextEncoder().encode(withLineEnds(text, textOf(before) ?? ''))
  const digits = text.replace(/\s/g, '')
  if (digits.length % 2 === 1 || !/^[0-9a-f]*$/i.test(digits)) return undefined
  return Uint8Array.from({ length: digits.length / 2 }, (_, i) =>
    Number.parseInt(digits.slice(2 * i, 2 * i + 2), 16),
  )
}

/** Lines that are still there end as before. New ones end as the line before them. */
function withLineEnds(text: string, before: string): string {
  const ends = before.match(/\r\n?|\n/g) ?? []
  if (ends.every((end) => end === '\n')) return text
  let old = 0
  let end = ends[0] ?? '\n'
  let result = ''
  const lines = diffLines(before.replace(/\r\n?/g, '\n'), text)
  const last = lines.findLastIndex(({ kind }) => kind !== 'removed')
  for (const [i, line] of lines.entries()) {
    if (line.kind !== 'added') end = ends[old++] ?? end
    if (line.kind !== 'removed') result += i === last ? line.text : line.text + end
  }
  return result
}
