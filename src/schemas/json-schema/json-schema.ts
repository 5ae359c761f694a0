import { utf8Encode } from '../../base/util/index.ts'
import type { DecodeOptions, Schema, SchemaSource } from '../values/index.ts'
import {
  compactJson,
  decodeJson,
  invalid,
  isPlainObject,
  otherType,
  parseJson,
  parseJsonAsWritten,
  printJson,
  tagOf,
  Walk,
  WrittenNumber,
} from '../values/index.ts'
import { whyJsonCannotRead } from './compare.ts'
import { Defaults } from './defaults.ts'
import { link } from './link.ts'
import { timedMatching } from './patterns.ts'
import type { Rule } from './rules.ts'
import { Validator } from './validator.ts'

export class JsonSchema implements Schema {
  readonly type = 'JSON'
  readonly canonical: string
  readonly #root: Rule
  readonly #mayHaveDefaults: boolean

  constructor({ text, imports = [] }: SchemaSource) {
    this.#root = link(parseJson(text), imports)
    this.canonical = compactJson(text)
    this.#mayHaveDefaults = [this.canonical, ...imports.map((one) => compactJson(one.text))].some((one) =>
      one.includes('"default":'),
    )
  }

  normalized(): string {
    return printJson(parseJsonAsWritten(this.canonical), { isSorted: true })
  }

  identity(): string {
    return this.canonical
  }

  whyNotAsNew(): undefined {
    return undefined
  }

  formatted(): string {
    return this.canonical
  }

  whyCannotRead(writer: Schema): string[] {
    return #root in writer ? whyJsonCannotRead(this.#root, writer.#root) : [otherType(this, writer)]
  }

  encoder(): (value: unknown) => Uint8Array {
    const timed = timedMatching()
    return (value) => {
      const json = jsonOf(new Walk(), value)
      const problem = timed((matches) => new Validator(new Walk(), matches).problemOf(this.#root, json))
      if (problem !== undefined) throw invalid(problem)
      return utf8Encode(printJson(json))
    }
  }

  /** The decoder does not validate: as with Confluent, a value is validated only when it is written. */
  decoder({ reader, valuesMax }: DecodeOptions): (bytes: Uint8Array) => unknown {
    if (reader !== undefined && !(#root in reader)) throw invalid(otherType(reader, this))
    if (reader === undefined || !reader.#mayHaveDefaults) return decodeJson
    const timed = timedMatching()
    return (bytes) => {
      const value = decodeJson(bytes)
      timed((matches) => new Defaults(new Walk(valuesMax), matches).fill(reader.#root, value))
      return value
    }
  }
}

/** Returns a copy in which each Date is a string. Refuses what JSON.stringify would turn into null or an empty object. */
function jsonOf(walk: Walk, value: unknown): unknown {
  const inner = (key: string | number, part: unknown): unknown => {
    walk.enter(key)
    const json = jsonOf(walk, part)
    walk.leave()
    return json
  }
  if (value === null || Number.isFinite(value) || ['string', 'boolean', 'bigint'].includes(typeof value))
    return value
  if (value instanceof WrittenNumber) return value
  if (Array.isArray(value)) return Array.from(value, (item, i) => inner(i, item))
  const isDate = tagOf(value) === 'Date' && !Number.isNaN(Number(value))
  if (!isDate && !isPlainObject(value)) return walk.expected('a value that JSON can hold', value)
  const { toJSON } = value as { toJSON?: unknown }
  if (typeof toJSON === 'function') return inner('toJSON', toJSON.call(value))
  const entries = Object.entries(value as object).filter(([, part]) => part !== undefined)
  return Object.fromEntries(entries.map(([key, part]) => [key, inner(key, part)]))
}
