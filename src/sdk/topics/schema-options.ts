import type { CodecSettings, SchemaReference } from '../../schemas/client/index.ts'
import { isPlainObject, printJson, Walk } from '../../schemas/values/index.ts'
import { describe, invalid, optional, readFields } from '../arguments/index.ts'
import { positive } from './consume-options.ts'
import { wellFormed } from './new-records.ts'

const types = { avro: 'AVRO', protobuf: 'PROTOBUF', json: 'JSON' } as const

/** Reads the option `schema`, which takes the place of `format`. Returns undefined without a schema. */
export function readSchema(what: string, topic: string, options: unknown): CodecSettings | undefined {
  const { schema: given, format } = (options ?? {}) as { schema?: unknown; format?: unknown }
  if (given === undefined || given === false) return undefined
  if (format !== undefined) throw invalid(`${what}: format and schema exclude each other`)
  return readSettings(`${what}: schema`, `${topic}-value`, given)
}

/** Reads the option `keySchema` of a topic. Returns undefined without a schema. */
export function readKeySchema(topic: string, options: unknown): CodecSettings | undefined {
  const { keySchema = false } = (options ?? {}) as { keySchema?: unknown }
  return keySchema === false ? undefined : readSettings('topic: keySchema', `${topic}-key`, keySchema)
}

function readSettings(name: string, usualSubject: string, given: unknown): CodecSettings {
  const fields = readFields(name, given === true ? {} : given, {
    avro: optional(definitionText),
    protobuf: optional(text),
    json: optional(definitionText),
    references: optional(readReferences),
    register: optional(flag),
    subject: optional(text),
    version: optional(positive),
    message: optional(text),
    bigint: optional(flag),
  })
  const { subject = usualSubject, references = [], register, version, message, bigint } = fields
  const [definition, second] = (['avro', 'protobuf', 'json'] as const).flatMap((language) => {
    const source = fields[language]
    return source === undefined ? [] : { type: types[language], text: source, references }
  })
  if (second !== undefined || (definition !== undefined && version !== undefined))
    throw invalid(`${name} takes only one of avro, protobuf, json and version`)
  if (definition === undefined && (fields.references ?? register) !== undefined)
    throw invalid(`${name}: references and register need one of avro, protobuf and json`)
  return { subject, definition, version, message, isRegistering: register, isBigint: bigint }
}

/** Returns a deep copy of a value that has to wait for its schema, because the caller may change it meanwhile. */
export function snapshot(value: unknown, walk: Walk = new Walk()): unknown {
  const inner = (key: string | number, part: unknown): unknown => {
    walk.enter(key)
    const copy = snapshot(part, walk)
    walk.leave()
    return copy
  }
  if (Array.isArray(value)) return Array.from(value, (item, i) => inner(i, item))
  if (ArrayBuffer.isView(value) || value instanceof Date) return structuredClone(value)
  if (!isPlainObject(value) || typeof value.toJSON === 'function') return value
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, inner(key, part)]))
}

function definitionText(given: unknown, name: string): string {
  if (typeof given !== 'object' || given === null) return text(given, name)
  // The type objects of the library avsc have a `toJSON`.
  return printJson(snapshot('toJSON' in given && typeof given.toJSON === 'function' ? given.toJSON() : given))
}

function readReferences(given: unknown, name: string): SchemaReference[] {
  if (!Array.isArray(given)) throw invalid(`${name} must be an array, not ${describe(given)}`)
  return given.map((one) => readFields(name, one, { name: text, subject: text, version: positive }))
}

function text(given: unknown, name: string): string {
  if (typeof given === 'string' && given !== '') return wellFormed(given, name)
  throw invalid(`${name} must be a string that is not empty, not ${describe(given)}`)
}

function flag(given: unknown, name: string): boolean {
  if (typeof given === 'boolean') return given
  throw invalid(`${name} must be true or false, not ${describe(given)}`)
}
