// Takes the values of the schema's fields from a document, and checks that they fit. It changes no index.
import { endsStep, type Steps } from '../../base/util/index.ts'
import type { Value } from '../aggregate/index.ts'
import { isOnMap } from '../commands/index.ts'
import { Budget, contentsOf, kindOf, withBudget } from '../json/index.ts'
import {
  blobSizeOf,
  type Vector,
  type VectorOptions,
  vectorFromBlob,
  vectorFromNumbers,
} from '../vectors/index.ts'
import { parseNumber, shown } from './arguments.ts'
import type { Document } from './contract.ts'
import type { Definition } from './definition.ts'
import { findLanguage, type Language } from './languages.ts'
import { beyondLimit, limits, Refused } from './limits.ts'
import { locate, operandAt, propertyAt, textsAt } from './properties.ts'
import { type Field, locationOf } from './schema.ts'

export interface FieldValues {
  readonly field: Field
  readonly isMissing: boolean
  /** The values of a TEXT or TAG field. */
  readonly texts: string[]
  /** The values of a NUMERIC field, or the longitude and latitude of each point. */
  readonly numbers: number[]
  readonly vectors: Vector[]
}

export interface Extract {
  readonly fields: readonly FieldValues[]
  readonly language: Language
  readonly score: number
}

/** A document does not fit its index because of this field. */
export class Misfit extends Refused {
  readonly field: Field

  constructor(field: Field, message: string) {
    super(message)
    this.field = field
  }
}

/** A JSON array up to this size is parsed in one step. */
const parsedBytesMax = 262_144
const pointBytesMax = 128

/** Returns the values of a document, or undefined if the index's FILTER leaves it out. Throws `Refused` if it does not fit. */
export function* extract(definition: Definition, key: string, stored: Document): Steps<Extract | undefined> {
  // All paths share one budget. It ignores the memory of the parts, which can differ between replicas.
  const document: Document =
    stored.type === 'json'
      ? { type: 'json', parts: withBudget({ get: (name) => stored.parts.get(name) }, new Budget()) }
      : stored
  if (!(yield* passesFilter(definition, key, document))) return undefined
  const fields: FieldValues[] = []
  for (const field of definition.fields.values()) {
    const texts = yield* textsAt(document, field)
    const values: FieldValues = { field, isMissing: texts.length === 0, texts: [], numbers: [], vectors: [] }
    if (document.type === 'json') yield* addJsonTexts(values, document, texts)
    else if (texts[0] !== undefined) addHashValue(values, texts[0])
    if (endsStep(fields.push(values), texts[0])) yield
  }
  const { languageField, scoreField } = definition
  const language = languageField && (yield* propertyAt(document, languageField))
  const score = scoreField && parseNumber((yield* propertyAt(document, scoreField)) ?? '')
  return {
    fields,
    language: (language && findLanguage(language)) || definition.language,
    score: score !== undefined && Number.isFinite(Math.fround(score)) ? score : definition.score,
  }
}

function* passesFilter(definition: Definition, key: string, document: Document): Steps<boolean> {
  if (definition.filter === undefined) return true
  const { predicate } = definition.filter
  const values: (Value | undefined)[] = []
  for (const name of predicate.properties) {
    const location = locate(definition, name)
    values.push(name === '__key' ? key : location && (yield* operandAt(document, location)))
  }
  return predicate.holds(values)
}

function addHashValue(values: FieldValues, text: string): void {
  const { field } = values
  if (field.vector !== undefined) {
    const size = blobSizeOf(field.vector)
    if (text.length !== size)
      throw new Misfit(field, `Could not add vector with blob size ${text.length} (expected size ${size})`)
    addVector(values, vectorFromBlob(field.vector, text))
  } else if (field.type === 'NUMERIC') {
    const number = parseNumber(text)
    if (number === undefined) throw new Misfit(field, `Invalid numeric value: '${shown(text)}'`)
    values.numbers.push(number)
  } else addString(values, text)
}

function addString({ field, texts, numbers }: FieldValues, text: string): void {
  if (field.type !== 'GEO') {
    texts.push(text)
    return
  }
  const parts = text.length > pointBytesMax ? [] : text.trim().split(/\s*,\s*|\s+/)
  const [longitude, latitude] = parts.map(parseNumber)
  if (
    parts.length !== 2 ||
    longitude === undefined ||
    latitude === undefined ||
    !isOnMap({ longitude, latitude })
  )
    throw new Misfit(field, `Invalid geo string: '${shown(text)}'`)
  numbers.push(longitude, latitude)
}

function addVector({ field, vectors }: FieldValues, vector: Vector | string): void {
  if (typeof vector === 'string') throw new Misfit(field, `Invalid vector: ${vector}`)
  vectors.push(vector)
}

/** Adds the values at a path. One array stands for its elements, unless it is a vector. */
function* addJsonTexts(values: FieldValues, document: Document, texts: readonly string[]): Steps<void> {
  const { field } = values
  let items = texts
  const [first = 'null'] = texts
  if (texts.length === 1 && kindOf(first) === 'array' && (field.vector === undefined || first[1] === '[')) {
    if (first.length > parsedBytesMax || field.vector !== undefined)
      items = yield* textsAt(document, locationOf(`${field.identifier}[*]`, true))
    else {
      for (const [at, item] of (JSON.parse(first) as unknown[]).entries()) {
        addJsonValue(values, item)
        if (endsStep(at + 1, undefined)) yield
      }
      return
    }
  }
  if (items.length > limits.documentValueCount) throw tooManyValues()
  for (const [at, text] of items.entries()) {
    const kind = kindOf(text)
    if (kind === 'array' && field.vector !== undefined) addVector(values, vectorFromJson(field.vector, text))
    else if (kind === 'array' || kind === 'object') throw wrongType(field, kind)
    else addJsonValue(values, kind === 'string' ? contentsOf(text) : JSON.parse(text))
    if (items.length > 1 && endsStep(at + 1, text)) yield
  }
}

function vectorFromJson(options: VectorOptions, text: string): Vector | string {
  const numberBytesMax = 32
  if (text.length > numberBytesMax * (options.dimensions + 1))
    return `it has more than ${options.dimensions} numbers`
  const items = JSON.parse(text) as unknown[]
  return items.every((item) => typeof item === 'number')
    ? vectorFromNumbers(options, items)
    : 'an element is no number'
}

function addJsonValue(values: FieldValues, value: unknown): void {
  const { field } = values
  if (value === null) return
  if (typeof value === 'number' && field.type === 'NUMERIC') values.numbers.push(value)
  else if (typeof value === 'boolean' && field.type === 'TAG') values.texts.push(`${value}`)
  else if (typeof value === 'string' && field.type !== 'NUMERIC' && field.type !== 'VECTOR')
    addString(values, value)
  else throw wrongType(field, Array.isArray(value) ? 'array' : typeof value)
}

function wrongType(field: Field, kind: string): Misfit {
  return new Misfit(field, `Invalid JSON type: a ${field.type} field cannot index this ${kind}`)
}

export function tooManyValues(): Refused {
  return beyondLimit('A document', limits.documentValueCount, 'words, tags and numbers')
}
