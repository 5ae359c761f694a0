// Reads the parts of a request. Every function throws a `Refusal` that names the mistake.
import { messageOf, utf8Encode } from '../../base/util/index.ts'
import type { SchemaReference, SchemaType } from '../values/index.ts'
import type { ParserRequest, ParserResponse, RegistryRequest, Surroundings } from './contract.ts'
import { errorCodes, Refusal, unsupported } from './refusal.ts'
import type { Store } from './store.ts'

/** What the handler of a route gets. */
export interface Call extends Pick<Surroundings, 'caller' | 'askAll'> {
  ask(key: string, build: () => ParserRequest): ParserResponse
  readonly store: Store
  readonly query: ReadonlyMap<string, string>
  readonly request: RegistryRequest
}

/** The body of a request with a schema. */
export interface GivenSchema {
  readonly type: SchemaType
  readonly text: string
  readonly references: readonly SchemaReference[]
  readonly id: number | undefined
  readonly version: number | undefined
  /** The GUID to keep, which is used only in an import. */
  readonly guid: string | undefined
}

type Fields = Readonly<Record<string, unknown>>

export const schemaTypes: readonly SchemaType[] = ['JSON', 'PROTOBUF', 'AVRO']
/** The version that stands for the latest one. */
export const latest = -1
/** Ids and versions are Java's `int`. */
export const numberMax = 2_147_483_647
const subjectBytesMax = 800
/**
 * The limit for `tokensIn` a body. A real one is a few fields and strings, and JSON.parse would take long for megabytes of
 * tokens.
 */
const tokensMax = 5_000
const shownMax = 100
const unsupportedFields = [
  'metadata',
  'ruleSet',
  'schemaTagsToAdd',
  'schemaTagsToRemove',
  'propagateSchemaTags',
]

/** Caches the parsed bodies, because the rules may run many times for one request. */
const parsed = new WeakMap<RegistryRequest, Fields>()

export function splitPath(path: string): { segments: string[]; query: Map<string, string> } {
  const [, place = '', search = ''] = /^([^?]*)\??(.*)$/s.exec(path) ?? []
  const pairs = search.split('&').map((pair): [string, string] => {
    const [name = '', ...value] = pair.replaceAll('+', ' ').split('=').map(decodePart)
    return [name, value.join('=')]
  })
  return {
    segments: place
      .replace(/^\/+|\/$/g, '')
      .split('/')
      .map(decodePart),
    query: new Map(pairs),
  }
}

function decodePart(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    throw new Refusal(errorCodes.malformed, `${shown(text)} is not percent-encoded UTF-8`)
  }
}

/** Returns a subject or a prefix without the name of the default context. */
export function withoutContext(text: string): string {
  const name = text.replace(/^:[.*]:/, '')
  if (name.startsWith(':.')) throw unsupported(`contexts, as in ${shown(text)}`)
  return name
}

export function readSubject(text: string): string {
  const name = withoutContext(text)
  const isReserved = ['', '__GLOBAL', '__EMPTY'].includes(name)
  if (!isReserved && !/[\p{Cc}\p{Cs}]/u.test(name) && utf8Encode(name).length <= subjectBytesMax) return name
  const rule = `It needs 1 to ${subjectBytesMax} bytes, and no control characters`
  throw new Refusal(errorCodes.invalidSubject, `The subject ${shown(text)} is not valid. ${rule}`)
}

export function readVersion(text: string): number {
  if (/^\s*(?:latest|-1)\s*$/i.test(text)) return latest
  if (/^\s*\d+\s*$/.test(text) && isWhole(Number(text), 1)) return Number(text)
  const rule = `It must be from 1 to ${numberMax}, or "latest"`
  throw new Refusal(errorCodes.invalidVersion, `The version ${shown(text)} is not valid. ${rule}`)
}

export function isSet({ query }: Pick<Call, 'query'>, flag: string): boolean {
  const text = query.get(flag) || 'false'
  if (/^(?:true|false)$/i.test(text)) return text.toLowerCase() === 'true'
  throw new Refusal(errorCodes.malformed, `${flag} must be true or false, not ${shown(text)}`)
}

/** The part of a list that `offset` and `limit` select. */
export function pageOf<Item>(
  { query }: Call,
  items: readonly Item[],
  usualLimit: number = items.length,
): Item[] {
  const [offset = 0, limit = 0] = ['offset', 'limit'].map((name) => {
    const text = query.get(name) || '0'
    if (/^(?:\d+|-1)$/.test(text)) return Math.max(0, Number(text))
    throw new Refusal(errorCodes.malformed, `${name} must be a whole number, not ${shown(text)}`)
  })
  return items.slice(offset, offset + (limit || usualLimit))
}

export function readFields({ request }: Call): Fields {
  const fields = parsed.get(request) ?? parseBody(request.body ?? '')
  parsed.set(request, fields)
  return fields
}

function parseBody(body: string): Fields {
  if (tokensIn(body) > tokensMax)
    throw new Refusal(errorCodes.malformed, 'The body has too many fields. Is the schema in it a string?')
  let fields: unknown
  try {
    fields = JSON.parse(body.replace(/^\uFEFF/, ''))
  } catch (error) {
    throw new Refusal(errorCodes.malformed, `The body is not JSON: ${messageOf(error)}`)
  }
  if (isObject(fields)) return fields
  throw new Refusal(errorCodes.malformed, 'The body must be a JSON object')
}

/** Returns the schema in the request's body. Unknown fields are ignored, so that a reply can be sent back as a request. */
export function readSchema(call: Call): GivenSchema {
  const fields = readFields(call)
  const foreign = unsupportedFields.find((name) => !isEmpty(fields[name]))
  if (foreign !== undefined) throw unsupported(`the field ${foreign} of a schema`)
  const { schema: text, schemaType } = fields
  if (isObject(text)) throw invalidSchema('the field schema must be a string with the JSON text in it')
  if (typeof text !== 'string' || text.trim() === '') throw invalidSchema('the field schema is empty')
  if (/\p{Cs}/u.test(text)) throw invalidSchema('the text has an unpaired surrogate')
  const typeName = schemaType || 'AVRO'
  const type = schemaTypes.find((known) => typeof typeName === 'string' && known === typeName.toUpperCase())
  if (type === undefined)
    throw invalidSchema(`the type ${shown(schemaType)} is none of ${schemaTypes.join(', ')}`)
  const references = fields.references ?? []
  if (!Array.isArray(references)) throw invalidSchema('the field references must be a list')
  const [id, version] = [optionalNumber(fields, 'id', 0), optionalNumber(fields, 'version', 1)]
  return { type, text, references: references.map(readReference), id, version, guid: readGuid(fields.guid) }
}

/** Returns a GUID in lower case, or undefined if the value is no GUID. */
export function readGuid(given: unknown): string | undefined {
  const isGuid = typeof given === 'string' && /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(given)
  return isGuid ? given.toLowerCase() : undefined
}

/** Reads an optional number. Clients write "none" as a number below `least`, which gives undefined too. */
function optionalNumber(fields: Fields, name: string, least: number): number | undefined {
  const value = numberOf(fields[name] ?? -1)
  if (isWhole(value, -1)) return value < least ? undefined : value
  throw invalidSchema(`the ${name} must be a whole number from ${least} to ${numberMax}`)
}

function readReference(given: unknown): SchemaReference {
  const { name, subject, version: givenVersion } = isObject(given) ? given : ({} as Fields)
  const version = numberOf(givenVersion)
  if (typeof name === 'string' && typeof subject === 'string' && isWhole(version, latest))
    return { name, subject: readSubject(subject), version }
  throw invalidSchema(`a reference needs a name, a subject and a version, unlike ${shown(given)}`)
}

export function invalidSchema(cause: string): Refusal {
  return new Refusal(errorCodes.invalidSchema, `Invalid schema: ${cause}`)
}

/** Whether a value says nothing. Clients send null, false or empty collections for the features that they do not use. */
export function isEmpty(value: unknown): boolean {
  const values = [value]
  for (const each of values) {
    if (typeof each === 'object') values.push(...Object.values(each ?? {}))
    else if (each) return false
  }
  return true
}

/** Returns a client's value as a short text for an error message. */
export function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing'
  return text.length > shownMax ? `${text.slice(0, shownMax)}...` : text
}

function numberOf(value: unknown): unknown {
  return typeof value === 'string' && /^-?\d+$/.test(value) ? Number(value) : value
}

function isWhole(value: unknown, least: number): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= least && value <= numberMax
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Counts the commas and opening brackets outside of strings. Each bracket counts ten times, which limits the depth. */
function tokensIn(json: string): number {
  let count = 0
  let isInString = false
  for (let i = 0; i < json.length && count <= tokensMax; i++) {
    const letter = json[i]
    if (letter === '"') isInString = !isInString
    else if (isInString) i += Number(letter === '\\')
    else if (letter === ',') count++
    else if (letter === '[' || letter === '{') count += 10
  }
  return count
}
