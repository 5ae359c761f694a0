import assert from 'node:assert/strict'
import test from 'node:test'
import * as fc from 'fast-check'
import { anyMessage } from '../../../test/support/gossip/messages.ts'
import { hexFromBytes, isQuorateError, utf8Encode } from '../../base/util/index.ts'
import { decodeMessage, encodeMessage, messageBytesMax, sizeOfMessage, valueBytesMax } from './codec.ts'
import type { MemberRecord, Message } from './contract.ts'

const sender: MemberRecord = {
  id: 2n,
  generation: 300,
  incarnation: 1,
  status: 'alive',
  address: 'b:1',
  accusers: [],
  endedSeconds: 0,
}

const id = fc.bigInt({ min: 1n, max: 0xffff_ffff_ffff_ffffn })
const message = anyMessage({ id, cluster: fc.oneof(fc.constant(0n), id) })

test('every message comes back from its bytes, and its size is known before', async () => {
  await fc.assert(
    fc.property(message, (sent) => {
      fc.pre(sizeOfMessage(sent) <= messageBytesMax)
      const bytes = encodeMessage(sent)
      assert.equal(bytes.length, sizeOfMessage(sent))
      assert.deepEqual(decodeMessage(bytes), sent)
    }),
  )
})

test('arbitrary and damaged bytes cause only errors with a code and a reason', async () => {
  const isRefusal = (error: unknown): boolean =>
    isQuorateError(error, 'frame-malformed', 'format-unsupported', 'frame-too-large') &&
    error.message.length > 10
  const check = (bytes: Uint8Array): void => {
    let decoded: Message
    try {
      decoded = decodeMessage(bytes)
    } catch (error) {
      assert.ok(isRefusal(error), String(error))
      return
    }
    // Whatever is accepted can be passed on.
    if (sizeOfMessage(decoded) <= messageBytesMax)
      assert.deepEqual(decodeMessage(encodeMessage(decoded)), decoded)
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => check(Uint8Array.from([1, ...bytes]))),
  )
  await fc.assert(
    fc.property(message, fc.nat(), fc.nat({ max: 255 }), fc.boolean(), (sent, at, byte, isCut) => {
      fc.pre(sizeOfMessage(sent) <= messageBytesMax)
      const bytes = encodeMessage(sent)
      bytes[at % bytes.length] = byte
      check(isCut ? bytes.subarray(0, at % bytes.length) : bytes)
    }),
  )
})

test('a ping has the documented bytes', () => {
  const ping: Message = {
    kind: 'ping',
    cluster: 1n,
    from: sender,
    to: 3n,
    sequence: 258,
    piggybacks: [
      { kind: 'entry', owner: 2n, generation: 300, entry: { key: 'k', version: 4, value: utf8Encode('v') } },
    ],
  }
  const record = '0200000000000000' + 'ac02' + '01' + '00' + '03623a31'
  const piggyback = '01' + '0200000000000000' + 'ac02' + '016b' + '04' + '0176'
  const parts = ['01', '00', '0100000000000000', record, '0300000000000000', '02010000', '01', piggyback]
  assert.equal(hexFromBytes(encodeMessage(ping)), parts.join(''))
})

test('bad input is refused with its reason', () => {
  const bytesOf = (change: object): Uint8Array => {
    const sent = { kind: 'ping', cluster: 1n, from: sender, to: 3n, sequence: 1, piggybacks: [], ...change }
    return encodeMessage(sent as unknown as Message)
  }
  const piggybackOf = (change: object): object => ({
    piggybacks: [{ kind: 'record', record: { ...sender, ...change } }],
  })
  const entry = { key: 'k', version: 1, value: new Uint8Array(0) }
  const entryOf = (change: object): object => ({
    piggybacks: [{ kind: 'entry', owner: 2n, generation: 1, entry: { ...entry, ...change } }],
  })
  const update = { kind: 'update', next: 0n, wanted: [] }
  const cases: [string, Uint8Array, RegExp][] = [
    ['frame-too-large', new Uint8Array(messageBytesMax + 1), /1401 bytes, the limit is 1400/],
    ['format-unsupported', bytesOf({}).fill(9, 0, 1), /version 9/],
    ['frame-malformed', bytesOf({}).fill(9, 1, 2), /unknown kind/],
    ['frame-malformed', bytesOf({}).subarray(0, 30), /bytes needed/],
    ['frame-malformed', Uint8Array.from([...bytesOf({}), 0]), /1 bytes after its end/],
    ['frame-malformed', bytesOf({ from: { ...sender, status: 'failed' } }), /sender .* is alive or leaves/],
    ['frame-malformed', bytesOf({ from: { ...sender, id: 0n } }), /id 0/],
    ['frame-malformed', bytesOf(piggybackOf({ generation: 2 ** 52 })), /generation is 4503599627370496/],
    ['frame-malformed', bytesOf(piggybackOf({ incarnation: 2 ** 32 })), /incarnation is 4294967296/],
    ['frame-malformed', bytesOf(piggybackOf({ address: '' })), /address has 0 bytes/],
    ['frame-malformed', bytesOf(piggybackOf({ address: 'x'.repeat(201) })), /address has 201 bytes/],
    [
      'frame-malformed',
      bytesOf(piggybackOf({ status: 'suspected', accusers: [1n, 2n, 3n, 4n] })),
      /4 accusers/,
    ],
    ['frame-malformed', bytesOf(entryOf({ version: 0 })), /version 0/],
    ['frame-malformed', bytesOf(entryOf({ key: 'k'.repeat(33) })), /key has 33 bytes/],
    [
      'frame-malformed',
      bytesOf(entryOf({ value: new Uint8Array(valueBytesMax + 1) })),
      /value has 513 bytes/,
    ],
    [
      'frame-malformed',
      bytesOf({ kind: 'compare', first: 5n, end: 4n, checksum: 0, digests: [] }),
      /ends before it begins/,
    ],
    [
      'frame-malformed',
      bytesOf({ ...update, states: [{ record: sender, since: 1, version: 2, entries: [entry] }] }),
      /outside of the versions/,
    ],
  ]
  for (const [code, bytes, reason] of cases) {
    assert.throws(
      () => decodeMessage(bytes),
      (error) => isQuorateError(error) && error.code === code && reason.test(error.message),
      String(reason),
    )
  }
})
