import assert from 'node:assert/strict'
import test from 'node:test'
import { describeOfflinePart } from './offline-text.ts'

test('an offline part is named with its time', () => {
  assert.deepEqual(
    [
      { group: 3, savedMs: 0, topics: { orders: [0, 2], mail: [1] } },
      { group: 4, redisSlots: [0, 100] as const },
    ].map(describeOfflinePart),
    [
      'group 3 as of 1970-01-01T00:00:00.000Z: orders (partitions 0, 2), mail (partition 1)',
      'group 4 without a copy: slots 0 to 99 of Redis Cluster',
    ],
  )
})
