/**
 * The terms of all fields share one dictionary. A word is its own term, and the other kinds begin with a control character.
 *
 *     term = word | 0x01 stem | 0x02 field tag | 0x03 field | 0x04 | 0x05 phonetic code
 *
 * `field` is the number of a field in two bytes. 0x03 marks the documents that lack the field, and 0x04 those with an empty text.
 */
import type { Field } from './schema.ts'

/** All words sort at or after this term. */
export const firstWord = ' '
export const emptyTextTerm = '\x04'

export function stemTerm(stem: string): string {
  return `\x01${stem}`
}

export function phoneticTerm(code: string): string {
  return `\x05${code}`
}

export function tagTerm({ number }: Field, tag: string): string {
  return String.fromCharCode(2, number >> 8, number & 0xff) + tag
}

export function missingTerm({ number }: Field): string {
  return String.fromCharCode(3, number >> 8, number & 0xff)
}
