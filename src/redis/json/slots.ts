/**
 * A slot is the one form of a value in this module: its canonical text, or a reference to a node.
 *
 *     slot = canonical JSON | "O" id | "A" id
 *
 * Canonical JSON is UTF-8 with one character for each byte. It has no white space, no duplicate names, and the numbers and
 * strings of `scalars`. An array or object is canonical text only up to `inlineBytesMax`, and then contains no reference.
 */
import type { JsonKind } from '../../base/text/index.ts'

export type Slot = string

/** The name of a member as a canonical string with its quotes, or the index of an element. */
export type Key = string | number

/** Neighbouring children of an array or object. */
export interface Run {
  /** The name of each child. Undefined in an array. */
  readonly names: readonly string[] | undefined
  readonly slots: readonly Slot[]
}

/** A change within an array or object of this size writes all of it. */
export const inlineBytesMax = 256

const [quote, backslash, comma, colon] = [0x22, 0x5c, 0x2c, 0x3a]
const [arrayStart, arrayEnd, objectStart, objectEnd] = [0x5b, 0x5d, 0x7b, 0x7d]
const [arrayNode, objectNode] = [0x41, 0x4f]

export function kindOf(slot: Slot): JsonKind {
  switch (slot[0]) {
    case '"':
      return 'string'
    case '{':
    case 'O':
      return 'object'
    case '[':
    case 'A':
      return 'array'
    case 't':
    case 'f':
      return 'boolean'
    case 'n':
      return 'null'
    default:
      return 'number'
  }
}

export function isContainer(slot: Slot): boolean {
  const first = slot.charCodeAt(0)
  return first === arrayStart || first === objectStart || first === arrayNode || first === objectNode
}

export function isNode(slot: Slot): boolean {
  const first = slot.charCodeAt(0)
  return first === arrayNode || first === objectNode
}

export function idOf(node: Slot): string {
  return node.slice(1)
}

export function nodeOf(id: string, isObject: boolean): Slot {
  return (isObject ? 'O' : 'A') + id
}

/** Returns the text of an array or object with these children, or undefined if it must be a node. */
export function joinInline(
  names: readonly string[] | undefined,
  items: readonly unknown[],
): Slot | undefined {
  let size = 1
  for (let at = 0; at < items.length; at++) {
    const item = items[at]
    if (typeof item !== 'string' || isNode(item)) return undefined
    size += item.length + 1 + (names === undefined ? 0 : (names[at] as string).length + 1)
    if (size > inlineBytesMax) return undefined
  }
  return names === undefined
    ? `[${items.join()}]`
    : `{${items.map((item, at) => `${names[at]}:${item}`).join()}}`
}

/** Returns the children of an array or object that is canonical text. The caller may change the lists. */
export function splitInline(text: Slot): { readonly names: string[] | undefined; readonly slots: Slot[] } {
  const names: string[] | undefined = text.charCodeAt(0) === objectStart ? [] : undefined
  const slots: Slot[] = []
  const end = text.length - 1
  for (let at = 1, first = 1, depth = 0; end > 1 && at <= end; at++) {
    const code = text.charCodeAt(at)
    if (code === quote) {
      while (text.charCodeAt(++at) !== quote && at < end) if (text.charCodeAt(at) === backslash) at++
    } else if (depth === 0 && (code === comma || code === colon || at === end)) {
      const list = code === colon ? names : slots
      list?.push(text.slice(first, at))
      first = at + 1
    } else if (code === arrayStart || code === objectStart) depth++
    else if (code === arrayEnd || code === objectEnd) depth--
  }
  return { names, slots }
}
