// Random schemas and values, compared with the libraries that Confluent's serializers for Node use or resemble.
import assert from 'node:assert/strict'
import test from 'node:test'
import { Ajv2020 } from 'ajv/dist/2020.js'
import avsc from 'avsc'
import protobuf from 'protobufjs'
import { isLeftOut } from '../../../test/support/slow.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { parseSchema } from './index.ts'

const rounds = 300
const seed = Number(process.env.TEST_SEED ?? 1)
const random = new SeededRandom(seed)

const below = (end: number): number => random.between(0, end)
const pick = <Item>(...items: readonly Item[]): Item => random.pick(items)
const some = <Item>(most: number, make: (i: number) => Item): Item[] =>
  Array.from({ length: below(most + 1) }, (_, i) => make(i))
const lazily = <Item>(...makers: (() => Item)[]): Item => pick(...makers)()

function succeeds(work: () => unknown): boolean {
  try {
    work()
    return true
  } catch {
    return false
  }
}

/** Names depend on the place, so that two schemas often match. */
function avroSchema(name: string, depth: number): unknown {
  const plain = (): string => pick('null', 'boolean', 'int', 'long', 'double', 'string', 'bytes')
  if (depth === 0) return plain()
  const field = (i: number): object =>
    below(3) === 0
      ? { name: `f${i}`, type: 'int', default: 3 }
      : { name: `f${i}`, type: avroSchema(name + i, depth - 1) }
  return lazily<unknown>(
    plain,
    () => ({ type: 'record', name, fields: some(3, field) }),
    () => ({ type: 'record', name, fields: some(3, field) }),
    () => ({ type: 'enum', name, symbols: ['A', ...some(2, (i) => `S${i}`)] }),
    () => ({ type: 'array', items: avroSchema(name, depth - 1) }),
    () => ({ type: 'map', values: avroSchema(name, depth - 1) }),
    () => ['null', pick('int', 'long'), 'string'].slice(below(3)),
  )
}

test('Avro: avsc has the same bytes, and a compatible reader reads what it wrote', (t) => {
  if (isLeftOut(t)) return
  t.diagnostic(`TEST_SEED=${seed}`)
  let compatible = 0
  for (let round = 0; round < 5 * rounds; round++) {
    const texts = [0, 1].map(() => JSON.stringify(avroSchema('N', 2)))
    const [writer, reader] = texts.map((text) => parseSchema({ type: 'AVRO', text }))
    const [theirs, theirReader] = texts.map((text) => avsc.Type.forSchema(JSON.parse(text)))
    assert.ok(writer && reader && theirs && theirReader)
    // Its random maps may have a key twice.
    const bytes = theirs.toBuffer(theirs.fromBuffer(theirs.toBuffer(theirs.random())))
    assert.deepEqual(Buffer.from(writer.encoder({})(writer.decoder({})(bytes))), bytes, texts[0])
    const isCompatible = reader.whyCannotRead(writer).length === 0
    assert.equal(
      isCompatible,
      succeeds(() => theirReader.createResolver(theirs)),
      texts.join(' to '),
    )
    if (!isCompatible || texts.some((text) => text.includes('"bytes"'))) continue
    compatible++
    const expected = theirReader.fromBuffer(bytes, theirReader.createResolver(theirs))
    assert.deepEqual(
      writer.decoder({ reader })(bytes),
      JSON.parse(JSON.stringify(expected)),
      texts.join(' to '),
    )
  }
  assert.ok(compatible > rounds / 10, `only ${compatible} compatible pairs`)
})

test('Protobuf: protobufjs reads and writes the same messages', (t) => {
  if (isLeftOut(t)) return
  t.diagnostic(`TEST_SEED=${seed}`)
  const edges = (bits: bigint, isSigned: boolean) => (): bigint =>
    isSigned ? pick(0n, -1n, 2n ** (bits - 1n) - 1n, -(2n ** (bits - 1n))) : pick(0n, 300n, 2n ** bits - 1n)
  const makers: Record<string, () => unknown> = {
    string: () => pick('', 'é😀'),
    bool: () => pick(true, false),
    double: () => pick(0, 0.1, Infinity),
    float: () => pick(0, 0.5),
    Kind: () => pick('A', 'B'),
    Inner: () => ({ n: below(3) }),
  }
  for (const kind of ['int', 'uint', 'sint', 'fixed', 'sfixed']) {
    const isSigned = !/^[uf]/.test(kind)
    makers[`${kind}64`] = edges(64n, isSigned)
    makers[`${kind}32`] = () => Number(edges(32n, isSigned)())
  }
  for (let round = 0; round < rounds; round++) {
    const value: Record<string, unknown> = {}
    const fields = some(6, (i) => {
      const [type, make] = pick(...Object.entries(makers))
      const label = pick('optional', 'repeated', 'map', '')
      value[`f${i}`] = label === 'repeated' ? some(3, make) : label === 'map' ? { 7: make() } : make()
      return `${label === 'map' ? `map<sint32, ${type}>` : `${label} ${type}`} f${i} = ${1 + i * 1000};`
    })
    const text = `syntax = "proto3"; message M { ${fields.join(' ')} }
      message Inner { int32 n = 1; } enum Kind { A = 0; B = -1; }`
    const schema = parseSchema({ type: 'PROTOBUF', text })
    const theirs = protobuf.parse(text).root.lookupType('M')
    const plain = JSON.parse(
      JSON.stringify(value, (_, part) =>
        typeof part === 'bigint' || part === Infinity ? String(part) : part,
      ),
    )
    const decode = schema.decoder({ isBigint: true })
    const written = theirs.encode(theirs.fromObject(plain)).finish()
    const rewritten = theirs.encode(theirs.decode(schema.encoder({})(value).subarray(1))).finish()
    for (const bytes of [written, rewritten])
      assert.deepEqual(decode(Buffer.concat([Buffer.of(0), bytes])), value, text)
  }
})

function jsonSchema(depth: number): unknown {
  if (depth === 0)
    return pick<unknown>(true, false, { type: 'string' }, { type: 'integer' }, { const: 1 }, { minimum: 1 })
  const inner = (): unknown => jsonSchema(depth - 1)
  const part = (): unknown => (below(8) === 0 ? { $ref: '#' } : inner())
  const keyword = (): [string, unknown][] =>
    lazily<[string, unknown][]>(
      () => [['type', pick<unknown>('object', 'array', 'string', 'number', 'integer', ['string', 'null'])]],
      () => [['enum', [jsonValue(1), 'other']]],
      () => [
        [pick('minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum', 'multipleOf'), pick(0.5, 1, 2)],
      ],
      () => [[pick('min', 'max') + pick('Length', 'Items', 'Properties'), below(3)]],
      () => [
        pick<[string, unknown]>(['pattern', '^a'], ['uniqueItems', true], ['required', [pick('a', 'b')]]),
      ],
      () => [['properties', { [pick('a', 'b')]: part() }]],
      () => [['patternProperties', { [pick('^a', 'b')]: part() }]],
      () => [[pick('additionalProperties', 'items', 'propertyNames', 'unevaluatedProperties'), part()]],
      () => [['prefixItems', [part()]]],
      () => [[pick('allOf', 'anyOf', 'oneOf'), [inner(), ...some(2, inner)]]],
      () => [['not', inner()]],
      () => [
        ['if', inner()],
        [pick('then', 'else'), inner()],
      ],
      () => [
        pick<[string, unknown]>(['dependentRequired', { a: ['b'] }], ['dependentSchemas', { a: inner() }]),
      ],
    )
  return Object.fromEntries([keyword(), ...some(3, keyword)].flat())
}

function jsonValue(depth: number): unknown {
  const plain = (): unknown => pick<unknown>(null, true, 0, 0.5, 1, 1.5, 2, 3, '', 'a', 'b', 'abc')
  if (depth === 0) return plain()
  const inner = (): unknown => jsonValue(depth - 1)
  return lazily(
    plain,
    () => some(3, inner),
    () => Object.fromEntries(some(3, () => [pick('a', 'b', 'ab', 'c'), inner()])),
  )
}

test('JSON Schema: ajv allows the same values, and no value of a writer fails with a compatible reader', (t) => {
  if (isLeftOut(t)) return
  t.diagnostic(`TEST_SEED=${seed}`)
  const values = Array.from({ length: 200 }, () => jsonValue(2))
  const schemas = Array.from({ length: rounds / 2 }, () => {
    const body = jsonSchema(2) as object
    const text = JSON.stringify({ $schema: 'https://json-schema.org/draft/2020-12/schema', ...body })
    const schema = parseSchema({ type: 'JSON', text })
    const encode = schema.encoder({})
    const allowed = values.map((value) => succeeds(() => encode(value)))
    // ajv differs in what counts as evaluated, and its code for that throws for some schemas.
    if (!text.includes('unevaluated')) {
      const theirs = new Ajv2020({ strict: false, validateSchema: false, meta: false }).compile(body)
      assert.equal(
        values.find((value, i) => succeeds(() => theirs(value)) && theirs(value) !== allowed[i]),
        undefined,
        text,
      )
    }
    return { text, schema, allowed }
  })
  let compatible = 0
  for (const writer of schemas) {
    assert.deepEqual(
      parseSchema({ type: 'JSON', text: writer.text }).whyCannotRead(writer.schema),
      [],
      writer.text,
    )
    for (const reader of schemas.slice(0, 60)) {
      if (reader.schema.whyCannotRead(writer.schema).length > 0) continue
      compatible++
      const refused = values.find((_, i) => writer.allowed[i] && !reader.allowed[i])
      assert.equal(refused, undefined, `${JSON.stringify(refused)}: ${writer.text} to ${reader.text}`)
    }
  }
  assert.ok(compatible > rounds, `only ${compatible} compatible pairs`)
})
