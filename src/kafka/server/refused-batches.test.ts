import assert from 'node:assert/strict'
import test from 'node:test'
import { errorCodes } from '../codec/index.ts'
import { RefusedBatches } from './refused-batches.ts'

const { none, notLeaderOrFollower, outOfOrderSequenceNumber: skips } = errorCodes

function followersAmong(codes: readonly number[]): boolean[] {
  const refused = new RefusedBatches()
  return codes.map((code) => refused.follows('orders-0', code))
}

test('only the four batches behind a refused one may skip sequence numbers', () => {
  const codes = [skips, notLeaderOrFollower, skips, skips, skips, skips, skips]
  assert.deepEqual(followersAmong(codes), [false, false, true, true, true, true, false])
})

test('after a successful retry, a batch that skips sequence numbers is an error again', () => {
  assert.deepEqual(followersAmong([notLeaderOrFollower, skips, none, skips]), [false, true, false, false])
})
