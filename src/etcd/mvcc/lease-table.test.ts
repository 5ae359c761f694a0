import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromHex, hexFromBytes } from '../../base/util/index.ts'
import { decodeLease, encodeLease, leaseKey } from './lease-table.ts'

test('the row of a lease has the bytes of earlier releases, and a deadline follows them', () => {
  const lease = { id: 7n, ttlSeconds: 600, remainingSeconds: 300 }
  const released = '58020000000000002c01000000000000'
  for (const [record, hex] of [
    [lease, released],
    [{ ...lease, deadlineMs: 1_700_000_000_000 }, `${released}0068e5cf8b010000`],
  ] as const) {
    assert.equal(hexFromBytes(encodeLease(record)), hex)
    assert.deepEqual(decodeLease(leaseKey(7n), bytesFromHex(hex)), record)
  }
})
