import assert from 'node:assert/strict'
import test from 'node:test'
import { ByteWriter } from '../../../base/util/index.ts'
import { frameOf, writeFrame } from './frames.ts'
import { dated, offlineShards, withoutUnsaved } from './offline-parts.ts'

test('a part keeps the time of its last increment, also after a split', () => {
  const before = [
    { group: 2, partitions: ['t-0', 't-1'], savedMs: 10 },
    { group: 5, hasDatabases: true },
  ] as const
  const parts = [
    { group: 2, partitions: [] },
    { group: 3, partitions: ['t-1'] },
    { group: 4, partitions: ['t-2'] },
    { group: 5 },
  ]
  assert.deepEqual(
    parts.map((part) => dated(part, before, 99).savedMs),
    [10, 10, 99, undefined],
  )
})

test('a part without a copy is read from its start when its group returns', () => {
  const position = { index: 1, term: 1, sequence: 1 }
  const { partitions, redis } = withoutUnsaved({
    term: 1,
    revision: 1,
    partitions: { 't-0': 5, 't-1': 5 },
    redis: { 7: position, 8: position },
    older: [{ group: 1, partitions: ['t-0'], savedMs: 1 }, { group: 2, partitions: ['t-1'] }, { group: 7 }],
  })
  assert.deepEqual([partitions, redis], [{ 't-0': 5 }, { 8: position }])
})

test('a shard stays as it was saved while it or a shard that has split from it is offline', () => {
  const shards = [
    { group: 1, first: 0 },
    { group: 3, first: 100 },
    { group: 2, first: 200 },
  ]
  for (const offline of [[1], [3], [1, 3]])
    assert.deepEqual(offlineShards(shards, offline, new Set([1, 2])), [
      { group: 1, redisSlots: [0, 200], children: [3] },
    ])
  for (const known of [[], [1, 2, 3]])
    assert.deepEqual(offlineShards(shards, [3], new Set(known)), [
      { group: 3, redisSlots: [100, 200], children: [] },
    ])
})

test('the frame for offline groups has a kind that older releases refuse', () => {
  const writer = new ByteWriter()
  writeFrame(writer, frameOf('offline', ''))
  assert.equal(writer.view()[0], 7)
})
