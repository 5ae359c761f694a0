/** JSON that keeps every digit of an integer, or of every number. */
import {
  bytesFromLatin1,
  latin1FromBytes,
  messageOf,
  parseExactJson,
  parseJsonWith,
  utf8Decode,
} from '../../base/util/index.ts'
import { schemaLimits } from './contract.ts'
import { invalid, isPlainObject, show, tagOf } from './walk.ts'
import { normalizedNumber, WrittenNumber } from './written-number.ts'

/** Parses JSON. An integer that a number cannot hold becomes a bigint. Error: `invalid-argument`. */
export function parseJson(text: string): unknown {
  return parse(text, parseExactJson)
}

/** Parses JSON. Each number becomes a `WrittenNumber`, so no digit is lost. Error: `invalid-argument`. */
export function parseJsonAsWritten(text: string): unknown {
  // This refuses invalid and too deep JSON first, so that the error below is about a number alone.
  parse(text, JSON.parse)
  return parseJsonWith(withoutMark(text), (literal) => {
    const number = WrittenNumber.of(literal)
    if (number === undefined) throw invalid(`the number ${show(literal)} is too long`)
    return number
  })
}

export function decodeJson(bytes: Uint8Array, parseText: typeof parseJson = parseJson): unknown {
  const text = utf8Decode(bytes)
  if (text === undefined) throw invalid('it is not UTF-8')
  return parseText(text)
}

function parse(text: string, read: (text: string) => unknown): unknown {
  checkDepth(text)
  try {
    return read(withoutMark(text))
  } catch (error) {
    throw invalid(`it is not JSON: ${messageOf(error)}`)
  }
}

/** Returns the text without a byte order mark. */
function withoutMark(text: string): string {
  return text.charCodeAt(0) === 0xfeff ? text.slice(1) : text
}

/** Removes the white space from valid JSON. Numbers stay as they are written. */
export function compactJson(text: string): string {
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\s+/g, (part) =>
    part.startsWith('"') ? JSON.stringify(JSON.parse(part)) : '',
  )
}

export interface PrintOptions {
  /** If true, equal values get the same text: names are sorted, and a written number has one spelling. */
  readonly isSorted?: boolean
  /** The longest text. A longer one is the error `invalid-argument`. */
  readonly lengthMax?: number
}

/** JSON of a decoded value. A bigint has all its digits, bytes are in base64, and NaN and Infinity are strings. */
export function printJson(value: unknown, { isSorted, lengthMax = Infinity }: PrintOptions = {}): string {
  let text = ''
  const print = (part: unknown): void => {
    if (Array.isArray(part)) {
      text += '['
      for (const [i, item] of part.entries()) {
        if (i > 0) text += ','
        print(item)
      }
      text += ']'
    } else if (isPlainObject(part)) {
      const names = Object.keys(part).filter((name) => part[name] !== undefined)
      text += '{'
      for (const [i, name] of (isSorted ? names.sort() : names).entries()) {
        text += `${i > 0 ? ',' : ''}${JSON.stringify(name)}:`
        print(part[name])
      }
      text += '}'
    } else if (part instanceof WrittenNumber) text += isSorted ? normalizedNumber(part) : part.text
    else text += scalarJson(part)
    if (text.length > lengthMax) throw invalid(`its JSON has more than ${lengthMax} characters`)
  }
  print(value)
  return text
}

function scalarJson(value: unknown): string {
  if (typeof value === 'bigint') return String(value)
  if (typeof value === 'number' && !Number.isFinite(value)) return `"${value}"`
  if (Object.is(value, -0)) return '-0'
  return isBytes(value) ? `"${base64Of(value)}"` : JSON.stringify(value)
}

export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && tagOf(value) === 'Uint8Array'
}

export function base64Of(bytes: Uint8Array): string {
  return btoa(latin1FromBytes(bytes))
}

/** Decodes base64, and returns undefined if the text is not base64. */
export function bytesFromBase64(text: string): Uint8Array | undefined {
  try {
    return bytesFromLatin1(atob(text))
  } catch {
    return undefined
  }
}

function checkDepth(text: string): void {
  let depth = 0
  let isInString = false
  for (let i = 0; i < text.length; i++) {
    const character = text[i]
    if (character === '"') isInString = !isInString
    else if (isInString) i += character === '\\' ? 1 : 0
    else if (character === '}' || character === ']') depth--
    else if ((character === '{' || character === '[') && ++depth > schemaLimits.depthMax)
      throw invalid(`it is nested more than ${schemaLimits.depthMax} levels deep`)
  }
}
