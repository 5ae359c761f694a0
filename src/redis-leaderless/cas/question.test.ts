import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromHex, hexFromBytes } from '../../base/util/index.ts'
import { decodeQuestion, encodeQuestion } from './question.ts'

test('a question has the format of docs/internals/formats/agreement.md', () => {
  const ballot = { counter: 1, proposer: 7 }
  const question = {
    request: { kind: 'prepare', slot: 300, ballot },
    keys: ['a'],
    wallMs: 5,
    epoch: 9,
  } as const
  const hex = '01060500000000000000 0900000000000000 00 01ac020107 010161'.replaceAll(' ', '')
  assert.equal(hexFromBytes(encodeQuestion(question)), hex)
  assert.deepEqual(decodeQuestion(bytesFromHex(hex)), question)
})

test('a malformed question is refused', () => {
  for (const hex of [
    '',
    '0206',
    '0106050000000000000000',
    '0106050000000000000009000000000000000004ac020107010161',
  ])
    assert.throws(() => decodeQuestion(bytesFromHex(hex)), /bytes needed|newer build|unknown/)
})
