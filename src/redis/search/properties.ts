// Reads the values of a document that a reply, a sort or an expression asks for.
import { type Steps, stepsOf } from '../../base/util/index.ts'
import type { Selection } from '../aggregate/index.ts'
import { formatDouble } from '../codec/index.ts'
import { contentsOf, documentText, kindOf, valuesAt } from '../json/index.ts'
import { parseNumber } from './arguments.ts'
import type { Document } from './contract.ts'
import type { Definition } from './definition.ts'
import { accepted } from './limits.ts'
import { type Location, locationOf } from './schema.ts'

/** From this dialect on, a JSON path yields an array of all its values instead of the first. */
export const arraysDialect = 3

/** Returns where a name leads: to an attribute of the schema, or else to a field or path. Undefined if it cannot be a path. */
export function locate({ fields, on }: Definition, name: string): Location | undefined {
  return (
    fields.get(name) ?? (on === 'hash' || name.startsWith('$') ? locationOf(name, on === 'json') : undefined)
  )
}

/** Returns the value of a hash's field, or the JSON text of each value at a path. */
export function* textsAt(document: Document, { identifier, path }: Location): Steps<readonly string[]> {
  if (document.type === 'json')
    return path === undefined ? [] : accepted(yield* valuesAt(document.parts, path))
  const text = document.get(identifier)
  return text === undefined ? [] : [text]
}

/** Returns a value as a reply has it, or undefined if the document lacks it. */
export function* propertyAt(
  document: Document,
  location: Location,
  dialect = 1,
): Steps<string | null | undefined> {
  const texts = yield* textsAt(document, location)
  const [first] = texts
  if (first === undefined || document.type === 'hash') return first
  return dialect >= arraysDialect ? `[${texts.join()}]` : shownJson(first)
}

function shownJson(text: string): string | null {
  switch (kindOf(text)) {
    case 'string':
      return contentsOf(text)
    case 'boolean':
      return text === 'true' ? '1' : '0'
    case 'null':
      return null
    case 'number':
      return /[.e]/.test(text) ? formatDouble(Number(text)) : text
    default:
      return text
  }
}

/** Like `propertyAt`, but a NUMERIC attribute yields a number, as expressions need it. */
export function* operandAt(
  document: Document,
  location: Location,
): Steps<string | number | null | undefined> {
  const text = yield* propertyAt(document, location)
  const isNumeric = 'type' in location && location.type === 'NUMERIC'
  return isNumeric && typeof text === 'string' ? (parseNumber(text) ?? text) : text
}

/**
 * Returns all values at the path of a JSON document, or undefined if it has none. An array begins with its first element. With
 * `singleStandsAlone`, a single value that is no array is returned as it is.
 */
export function* selectionAt(
  document: Document,
  location: Location,
  singleStandsAlone: boolean,
): Steps<Selection | Selection['first'] | undefined> {
  const texts = yield* textsAt(document, location)
  let [text] = texts
  if (text === undefined) return undefined
  const isArray = kindOf(text) === 'array'
  if (isArray) [text = 'null'] = yield* textsAt(document, locationOf(`${location.identifier}[0]`, true))
  const first = kindOf(text) === 'number' ? Number(text) : shownJson(text)
  return singleStandsAlone && texts.length === 1 && !isArray ? first : { first, text: `[${texts.join()}]` }
}

/** Returns all names and values of a document, alternating. A JSON document has the one name `$`. */
export function* allProperties(
  document: Document,
  { payloadField }: Definition,
  dialect: number,
): Steps<readonly string[]> {
  if (document.type === 'json') {
    const text = yield* documentText(document.parts)
    return ['$', dialect >= arraysDialect ? `[${text}]` : text]
  }
  const all = yield* stepsOf(document.all())
  if (payloadField === undefined) return all
  const at = all.findIndex((text, at) => at % 2 === 0 && text === payloadField.identifier)
  return at < 0 ? all : all.toSpliced(at, 2)
}
