import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { sparseBytes } from '../../../test/support/sparse-bytes.ts'
import { changesAfter } from './etcd-log.ts'

// Entries of an etcd 3.6 that was started twice and then killed: 3 puts and a new user, 3 puts. The last one has index 14.
const file = readFileSync(join(import.meta.dirname, 'testdata/killed-etcd-log.txt'), 'utf8')

test('the log of etcd tells how many changes its database lacks', () => {
  const log = sparseBytes(file)
  const counts = [0, 9, 12, 13, 14].map((index) => changesAfter([log], index))
  assert.deepEqual(counts, [7, 3, 2, 1, 0])
})

test('entries that a later leader has replaced do not count', () => {
  const log = sparseBytes(file)
  assert.equal(changesAfter([log, log], 0), 7)
})

test('a damaged record may be a change', () => {
  const log = sparseBytes(file)
  const last = log.findLastIndex((byte) => byte !== 0)
  log[last] = (log[last] ?? 0) ^ 1
  assert.equal(changesAfter([log], 14), 1)
  assert.equal(changesAfter([log.subarray(0, last)], 14), 1)
})
