import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromHex, hexFromBytes } from '../../base/util/index.ts'
import { decodeRpc, encodeRpc } from './rpc-codec.ts'

test('a Paxos request has the format of docs/internals/formats/redis.md', () => {
  const ballot = { counter: 1, proposer: 7 }
  const rpc = {
    request: { kind: 'prepare', slot: 300, ballot },
    keys: ['a'],
    wallMs: 5,
    epoch: 9,
  } as const
  const hex = '01060500000000000000 0900000000000000 00 01ac020107 010161'.replaceAll(' ', '')
  assert.equal(hexFromBytes(encodeRpc(rpc)), hex)
  assert.deepEqual(decodeRpc(bytesFromHex(hex)), rpc)
})

test('a malformed Paxos request is refused', () => {
  for (const hex of [
    '',
    '0206',
    '0106050000000000000000',
    '0106050000000000000009000000000000000004ac020107010161',
  ])
    assert.throws(() => decodeRpc(bytesFromHex(hex)), /bytes needed|newer build|unknown/)
})
