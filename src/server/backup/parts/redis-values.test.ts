import assert from 'node:assert/strict'
import test from 'node:test'
import { finish, present } from '../../../base/util/index.ts'
import { openPayload, type Part, readPayload, type StreamValue } from '../../../redis/rdb/index.ts'
import { restoreCommandOf } from './redis-values.ts'

test('a restored stream tells when its consumers were last active, and gets no deduplication', () => {
  const consumers = [
    { name: 'idle', seenMs: 2_000, activeMs: undefined, pending: [] },
    { name: 'polling', seenMs: 2_000, activeMs: 1_000, pending: [] },
  ]
  const value: StreamValue = {
    type: 'stream',
    count: 0,
    items: [],
    lastId: '0-0',
    deletedId: '0-0',
    addedCount: 0,
    deduplication: undefined,
    groups: [{ name: 'g', lastId: '0-0', readCount: 0, released: [], consumers }],
  }
  const [, , , text = ''] = restoreCommandOf({ key: 'k', value, expiresAt: Number.POSITIVE_INFINITY })
  const parts: Part[] = []
  finish(
    readPayload(present(finish(openPayload(text)), 'it is sealed'), 1_000, (part) => void parts.push(part)),
  )
  assert.ok(JSON.stringify(parts).includes(JSON.stringify(consumers)), JSON.stringify(parts))
  assert.doesNotMatch(JSON.stringify(parts), /countMax/)
})
