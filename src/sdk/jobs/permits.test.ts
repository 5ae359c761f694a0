import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { grantPermits, type Taken } from './permits.ts'

test('a burst gets the whole limit, and the next permit comes when the first has left the window', () => {
  const limit = { count: 5, perMs: 1_000 }
  const first = grantPermits([], limit, 3, 100)
  assert.deepEqual(first, { count: 3, taken: [[100, 3]], waitMs: 0 })
  const second = grantPermits(first.taken, limit, 3, 600)
  assert.deepEqual([second.count, second.waitMs], [2, 500])
  assert.equal(grantPermits(second.taken, limit, 9, 1_099).count, 0)
  assert.equal(grantPermits(second.taken, limit, 9, 1_100).count, 3)
  assert.equal(grantPermits(second.taken, { ...limit, count: 2 }, 9, 700).count, 0)
})

test('no window has more permits than the limit, little of it is unused, and the list stays short', () => {
  const [random, limit] = [new SeededRandom(1), { count: 500, perMs: 1_000 }]
  const times: number[] = []
  let taken: Taken = []
  for (let nowMs = 0; nowMs < 20_000; nowMs += random.unit() * 3) {
    const grant = grantPermits(taken, limit, random.between(1, 3), nowMs)
    times.push(...Array<number>(grant.count).fill(nowMs))
    taken = grant.taken
    assert.ok(taken.length <= 52)
  }
  assert.ok(times.every((timeMs, i) => (times[i + limit.count] ?? Infinity) - timeMs >= limit.perMs))
  assert.ok(times.length > 0.97 * 20 * limit.count, `${times.length} permits`)
})
