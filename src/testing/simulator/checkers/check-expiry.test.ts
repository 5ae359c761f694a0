import assert from 'node:assert/strict'
import test from 'node:test'
import { checkExpiry, type ExpiringItem } from './check-expiry.ts'

/** The broken promises of an item with a TTL of 3 s. The servers stand still from 1 s to 2 s, and from 5 s to 6 s. */
function broken(kind: ExpiringItem['kind'], change: Partial<ExpiringItem>): string[] {
  const item = { name: 'x', kind, ttlMs: 3_000, calledAt: 0, answeredAt: 10, found: [], goneAt: undefined }
  const stalls = [1_000, 5_000].map((from) => ({ from, until: from + 1_000 }))
  const history = { items: [{ ...item, ...change }], stalls, clockErrorMs: 200, lateMsMax: 500 }
  return checkExpiry(history).map(({ promise }) => promise)
}

const foundAt = (calledAt: number, electedAt = 0) => ({ found: [{ calledAt, electedAt }] })

test('a lease gets the length of its stalls, and its TTL again after an election', () => {
  assert.deepEqual(broken('lease', foundAt(4_510)), [])
  assert.deepEqual(broken('lease', foundAt(4_511)), ['a lease ends within its bound'])
  assert.deepEqual(broken('lease', foundAt(7_500, 3_000)), [])
  assert.deepEqual(broken('lease', foundAt(7_501, 3_000)), ['a lease ends within its bound'])
})

test('a deadline gets the error of the clocks, and waits only for a leader that runs', () => {
  assert.deepEqual(broken('deadline', foundAt(3_710, 3_000)), [])
  assert.deepEqual(broken('deadline', foundAt(3_711, 3_000)), ['a deadline ends within its bound'])
  assert.deepEqual(broken('deadline', foundAt(6_400, 4_900)), [])
  assert.deepEqual(broken('deadline', foundAt(6_401, 4_900)), ['a deadline ends within its bound'])
})

test('a lease is never early, and a deadline only by the error of the clocks', () => {
  assert.deepEqual(broken('lease', { goneAt: 3_000 }), [])
  assert.deepEqual(broken('lease', { goneAt: 2_999 }), ['nothing expires before its TTL'])
  assert.deepEqual(broken('deadline', { goneAt: 2_800 }), [])
  assert.deepEqual(broken('deadline', { goneAt: 2_799 }), ['nothing expires before its TTL'])
})
