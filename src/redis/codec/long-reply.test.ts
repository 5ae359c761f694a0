import assert from 'node:assert/strict'
import test from 'node:test'
import { finish } from '../../base/util/index.ts'
import { isShortReply, writeInSteps } from './long-reply.ts'
import { type Reply, writeReply } from './reply.ts'

const items = Array.from({ length: 2_000 }, (_, at): Reply => (at % 2 === 0 ? `item ${at}` : { double: at }))
const replies: readonly Reply[] = [
  [{ map: items }, { set: items }, null, [], { noList: true }],
  { named: ['a', { pairs: items }] },
  { push: [{ verbatim: 'x', format: 'mkd' }, { error: 'ERR' }, { boolean: true }, items] },
]

test('replies that are written in steps have the same bytes, in short chunks', () => {
  assert.equal(isShortReply(replies), false)
  for (const version of [2, 3] as const) {
    const chunks = finish(writeInSteps(replies, version, 1_000_000)) ?? []
    assert.equal(chunks.join(''), replies.map((reply) => writeReply(reply, version)).join(''))
    assert.ok(chunks.every(({ length }) => length < 33_000))
  }
})

test('a reply past its limit is not written', () => {
  assert.equal(finish(writeInSteps(replies, 2, 1_000)), undefined)
})
