import assert from 'node:assert/strict'
import test from 'node:test'
import { type MeasuredStore, StoreQuota } from './store-quota.ts'

const storeOf = (usedBytes: () => number): MeasuredStore => ({
  revision: 9,
  compactRevision: 5,
  usedBytes,
  hasWritesUnderWay: () => false,
  monotonicMs: () => 0,
})

test('a write that exceeds the quota is rejected, and so are all later ones until there is space', () => {
  let used = 500
  const quota = new StoreQuota(
    1_000,
    storeOf(() => used),
  )
  quota.reserve(300)
  assert.throws(() => quota.reserve(600), { code: 'disk-full' })
  assert.equal(quota.isExceeded, true)
  assert.throws(() => quota.reserve(1), { code: 'disk-full' })
  // A write that only removes data is always accepted.
  quota.reserve(0)
  used = 300
  quota.measure()
  assert.equal(quota.isExceeded, false)
  quota.reserve(600)
})

test('reservations are only an estimate, so the store is measured before a write is rejected', () => {
  const quota = new StoreQuota(
    1_000,
    storeOf(() => 100),
  )
  for (let i = 0; i < 10; i++) quota.reserve(500)
  assert.equal(quota.isExceeded, false)
})

test('without a quota the store is not measured and every write is accepted', () => {
  const quota = new StoreQuota(
    0,
    storeOf(() => assert.fail('the store was measured')),
  )
  quota.measure()
  quota.reserve(1e12)
  assert.equal(quota.isExceeded, false)
})

test('a full store accepts one write after it was compacted to its newest revision, so that it can be compacted again', () => {
  let nowMs = 0
  const store = {
    revision: 9,
    compactRevision: 8,
    usedBytes: () => 2_000,
    hasWritesUnderWay: () => false,
    monotonicMs: () => nowMs,
  }
  const quota = new StoreQuota(1_000, store)
  assert.throws(() => quota.reserve(1), { code: 'disk-full' })
  store.compactRevision = 9
  quota.reserve(1)
  assert.throws(() => quota.reserve(1), { code: 'disk-full' })
  // That write has failed.
  nowMs = 1_000
  quota.reserve(1)
  store.revision = 10
  assert.throws(() => quota.reserve(1), { code: 'disk-full' })
  store.compactRevision = 10
  quota.reserve(1)
})

test('on a short disk, only deletions are accepted, and the one write that a compaction needs', () => {
  const store = {
    revision: 9,
    compactRevision: 5,
    usedBytes: () => 0,
    hasWritesUnderWay: () => false,
    monotonicMs: () => 0,
  }
  const quota = new StoreQuota(0, store)
  quota.setDiskShort(true)
  assert.equal(quota.isExceeded, true)
  quota.reserve(0)
  assert.throws(() => quota.reserve(1), { code: 'disk-full', message: /only for deletions/ })
  store.compactRevision = 9
  quota.reserve(1)
  assert.throws(() => quota.reserve(1), { code: 'disk-full' })
  quota.setDiskShort(false)
  quota.reserve(1)
})

test('a burst gets only the disk space that the writes under way leave', () => {
  let isBusy = true
  const quota = new StoreQuota(0, {
    revision: 2,
    compactRevision: 0,
    usedBytes: () => 0,
    hasWritesUnderWay: () => isBusy,
    monotonicMs: () => 0,
  })
  const takesExactly = (bytes: number): void => {
    quota.reserve(bytes)
    assert.throws(() => quota.reserve(1), { code: 'disk-full', message: /under way/ })
    quota.reserve(0)
  }
  quota.diskMeasured(1_000, 100)
  takesExactly(400)
  quota.diskMeasured(1_000, 0)
  takesExactly(100)
  assert.equal(quota.isExceeded, false)
  isBusy = false
  quota.reserve(1)
})
