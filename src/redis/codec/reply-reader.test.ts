import assert from 'node:assert/strict'
import test from 'node:test'
import { type Reply, writeReply } from './reply.ts'
import { ReplyReader } from './reply-reader.ts'

function repliesIn(...chunks: readonly string[]): Reply[] {
  const reader = new ReplyReader()
  const replies: Reply[] = []
  for (const chunk of chunks) {
    reader.add(chunk)
    for (let reply = reader.next(); reply !== undefined; reply = reader.next()) replies.push(reply)
  }
  return replies
}

test('each reply reads as it was written, however its bytes are split', () => {
  const replies: Reply[] = [
    ...['', 'a\r\n\xff', 0, -7, 2n ** 63n - 1n, null, [], [[], [null, ['a']], 1]],
    ...[{ status: 'OK' }, { error: 'ERR no' }, { boolean: false }, { bigNumber: '-12' }],
    ...[1.5, Infinity, -Infinity, Number.NaN].map((double) => ({ double })),
    ...[
      { map: ['a', { set: [1] }] },
      { map: [] },
      { push: ['message'] },
      { verbatim: 'a\nb', format: 'txt' },
    ],
  ]
  const text = replies.map((reply) => writeReply(reply, 3)).join('')
  assert.deepEqual(repliesIn(...text), replies)
  for (let at = 0; at <= text.length; at++)
    assert.deepEqual(repliesIn(text.slice(0, at), text.slice(at)), replies)
})

test('both nulls of RESP2 are null, and an error may have a length', () => {
  assert.deepEqual(repliesIn('$-1\r\n*-1\r\n!3\r\nERR\r\n'), [null, null, { error: 'ERR' }])
})

test('another protocol, and a reply beyond the limits, is refused', () => {
  const texts = [
    'HTTP/1.1 400 Bad Request\r\n',
    '\r\n',
    ':1x\r\n',
    '$\r\n',
    'x'.repeat(70_000),
    '*1\r\n'.repeat(201),
  ]
  for (const text of [...texts, `$${2 ** 29}\r\n`])
    assert.throws(() => repliesIn(text), { code: 'frame-malformed' })
})

test("a replica reads the line before a master's file, and then its bytes", () => {
  const reader = new ReplyReader()
  reader.add('\n\n$5\r\nREDIS')
  reader.skipLineFeeds()
  assert.deepEqual([reader.nextLine(), reader.takeRest(), reader.takeRest()], ['$5', 'REDIS', ''])
})
