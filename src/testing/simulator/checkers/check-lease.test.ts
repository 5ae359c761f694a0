import assert from 'node:assert/strict'
import test from 'node:test'
import { checkLeases, type LeasePeace, type LeaseRecord, recordLease } from './check-lease.ts'
import type { RevisionRecord } from './kv-model.ts'

const pair = { key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 1, lease: 7n }
const log: RevisionRecord[] = [
  { revision: 2, events: [{ kind: 'put', pair }] },
  { revision: 3, events: [{ kind: 'delete', key: 'a' }] },
]

const clockRateMax = 1.25

function check(
  log: RevisionRecord[],
  change: Partial<LeaseRecord>,
  endSeenAt: number,
  peace?: LeasePeace,
): string[] {
  const record: LeaseRecord = { ...recordLease(7n, 1000), extendedAt: [100], ...change }
  const sightings = [
    { revision: 2, seenAt: 10 },
    { revision: 4, seenAt: endSeenAt },
  ]
  return checkLeases(log, [record], sightings, clockRateMax, peace).map(({ promise }) => promise)
}

function verdict(lease: Partial<LeaseRecord>, endSeenAt: number): number {
  return check(log, lease, endSeenAt).length
}

test('a lease may end once its time has passed by the fastest permitted clock', () => {
  assert.equal(verdict({ extendedAt: [100] }, 901), 0)
  assert.equal(verdict({ extendedAt: [100] }, 899), 1)
})

test('every answered renewal counts, also one that began after the end was seen', () => {
  assert.equal(verdict({ extendedAt: [100, 500] }, 1000), 1)
  assert.equal(verdict({ extendedAt: [100, 2000] }, 1500), 1)
})

test('a revoked lease may end at once, but not before the revocation began', () => {
  assert.equal(verdict({ extendedAt: [100], revokedAt: 150 }, 200), 0)
  assert.equal(verdict({ extendedAt: [100], revokedAt: 250 }, 200), 1)
})

test('a lease whose grant was not answered guarantees nothing', () => {
  assert.equal(verdict({ extendedAt: [] }, 1), 0)
})

test('the checker detects a lease that ends too early because a new leader forgot its renewal', () => {
  // The lease was granted at 100 and renewed at 800. The leader changed at 900.
  assert.deepEqual(check(log, { extendedAt: [100, 800] }, 1_200), [
    'a lease lives as long as it was promised',
  ])
  assert.deepEqual(check(log, { extendedAt: [100, 800] }, 1_700), [])
})

test('a lease without keys must not be reported as gone too early', () => {
  assert.deepEqual(check([], { goneAt: [1_500] }, 0), [])
  assert.deepEqual(check([], { goneAt: [1_500, 800] }, 0), ['a lease lives as long as it was promised'])
  assert.deepEqual(check([], { goneAt: [800], revokedAt: 700 }, 0), [])
})

test('in the quiet period an abandoned lease must end after its time and the permitted delay', () => {
  const held = log.slice(0, 1)
  const peace = { since: 0, until: 1_900, lateMsMax: 500 }
  const late = ['an abandoned lease expires']
  assert.deepEqual(check(held, {}, 0, peace), late)
  assert.deepEqual(check(log, {}, 2_000, peace), [], 'it ended')
  assert.deepEqual(check(held, {}, 0), [], 'without a quiet period it may last')
  assert.deepEqual(check(held, {}, 0, { ...peace, until: 1_800 }), [], 'its time has not passed')
  assert.deepEqual(check(held, {}, 0, { ...peace, since: 500 }), [], 'a new leader restarts its time')
  assert.deepEqual(check(held, { extendedAt: [100, 300] }, 0, peace), [], 'it was renewed')
  assert.deepEqual(check(held, { maybeExtendedAt: [300] }, 0, peace), [], 'it may have been renewed')
})

test('an answer must not report more time than was granted', () => {
  const promise = ['an answer reports no more time than was granted']
  assert.deepEqual(check([], { told: [{ remainingMs: 1_000, grantedMs: 1_000 }] }, 0), [])
  assert.deepEqual(check([], { told: [{ remainingMs: 1_001, grantedMs: 1_000 }] }, 0), promise)
  assert.deepEqual(check([], { told: [{ remainingMs: 1_000, grantedMs: 2_000 }] }, 0), promise)
})
