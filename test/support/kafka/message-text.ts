// Kafka messages as text: {topics: [{name: orders, partitions: [{index: 0}]}]}. Fields with their default value are left out,
// and in requests also those of `clientDefaults`.
import assert from 'node:assert/strict'
import { latin1FromBytes, utf8Decode, utf8Encode } from '../../../src/base/util/index.ts'
import {
  errorCodes,
  type NewRecord,
  readBatchHeader,
  readMarker,
  readRecords,
  splitBatches,
  writeBatch,
  zeroUuid,
} from '../../../src/kafka/codec/index.ts'
import { type Field, includes, readTable } from '../../../tools/kafka-codec/table.ts'

type Value = string | number | boolean | undefined | Value[] | { [name: string]: Value }

/** What most clients send, so that a case only shows what matters for it. */
const clientDefaults: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['acks', -1],
  ['timeoutMs', 1000],
  ['maxWaitMs', 500],
  ['minBytes', 1],
  ['maxBytes', 1_000_000],
  ['maxRecords', 500],
  ['partitionMaxBytes', 1_000_000],
  ['replicationFactor', -1],
  ['sessionTimeoutMs', 10_000],
  ['rebalanceTimeoutMs', 10_000],
  ['protocolType', 'consumer'],
])

const { structs } = readTable()
const errorNames = new Map<number, string>(Object.entries(errorCodes).map(([name, code]) => [code, name]))

// ---- reading ------------------------------------------------------------------------------------------------

/** A message with all its fields, as the codec writes it. */
export function messageFromText(struct: string, text: string, timestamp: number): unknown {
  return complete(struct, text === '' ? {} : new TextReader(text).read(), timestamp)
}

function complete(struct: string, given: Value, timestamp: number): unknown {
  assert.ok(typeof given === 'object' && !Array.isArray(given), `${struct} is written {name: value}`)
  const { fields } = structs.get(struct) ?? assert.fail(`there is no struct ${struct}`)
  const unknown = Object.keys(given).filter((name) => !fields.some((field) => field.name === name))
  assert.deepEqual(unknown, [], `fields that ${struct} does not have`)
  const message: Record<string, unknown> = {}
  for (const field of fields) {
    const value = given[field.name]
    message[field.name] =
      value === undefined
        ? (clientDefaults.get(field.name) ?? defaultOf(field))
        : fieldFrom(field, value, timestamp)
  }
  return message
}

function fieldFrom(field: Field, value: Value, timestamp: number): unknown {
  if (value === 'null') return undefined
  if (field.isArray) {
    assert.ok(Array.isArray(value), `${field.name} is written [value, value]`)
    return value.map((element) => fieldFrom({ ...field, isArray: false }, element, timestamp))
  }
  if (field.type === 'records') return [recordsFrom(value, timestamp)]
  if (field.type === 'bytes') return utf8Encode(String(value))
  if (field.type === 'string' || field.type === 'uuid') return String(value)
  return structs.has(field.type) ? complete(field.type, value, timestamp) : value
}

/**
 * A batch: `[a=1, b=2]`, or `{records: [a=1], producerId: 5, baseSequence: 0}`. `{broken: true}` gives it a wrong checksum.
 */
function recordsFrom(value: Value, timestamp: number): Uint8Array {
  const given = Array.isArray(value) ? { records: value } : value
  assert.ok(typeof given === 'object', 'a batch is written [key=value]')
  const { records = [], broken, ...options } = given as { records?: Value[]; broken?: boolean }
  const list = records.map((text): NewRecord => {
    const [key, content] = String(text).split('=')
    return { key: key === 'null' ? undefined : utf8Encode(key ?? ''), value: utf8Encode(content ?? '') }
  })
  const batch = writeBatch(list, { timestamp, producerEpoch: 'producerId' in options ? 0 : -1, ...options })
  if (broken === true) batch[batch.length - 1] = 255
  return batch
}

function defaultOf({ type, isArray, nullable, initial }: Field): unknown {
  if (isArray) return nullable === undefined || includes(nullable, 0) === false ? [] : undefined
  if (type === 'bool') return initial === 'true'
  if (type === 'uuid') return zeroUuid
  if (type === 'string') return nullable === undefined ? '' : undefined
  if (type === 'bytes') return new Uint8Array(0)
  if (type === 'records' || structs.has(type)) return undefined
  return Number(initial ?? 0)
}

class TextReader {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  read(): Value {
    const value = this.#value()
    assert.equal(this.#at, this.#text.length, `unexpected "${this.#text.slice(this.#at)}"`)
    return value
  }

  #value(): Value {
    if (this.#take('{')) {
      const fields: { [name: string]: Value } = {}
      while (!this.#take('}')) {
        const name = this.#word()
        assert.ok(this.#take(':'), `expected ":" after ${name}`)
        fields[name] = this.#value()
        this.#take(',')
      }
      return fields
    }
    if (this.#take('[')) {
      const elements: Value[] = []
      while (!this.#take(']')) {
        elements.push(this.#value())
        this.#take(',')
      }
      return elements
    }
    const word = this.#word()
    if (word === 'true' || word === 'false') return word === 'true'
    return /^-?\d{1,15}$/.test(word) ? Number(word) : word
  }

  #word(): string {
    const word = /^(?:"[^"]*"|[^\s,:[\]{}]+)/.exec(this.#text.slice(this.#at))?.[0]
    assert.ok(word !== undefined, `expected a value before "${this.#text.slice(this.#at)}"`)
    this.#at += word.length
    this.#skipSpace()
    return word.replaceAll('"', '')
  }

  #take(sign: string): boolean {
    if (this.#text[this.#at] !== sign) return false
    this.#at++
    this.#skipSpace()
    return true
  }

  #skipSpace(): void {
    while (this.#text[this.#at] === ' ') this.#at++
  }
}

// ---- writing ------------------------------------------------------------------------------------------------

const lineLengthMax = 120

/** A value as text, or a list of such values between brackets. */
type Text = string | { readonly before: string; readonly parts: readonly Text[]; readonly after: string }

/** The message in one line if it is short, else with one field or element in each line. */
export function textFromMessage(struct: string, message: object): string {
  return lay(textOfStruct(struct, message), '')
}

function lay(text: Text, indent: string): string {
  if (typeof text === 'string') return text
  const line = flat(text)
  if (indent.length + line.length <= lineLengthMax) return line
  const [first, ...others] = text.parts
  if (first !== undefined && others.length === 0) return `${text.before}${lay(first, indent)}${text.after}`
  const inner = `${indent}  `
  const parts = text.parts.map((part) => `${inner}${lay(part, inner)}`)
  return [text.before, ...parts, `${indent}${text.after}`].join('\n')
}

function flat(text: Text): string {
  if (typeof text === 'string') return text
  return `${text.before}${text.parts.map(flat).join(', ')}${text.after}`
}

function textOfStruct(struct: string, message: object): Text {
  const { fields } = structs.get(struct) ?? assert.fail(`there is no struct ${struct}`)
  const values = message as Record<string, unknown>
  const parts: Text[] = []
  for (const field of fields) {
    const text = textOf(field, values[field.name])
    const ordinary = textOf(field, defaultOf(field))
    if (text === undefined || (ordinary !== undefined && flat(text) === flat(ordinary))) continue
    if (typeof text === 'string') parts.push(`${field.name}: ${text}`)
    else parts.push({ ...text, before: `${field.name}: ${text.before}` })
  }
  return { before: '{', parts, after: '}' }
}

/** Undefined: null. */
function textOf(field: Field, value: unknown): Text | undefined {
  if (value === undefined) return undefined
  if (field.name === 'errorCode') return errorNames.get(Number(value))
  if (field.type === 'records') return textOfRecords(value as readonly Uint8Array[])
  if (Array.isArray(value)) {
    const parts = value.map((element) => textOf({ ...field, isArray: false }, element) ?? 'null')
    return { before: '[', parts, after: ']' }
  }
  if (value instanceof Uint8Array) return utf8Decode(value) ?? latin1FromBytes(value)
  if (typeof value === 'object' && value !== null) return textOfStruct(field.type, value)
  const text = String(value)
  return /^[\w.-]+$/.test(text) ? text : `"${text}"`
}

/** `[0 a=1, 1 b=2, 2 committed]`: each record or marker with its offset. */
function textOfRecords(parts: readonly Uint8Array[]): Text {
  const texts = parts.flatMap(splitBatches).flatMap((batch) => {
    const { isLogAppendTime, isControl, baseOffset } = readBatchHeader(batch)
    if (isControl)
      return [`${baseOffset} ${readMarker(batch)?.isCommitted === true ? 'committed' : 'aborted'}`]
    const time = isLogAppendTime ? ' at append time' : ''
    return readRecords(batch).map(({ offset, key = empty, value = empty }) => {
      return `${offset} ${utf8Decode(key)}=${utf8Decode(value)}${time}`
    })
  })
  return { before: '[', parts: texts, after: ']' }
}

const empty = new Uint8Array(0)
