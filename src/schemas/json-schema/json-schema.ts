import { utf8Encode } from '../../base/util/index.ts'
import type { DecodeOptions, Schema, SchemaSource } from '../values/index.ts'
import {
  compactJson,
  decodeJson,
  invalid,
  isPlainObject,
  otherType,
  own,
  parseJson,
  printJson,
  setOwn,
  tagOf,
  Walk,
} from '../values/index.ts'
import { whyJsonCannotRead } from './compare.ts'
import { link } from './link.ts'
import { timedMatching } from './patterns.ts'
import type { Rule } from './rules.ts'
import { Validator } from './validator.ts'

export class JsonSchema implements Schema {
  readonly type = 'JSON'
  readonly canonical: string
  readonly #root: Rule

  constructor({ text, imports = [] }: SchemaSource) {
    this.#root = link(parseJson(text), imports)
    this.canonical = compactJson(text)
  }

  normalized(): string {
    return printJson(parseJson(this.canonical), { isSorted: true })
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

  /** As with Confluent, a value is validated only when it is written. */
  decoder({ reader, valuesMax }: DecodeOptions): (bytes: Uint8Array) => unknown {
    if (reader !== undefined && !(#root in reader)) throw invalid(otherType(reader, this))
    return (bytes) => {
      const value = decodeJson(bytes)
      if (reader !== undefined) fillDefaults(new Walk(valuesMax), reader.#root, value)
      return value
    }
  }
}

/** A copy in which a Date is a string. Refuses what JSON.stringify would turn into null or an empty object. */
function jsonOf(walk: Walk, value: unknown): unknown {
  const inner = (key: string | number, part: unknown): unknown => {
    walk.enter(key)
    const json = jsonOf(walk, part)
    walk.leave()
    return json
  }
  if (value === null || Number.isFinite(value) || ['string', 'boolean', 'bigint'].includes(typeof value))
    return value
  if (Array.isArray(value)) return Array.from(value, (item, i) => inner(i, item))
  const isDate = tagOf(value) === 'Date' && !Number.isNaN(Number(value))
  if (!isDate && !isPlainObject(value)) return walk.expected('a value that JSON can hold', value)
  const { toJSON } = value as { toJSON?: unknown }
  if (typeof toJSON === 'function') return inner('toJSON', toJSON.call(value))
  const entries = Object.entries(value as object).filter(([, part]) => part !== undefined)
  return Object.fromEntries(entries.map(([key, part]) => [key, inner(key, part)]))
}

/** Only those of required properties, which an older writer may lack. */
function fillDefaults(walk: Walk, rule: Rule, value: unknown): void {
  if (typeof value !== 'object' || value === null) return
  walk.descend()
  for (const part of rule.all) fillDefaults(walk, part, value)
  const isList = Array.isArray(value)
  for (const [key, part] of Object.entries(value)) {
    const inner = isList ? (rule.firstItems[Number(key)] ?? rule.otherItems) : rule.properties.get(key)
    if (inner !== undefined) fillDefaults(walk, inner, part)
  }
  for (const name of rule.required) {
    const fallback = rule.properties.get(name)?.default
    if (fallback !== undefined && isPlainObject(value) && own(value, name) === undefined)
      setOwn(value, name, jsonOf(walk, fallback))
  }
  walk.ascend()
}
