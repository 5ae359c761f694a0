import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isQuorateError } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { Request } from '../../redis/server/index.ts'
import {
  type Condition,
  type ForwardedBatch,
  readForwardedBatch,
  readResponse,
  writeForwardedBatch,
  writeResponse,
} from './forwarded-batch.ts'

const run: ForwardedBatch = {
  kind: 'run',
  requests: [['SET', 'a', '\0\xff'], ['EXEC']].map((args) => new Request(args)),
  isTransaction: true,
  user: 'jörg\ud800',
  watched: [{ key: 'a', digest: 2 ** 52 }],
}
const reply: Reply = [
  ...[
    'text\xff',
    -7,
    2n ** 63n - 1n,
    null,
    [[]],
    { status: 'OK' },
    { error: 'ERR no' },
    { double: -Infinity },
  ],
  ...[
    { boolean: true },
    { map: ['a', 1] },
    { set: ['a'] },
    { pairs: [1, 2] },
    { named: ['a', []] },
    { push: [] },
  ],
  ...[{ verbatim: 'words' }, { noList: true } as const],
]

test('forwarded requests and every kind of reply arrive as they were sent', () => {
  const cases: readonly (readonly [Condition, ForwardedBatch])[] = [
    [{ slot: 16_383 }, run],
    ['none', { kind: 'pipeline', user: undefined, requests: run.requests }],
    [{ slot: 0 }, { kind: 'wait', keys: ['a', 'b'], waitMs: 1_000 }],
    ['none', { kind: 'digests', keys: ['', 'b'] }],
    [{ epoch: 2 ** 53 - 1 }, { kind: 'counts' }],
  ]
  for (const [condition, forwarded] of cases)
    assert.deepEqual(readForwardedBatch(writeForwardedBatch(condition, forwarded)), { condition, forwarded })
  for (const one of [reply, null, undefined]) assert.deepEqual(readResponse(writeResponse(one)), one)
})

test('the example of the page of the format has these bytes', () => {
  const forwarded = {
    kind: 'run',
    requests: [['GET', 'a']].map((args) => new Request(args)),
    isTransaction: false,
    user: undefined,
    watched: [],
  } as const
  assert.equal(
    Buffer.from(writeForwardedBatch({ slot: 15_495 }, forwarded)).toString('hex'),
    '010a01873c000000000000010000000102034745540161',
  )
})

test('damaged bytes are read as something, or refused with a code', () => {
  const samples = [
    [writeForwardedBatch({ slot: 1 }, run), readForwardedBatch],
    [writeResponse(reply), readResponse],
  ] as const
  for (const [bytes, read] of samples) {
    for (let at = 0; at < bytes.length; at++) {
      for (const damaged of [bytes.subarray(0, at), bytes.with(at, 3), bytes.with(at, 255)]) {
        try {
          read(damaged)
        } catch (error) {
          assert(isQuorateError(error), String(error))
        }
      }
    }
  }
})
