import assert from 'node:assert/strict'
import test from 'node:test'
import { steadyRate } from '../../bench/steady-rate.ts'

/** One count each second. */
const rateOf = (counts: readonly number[], warmUpCount: number): number =>
  steadyRate(
    counts.map((count, at) => ({ count, atMs: at * 1_000 })),
    warmUpCount,
  )

test('the start of the tool, its warm-up and its end do not count', () => {
  assert.equal(rateOf([0, 0, 10, 30, 80, 130, 180, 190, 190, 190], 30), 50)
})

test('a load that ends between two counts gets the whole interval', () => {
  assert.equal(rateOf([0, 20, 100, 100], 30), 80)
})

test('a load that ended before the first count is refused', () => {
  assert.throws(() => rateOf([100, 100], 30), /too short/)
})
