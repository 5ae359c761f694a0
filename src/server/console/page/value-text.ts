import { indentJson } from '../../../base/text/index.ts'
import { beginningOf, hexLines, textOf } from './bytes.ts'

/** Binary values are shown up to this size. */
export const hexBytesMax: number = 16 * 1024

/** Texts are shown up to this size. */
const textBytesMax = 512 * 1024

export interface ShownValue {
  readonly text: string
  /** How many bytes of the value the text shows. */
  readonly bytes: number
}

/** A cache, because the page is drawn every second, and formatting a long value takes a while. */
const known = new WeakMap<Uint8Array, ShownValue>()

/** As much of the value as fits on the page. */
export function shownValue(value: Uint8Array): ShownValue {
  const before = known.get(value)
  if (before !== undefined) return before
  const isText = textOf(value) !== undefined
  const start = isText ? beginningOf(value, textBytesMax) : value.subarray(0, hexBytesMax)
  const shown = { text: valueText(start), bytes: start.length }
  known.set(value, shown)
  return shown
}

/** A value for reading: JSON with indentation, other text as it is, and anything else as in a hex editor. */
export function valueText(value: Uint8Array): string {
  const text = textOf(value)
  return text === undefined ? hexLines(value.subarray(0, hexBytesMax)) : (indentJson(text) ?? text)
}
