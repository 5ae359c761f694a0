// Writes and reads every message in every version with random values; SEED=n repeats a run. The table of messages.txt says which
// fields a version has, so the tests need no list of their own.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import * as fc from 'fast-check'
import { isLeftOut } from '../../../test/support/slow.ts'
import { generate } from '../../../tools/generate-kafka-codec.ts'
import {
  codecDirectory,
  type Field,
  includes,
  readTable,
  type Struct,
} from '../../../tools/kafka-codec/table.ts'
import { concatBytes, emptyBytes, isQuorateError } from '../../base/util/index.ts'
import * as codec from './index.ts'
import { KafkaReader, KafkaWriter, zeroUuid } from './index.ts'

type Read = (reader: KafkaReader, version: number) => unknown
type Write = (writer: KafkaWriter, message: unknown, version: number) => void
const functions = codec as unknown as Record<string, unknown>

const table = readTable()
const messages = table.apis.flatMap((api) =>
  ['Request', 'Response'].map((kind) => table.structs.get(`${api.name}${kind}`) as Struct),
)
const seed = Number(process.env.SEED ?? Date.now() % 1_000_000)
console.log(`seed ${seed}`)

const integer = (bits: number): fc.Arbitrary<number> =>
  fc.oneof(fc.constant(0), fc.integer({ min: -(2 ** (bits - 1)), max: 2 ** (bits - 1) - 1 }))
const scalars: Record<string, { initial: unknown; arbitrary: fc.Arbitrary<unknown> }> = {
  bool: { initial: false, arbitrary: fc.boolean() },
  int8: { initial: 0, arbitrary: integer(8) },
  int16: { initial: 0, arbitrary: integer(16) },
  int32: { initial: 0, arbitrary: integer(32) },
  int64: { initial: 0, arbitrary: fc.oneof(fc.maxSafeInteger(), integer(8)) },
  float64: { initial: 0, arbitrary: fc.double({ noNaN: true }) },
  uuid: {
    initial: zeroUuid,
    arbitrary: fc
      .uint8Array({ minLength: 16, maxLength: 16 })
      .map((bytes) => Buffer.from(bytes).toString('hex')),
  },
  string: {
    initial: '',
    arbitrary: fc.oneof(fc.string({ maxLength: 30 }), fc.string({ unit: 'grapheme', maxLength: 200 })),
  },
  bytes: { initial: emptyBytes, arbitrary: fc.uint8Array({ maxLength: 300 }) },
  records: {
    initial: [],
    arbitrary: fc.uint8Array({ maxLength: 3000 }).map((bytes) => (bytes.length === 0 ? [] : [bytes])),
  },
}

function arbitraryOf(struct: Struct, version: number): fc.Arbitrary<unknown> {
  const fields = struct.fields.map((field) => [field.name, fieldArbitrary(field, version)])
  return fc.record(Object.fromEntries(fields), { noNullPrototype: true })
}

function fieldArbitrary(field: Field, version: number): fc.Arbitrary<unknown> {
  const scalar = scalars[field.type]
  const isOptional = field.nullable !== undefined || (field.tag !== undefined && !scalar && !field.isArray)
  if (!includes(field.versions, version)) {
    if (isOptional) return fc.constant(undefined)
    if (field.isArray) return fc.constant([])
    return fc.constant(field.initial === undefined ? scalar?.initial : JSON.parse(field.initial))
  }
  const element = scalar?.arbitrary ?? arbitraryOf(table.structs.get(field.type) as Struct, version)
  const value = field.isArray ? fc.array(element, { maxLength: 3 }) : element
  const mayBeAbsent = isOptional && (field.nullable === undefined || includes(field.nullable, version))
  return mayBeAbsent ? fc.option(value, { nil: undefined }) : value
}

function written(name: string, message: unknown, version: number): Uint8Array {
  const writer = new KafkaWriter()
  writer.begin()
  ;(functions[`write${name}`] as Write)(writer, message, version)
  const { parts, size } = writer.finish()
  const frame = concatBytes(parts)
  assert.equal(frame.length, size)
  assert.equal(Buffer.from(frame).readInt32BE(), size - 4)
  return frame.subarray(4)
}

test('the generated files are up to date', (t) => {
  if (isLeftOut(t)) return
  for (const [name, text] of generate()) {
    const committed = readFileSync(join(codecDirectory, name), 'utf8')
    assert.equal(unformatted(committed), unformatted(text), `${name}: run node tools/generate-kafka-codec.ts`)
  }
})

/** The code without what a formatter may change: space, commas, brackets, and the order of imports. */
function unformatted(text: string): string {
  const words: string[] = []
  const code = text.replace(/^(?:import|export) (?:type )?\{[^}]*\} from '.*'$/gm, (statement) => {
    words.push(...statement.split(/\W+/).filter((word) => word !== 'type'))
    return ''
  })
  return `${words.sort().join(' ')}\n${code.replace(/[\s,()]+/g, ' ')}`
}

test('every message in every version is read as it was written', async () => {
  let versions = 0
  for (const struct of messages) {
    const read = functions[`read${struct.name}`] as Read
    for (let version = struct.versions.first; version <= struct.versions.last; version++) {
      versions++
      const property = fc.property(arbitraryOf(struct, version), (message) => {
        const bytes = written(struct.name, message, version)
        const reader = new KafkaReader(bytes)
        assert.deepEqual(read(reader, version), message)
        assert.equal(reader.remaining, 0)
      })
      await fc.assert(property, { seed, numRuns: 5 })
    }
  }
  assert.ok(versions > 300)
})

test('truncated, changed and random bytes are read or refused with frame-malformed', async () => {
  for (const struct of messages) {
    const read = functions[`read${struct.name}`] as Read
    const version = struct.versions.last
    const property = fc.property(
      arbitraryOf(struct, version),
      fc.nat(),
      fc.nat(255),
      fc.uint8Array({ maxLength: 40 }),
      (message, at, byte, noise) => {
        const bytes = written(struct.name, message, version)
        for (let size = 0; size < Math.min(bytes.length, 100); size++)
          readOrRefuse(read, bytes.subarray(0, size), version)
        const changed = bytes.slice()
        changed[at % changed.length] = byte
        readOrRefuse(read, changed, version)
        readOrRefuse(read, noise, version)
      },
    )
    await fc.assert(property, { seed, numRuns: 5 })
  }
})

function readOrRefuse(read: Read, bytes: Uint8Array, version: number): void {
  try {
    read(new KafkaReader(bytes), version)
  } catch (error) {
    assert.ok(isQuorateError(error, 'frame-malformed'), String(error))
  }
}
