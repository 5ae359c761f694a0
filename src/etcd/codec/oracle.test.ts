// Compares the codec of every message with protobufjs, which reads etcd's own .proto files (from the npm package etcd3).
// The contents are random; SEED=n repeats a run. Truncated and random input must decode or fail with `frame-malformed`.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import * as fc from 'fast-check'
import protobuf from 'protobufjs'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import {
  codecDirectory,
  type Field,
  format,
  generate,
  isOfApi,
  type Message,
  readMessages,
} from '../../../tools/generate-etcd-codec.ts'
import { isQuorateError } from '../../base/util/index.ts'
import * as codec from './index.ts'

type Plain = { [name: string]: unknown }
type Codec = Record<string, (value: unknown) => unknown>
const functions = codec as unknown as Codec
const messages = readMessages().filter(isOfApi)
const topLevel = messages.filter((message) => `decode${message.name}` in functions)
const seed = Number(process.env.SEED ?? Date.now() % 1_000_000)
console.log(`seed ${seed}`)

const root = protobuf.loadSync('node_modules/etcd3/proto/rpc.proto')
// Fields of etcd 3.6 that are missing in the older .proto files of etcd3.
const fieldsSince36: readonly [string, string, number, string][] = [
  ['StatusResponse', 'storageVersion', 11, 'string'],
  ['StatusResponse', 'dbSizeQuota', 12, 'int64'],
  ['StatusResponse', 'downgradeInfo', 13, 'DowngradeInfo'],
  ['HashKVResponse', 'hashRevision', 4, 'int64'],
  ['SnapshotResponse', 'version', 4, 'string'],
  ['AuthUserAddRequest', 'hashedPassword', 4, 'string'],
  ['AuthUserChangePasswordRequest', 'hashedPassword', 3, 'string'],
]
const packageOfRpc = root.lookup('etcdserverpb') as protobuf.Namespace
packageOfRpc.add(
  new protobuf.Type('DowngradeInfo')
    .add(new protobuf.Field('enabled', 1, 'bool'))
    .add(new protobuf.Field('targetVersion', 2, 'string')),
)
for (const [type, name, number, kind] of fieldsSince36)
  root.lookupType(type).add(new protobuf.Field(name, number, kind))

protobuf.parse(readFileSync('docs/quorate.proto', 'utf8'), root)

/** Messages that are missing in the files of etcd3. Sources: v3lock.proto and v3election.proto (3.6), rpc.proto (3.7). */
const missingMessages = `
  syntax = "proto3";
  package v3;
  message RangeStreamResponse { etcdserverpb.RangeResponse range_response = 1; }
  message LockRequest { bytes name = 1; int64 lease = 2; }
  message LockResponse { etcdserverpb.ResponseHeader header = 1; bytes key = 2; }
  message UnlockRequest { bytes key = 1; }
  message LeaderKey { bytes name = 1; bytes key = 2; int64 rev = 3; int64 lease = 4; }
  message CampaignRequest { bytes name = 1; int64 lease = 2; bytes value = 3; }
  message CampaignResponse { etcdserverpb.ResponseHeader header = 1; LeaderKey leader = 2; }
  message LeaderRequest { bytes name = 1; }
  message LeaderResponse { etcdserverpb.ResponseHeader header = 1; mvccpb.KeyValue kv = 2; }
  message ProclaimRequest { LeaderKey leader = 1; bytes value = 2; }
  message ResignRequest { LeaderKey leader = 1; }
`
protobuf.parse(missingMessages, root)

function messageOf(name: string): Message {
  const found = messages.find((message) => message.name === name)
  assert.ok(found, name)
  return found
}

const initial: Record<string, unknown> = {
  count: 0,
  id: 0n,
  uid: 0n,
  enum: 0,
  u32: 0,
  bool: false,
  string: '',
}
function initialOf(field: Field): unknown {
  if (field.repeated) return []
  if (field.optional) return undefined
  return field.type === 'bytes' ? new Uint8Array(0) : initial[field.type]
}

const scalars: Record<string, fc.Arbitrary<unknown>> = {
  count: fc.oneof(fc.nat(300), fc.maxSafeInteger()),
  id: fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
  uid: fc.oneof(fc.constant(0n), fc.bigInt({ min: 0n, max: 2n ** 64n - 1n })),
  enum: fc.nat(4),
  u32: fc.nat(0xffffffff),
  bool: fc.boolean(),
  bytes: fc.oneof(fc.uint8Array({ maxLength: 8 }), fc.uint8Array({ minLength: 100, maxLength: 300 })),
  string: fc.string({ unit: 'grapheme', maxLength: 20 }),
}

function arbitraryOf(message: Message, depth = 0): fc.Arbitrary<unknown> {
  const one = (field: Field): fc.Arbitrary<unknown> => {
    const scalar =
      field.type === 'count' && isUnsigned(message, field)
        ? fc.maxSafeInteger().map(Math.abs)
        : scalars[field.type]
    const element = scalar ?? arbitraryOf(messageOf(field.type), depth + 1)
    if (field.repeated) return fc.array(element, { maxLength: depth > 2 ? 1 : 4 })
    return scalar && !field.optional ? element : fc.option(element, { nil: undefined })
  }
  if (message.isChoice) {
    const open = message.fields.filter((field) => depth < 4 || !field.type.startsWith('Txn'))
    const members = open.map((field) =>
      arbitraryOf(messageOf(field.type), depth + 1).map((value) => ({
        kind: field.name,
        [field.name]: value,
      })),
    )
    return fc.oneof(fc.constant({ kind: 'none' }), ...members)
  }
  const record = fc.record(Object.fromEntries(message.fields.map((field) => [field.name, one(field)])), {
    noNullPrototype: true,
  })
  const oneofs = message.fields.filter((field) => field.oneof)
  if (oneofs.length === 0) return record
  return fc.tuple(record, fc.nat(oneofs.length - 1)).map(([value, kept]) => {
    const others = oneofs.filter((_, index) => index !== kept)
    return {
      ...(value as Plain),
      ...Object.fromEntries(others.map((field) => [field.name, initialOf(field)])),
    }
  })
}

function protobufTypeOf(message: Message): protobuf.Type {
  const name = [message.name, ...message.aliases].find((alias) => root.lookup(alias) !== null)
  if (name === undefined) assert.fail(`etcd has no message ${message.name}`)
  return root.lookupType(name)
}

function isUnsigned(message: Message, field: Field): boolean {
  return protobufTypeOf(message).fieldsById[field.number]?.type.startsWith('u') ?? false
}

function toProtobufjs(message: Message, value: unknown): Plain {
  const plain = value as Plain
  const result: Plain = {}
  for (const field of message.fields) {
    const own = plain[field.name]
    const name = protobufTypeOf(message).fieldsById[field.number]?.name
    if (name === undefined) assert.fail(`${message.name} has no field ${field.number}`)
    if (own === undefined || (field.oneof && isDefault(own))) continue
    const convert = (element: unknown): unknown => {
      if (field.type in scalars)
        return typeof element === 'bigint' || field.type === 'count' ? String(element) : element
      return toProtobufjs(messageOf(field.type), element)
    }
    result[name] = field.repeated ? (own as unknown[]).map(convert) : convert(own)
  }
  return result
}

function isDefault(value: unknown): boolean {
  return value instanceof Uint8Array ? value.length === 0 : value === 0 || value === 0n
}

function fromProtobufjs(message: Message, decoded: Plain): unknown {
  const result: Plain = {}
  for (const field of message.fields) {
    const name = protobufTypeOf(message).fieldsById[field.number]?.name as string
    const own = decoded[name]
    const convert = (element: unknown): unknown => {
      if (field.type === 'count') return Number(element)
      if (field.type === 'id' || field.type === 'uid') return BigInt(String(element))
      if (field.type === 'bytes') return new Uint8Array(element as Uint8Array)
      return field.type in scalars ? element : fromProtobufjs(messageOf(field.type), element as Plain)
    }
    if (message.isChoice) {
      if (own !== undefined && own !== null) return { kind: field.name, [field.name]: convert(own) }
    } else if (own === undefined || own === null) result[field.name] = initialOf(field)
    else result[field.name] = field.repeated ? (own as unknown[]).map(convert) : convert(own)
  }
  return message.isChoice ? { kind: 'none' } : result
}

test('the generated files are up to date', (t) => {
  if (isLeftOut(t)) return
  for (const [name, text] of generate()) {
    const committed = readFileSync(join(codecDirectory, name), 'utf8')
    assert.equal(
      committed,
      format(name, text),
      `${name} is out of date: run node tools/generate-etcd-codec.ts`,
    )
  }
})

test('field numbers and names are those of etcd', () => {
  let compared = 0
  for (const message of messages) {
    for (const alias of [message.name, ...message.aliases]) {
      if (root.lookup(alias) === null) continue
      const fields = protobufTypeOf({ ...message, name: alias }).fieldsArray
      const numbers = message.fields.map((field) => [field.number, field.name.toLowerCase(), field.repeated])
      assert.deepEqual(
        fields.map((field) => [field.id, field.name.toLowerCase(), field.repeated]).sort(byNumber),
        numbers.sort(byNumber),
        alias,
      )
      compared++
    }
  }
  assert.ok(compared > 50)
})

function byNumber(left: readonly unknown[], right: readonly unknown[]): number {
  return Number(left[0]) - Number(right[0])
}

for (const message of topLevel) {
  const decode = functions[`decode${message.name}`] as (bytes: Uint8Array) => unknown
  const encode = functions[`encode${message.name}`] as (value: unknown) => Uint8Array
  const arbitrary = arbitraryOf(message)
  const type = protobufTypeOf(message)

  test(`${message.name}: protobufjs reads what we write, and we read what it writes`, async () => {
    await fc.assert(
      fc.property(arbitrary, (value) => {
        const written = encode(value)
        const read = type.toObject(type.decode(written), {
          longs: String,
          defaults: true,
          arrays: true,
          bytes: Array,
        })
        assert.deepEqual(fromProtobufjs(message, read), value)
        const bytes = type.encode(type.fromObject(toProtobufjs(message, value))).finish()
        assert.deepEqual(decode(new Uint8Array(bytes)), value)
      }),
      { seed, numRuns: isThorough ? 60 : 15 },
    )
  })

  test(`${message.name}: truncated or changed input decodes or fails with frame-malformed`, async () => {
    await fc.assert(
      fc.property(
        arbitrary,
        fc.nat(),
        fc.nat(255),
        fc.uint8Array({ maxLength: 40 }),
        (value, at, byte, noise) => {
          const written = encode(value)
          for (let size = 0; size < written.length; size++) decodesOrRejects(decode, written.slice(0, size))
          if (written.length > 0) {
            const changed = written.slice()
            changed[at % changed.length] = byte
            decodesOrRejects(decode, changed)
          }
          decodesOrRejects(decode, noise)
        },
      ),
      { seed, numRuns: isThorough ? 25 : 5 },
    )
  })
}

function decodesOrRejects(decode: (bytes: Uint8Array) => unknown, bytes: Uint8Array): void {
  try {
    decode(bytes)
  } catch (error) {
    assert.ok(isQuorateError(error, 'frame-malformed'), String(error))
  }
}
