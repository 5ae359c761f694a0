import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import type { StartCount } from '../codec/index.ts'
import { nextStartMs, recentStarts, withStart } from './rates.ts'

test('a burst gets the whole rate, and the next start comes when the first has left the window', () => {
  const rate = { count: 5, perMs: 1_000 }
  let starts: readonly StartCount[] = []
  for (const nowMs of [100, 100, 100, 600, 600]) {
    assert.equal(nextStartMs(starts, rate), 0)
    starts = withStart(starts, rate, nowMs)
  }
  const nextAt = (nowMs: number, count = rate.count): number =>
    nextStartMs(recentStarts(starts, rate, nowMs), { ...rate, count })
  assert.deepEqual([nextAt(1_099), nextAt(1_100), nextAt(700, 2)], [1_100, 0, 1_600])
})

test('no window has more starts than a high rate allows, little of it is unused, and the list stays short: seed 1', () => {
  const [random, rate] = [new SeededRandom(1), { count: 500, perMs: 1_000 }]
  const times: number[] = []
  let starts: readonly StartCount[] = []
  for (let nowMs = 0; nowMs < 20_000; nowMs += random.between(0, 2)) {
    starts = recentStarts(starts, rate, nowMs)
    if (nextStartMs(starts, rate) !== 0) continue
    starts = withStart(starts, rate, nowMs)
    times.push(nowMs)
    assert.ok(starts.length <= 33)
  }
  assert.ok(times.every((timeMs, at) => (times[at + rate.count] ?? Infinity) - timeMs >= rate.perMs))
  assert.ok(times.length >= 0.97 * 20 * rate.count, `${times.length} starts`)
})
