import assert from 'node:assert/strict'
import test from 'node:test'
import { copyList } from './copies.ts'

test('copying a long list yields to other work and keeps the order', async () => {
  const value = new Uint8Array(1024)
  const pairs = Array.from({ length: 2_000 }, (_, i) => {
    return { key: Uint8Array.of(i >> 8, i), value, createRevision: 1, modRevision: i, version: 1, lease: 0n }
  })
  let turns = 0
  const copy = await copyList(pairs, { revision: 5, count: 2_000, more: false }, async () => void turns++)
  assert.deepEqual(copy, pairs)
  assert.ok(turns >= 4 && turns < 20, `${turns} turns`)
  assert.deepEqual([copy.revision, copy.count, copy.more], [5, 2_000, false])
})
