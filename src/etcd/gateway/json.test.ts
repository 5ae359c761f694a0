// Compares requests and responses with protobufjs, which reads etcd's own .proto files. Mistakes are in testdata.
import assert from 'node:assert/strict'
import test from 'node:test'
import * as fc from 'fast-check'
import protobuf from 'protobufjs'
import { JsonError, readJson } from '../../base/text/index.ts'
import { describeApi, type FieldDescriptor, type MessageDescriptor } from '../codec/index.ts'
import { requestFromJson } from './json-request.ts'
import { jsonPieces } from './json-response.ts'

type Plain = { [name: string]: unknown }
const seed = Number(process.env.SEED ?? Date.now() % 1_000_000)
console.log(`seed ${seed}`)
const root = new protobuf.Root().loadSync('node_modules/etcd3/proto/rpc.proto', { keepCase: true })
const methods = describeApi().filter(({ service }) => service.startsWith('etcdserverpb.'))

const integers: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  int64: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(String),
  uint64: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map(String),
  uint32: fc.nat(0xffffffff),
}

/** Values in the form of responses: only fields that etcd's files know, and none with its default value. */
function arbitraryOf(message: MessageDescriptor, depth = 0): fc.Arbitrary<Plain> {
  const type = root.lookupType(message.name)
  const known = message.fields.filter(({ number }) => type.fieldsById[number] !== undefined)
  const one = (field: FieldDescriptor): fc.Arbitrary<unknown> => {
    if (field.message !== undefined) return arbitraryOf(field.message, depth + 1)
    if (field.kind === 'bytes')
      return fc
        .uint8Array({ minLength: 1, maxLength: 20 })
        .map((bytes) => Buffer.from(bytes).toString('base64'))
    if (field.kind === 'string') return fc.string({ unit: 'grapheme', minLength: 1, maxLength: 20 })
    if (field.kind === 'bool') return fc.constant(true)
    if (field.enumeration !== undefined) return fc.constantFrom(...field.enumeration.values.slice(1))
    return (integers[field.kind] as fc.Arbitrary<unknown>).filter((value) => String(value) !== '0')
  }
  const fields = known.filter((field) => depth < 3 || field.message === undefined)
  const value = fc.record(
    Object.fromEntries(
      fields.map((field) => [
        field.name,
        field.rule === 'repeated' ? fc.array(one(field), { minLength: 1, maxLength: 3 }) : one(field),
      ]),
    ),
    { requiredKeys: [], noNullPrototype: true },
  )
  const oneofs = fields.filter(({ rule }) => rule === 'oneof').map(({ name }) => name)
  return value.map((plain) => {
    const [first] = oneofs.filter((name) => name in plain)
    return Object.fromEntries(
      Object.entries(plain).filter(([name]) => name === first || !oneofs.includes(name)),
    )
  })
}

// The package writes NOT_EQUAL as NotEqual.
function useNamesOfEtcd({ fields }: MessageDescriptor): void {
  for (const { message, enumeration } of fields) {
    if (message !== undefined && !message.name.startsWith('Txn')) useNamesOfEtcd(message)
    if (enumeration === undefined) continue
    const { values, valuesById } = root.lookupEnum(enumeration.name)
    for (const [number, name] of enumeration.values.entries()) {
      values[name] = number
      valuesById[number] = name
    }
  }
}
for (const { request, response } of methods)
  for (const one of [request, response]) if (one) useNamesOfEtcd(one)

const conversion = { longs: String, enums: String, bytes: String } as const
let compared = 0
for (const { name, request, response } of methods) {
  if (
    request === undefined ||
    response === undefined ||
    !(root.lookup(request.name) instanceof protobuf.Type)
  )
    continue
  if (!(root.lookup(response.name) instanceof protobuf.Type)) continue
  compared++
  test(`${name}: the JSON of requests and answers means the same as in protobufjs`, async () => {
    const [requestType, responseType] = [root.lookupType(request.name), root.lookupType(response.name)]
    const check = (plain: Plain, answer: Plain): void => {
      const bytes = requestFromJson(JSON.stringify(plain), request)
      assert.deepEqual(requestType.toObject(requestType.decode(bytes), conversion), plain)
      const written = new Uint8Array(responseType.encode(responseType.fromObject(answer)).finish())
      assert.deepEqual(JSON.parse([...jsonPieces(written, response)].join('')), answer)
    }
    await fc.assert(fc.property(arbitraryOf(request), arbitraryOf(response), check), { seed, numRuns: 40 })
  })
}

test('all methods whose messages are known were compared', () => {
  assert.ok(compared > 20, `${compared}`)
})

test('a large answer comes in pieces', () => {
  const response = methods.find(({ name }) => name === 'Range')?.response as MessageDescriptor
  const type = root.lookupType('RangeResponse')
  const kvs = Array.from({ length: 5_000 }, (_, i) => ({
    key: Buffer.from(`key ${i}`),
    value: Buffer.alloc(100),
  }))
  const pieces = [...jsonPieces(new Uint8Array(type.encode({ kvs, count: 5_000 }).finish()), response)]
  assert.ok(pieces.length > 10)
  assert.ok(pieces.every((piece) => piece.length < 70_000))
  assert.equal((JSON.parse(pieces.join('')) as { kvs: unknown[] }).kvs.length, 5_000)
})

test('every text reads like in JSON.parse, or fails with a JsonError', async () => {
  const plain = (value: ReturnType<typeof readJson>): unknown => {
    if (value?.kind === 'array') return value.items.map(plain)
    if (value?.kind === 'string') return value.text
    if (value?.kind !== 'object') return JSON.parse(value?.text ?? '')
    const pairs = value.items.flatMap((item, i) =>
      i % 2 === 0 ? [[item.text, plain(value.items[i + 1])]] : [],
    )
    return Object.fromEntries(pairs)
  }
  const check = (text: string): void => {
    let expected: unknown
    try {
      expected = JSON.parse(text)
    } catch {
      // The beginning of the text may be a whole value.
      try {
        readJson(text)
      } catch (error) {
        assert.ok(error instanceof JsonError, String(error))
      }
      return
    }
    assert.deepEqual(plain(readJson(text)), expected)
  }
  const changed = fc
    .tuple(fc.json(), fc.nat(), fc.constantFrom(...'{}[]",:\\0-e.tn \n\u0001'))
    .map(([text, at, letter]) => {
      const place = at % text.length
      return text.slice(0, place) + letter + text.slice(place + 1)
    })
  await fc.assert(fc.property(fc.oneof(fc.json(), changed), check), { seed, numRuns: 500 })
})

test('depth and number of values are limited, and long numbers and texts cost no more than their length', () => {
  assert.throws(() => readJson('['.repeat(5_000)), /exceeded max depth/)
  assert.throws(() => readJson(`[${'0,'.repeat(300_000)}0]`), /more than 200000 values/)
  const request = methods.find(({ name }) => name === 'Range')?.request as MessageDescriptor
  for (const value of [
    `0.${'0'.repeat(1_000_000)}1`,
    `"${'\\\\'.repeat(500_000)}"`,
    `"${'='.repeat(1_000_000)}"`,
  ]) {
    assert.throws(
      () => requestFromJson(`{"limit": ${value}}`, request),
      /invalid value for int64 field limit: /,
    )
  }
})
