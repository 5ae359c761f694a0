import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { HybridClock, type Timestamp, timestampAt, wallTimeOf } from './hybrid-clock.ts'

const start = Date.UTC(2026, 11, 24)

test('a timestamp tells the time, and thousands fit into a millisecond', () => {
  const clock = new HybridClock(500)
  const timestamps = Array.from({ length: 5_000 }, () => clock.next(start))
  assert.equal(wallTimeOf(timestamps[0] as Timestamp), start)
  assert.equal(new Set(timestamps).size, 5_000)
  assert.equal(wallTimeOf(timestamps.at(-1) as Timestamp), start + 2)
  assert(Number.isSafeInteger(timestampAt(Date.UTC(2109, 0))))
})

test('while all wall clocks stand still, a write is later than everything that its node has received', () => {
  const random = new SeededRandom(2)
  const members = Array.from({ length: 3 }, () => {
    const clock = new HybridClock(500)
    return { clock, heard: 0 }
  })
  for (let step = 0; step < 1_000; step++) {
    const [from, to] = [random.pick(members), random.pick(members)]
    const timestamp = from.clock.next(0)
    assert(timestamp > from.heard, `step ${step}: ${timestamp} after ${from.heard}`)
    from.heard = timestamp
    assert(to.clock.accept(timestamp, 0))
    to.heard = Math.max(to.heard, timestamp)
  }
})

test('a wall clock that is set back by an hour does not stop the timestamps from growing', () => {
  const clock = new HybridClock(500)
  const before = clock.next(start)
  const after = clock.next(start - 3_600_000)
  assert(after > before)
  assert.equal(wallTimeOf(after), start)
  assert.equal(wallTimeOf(clock.next(start + 10)), start + 10)
})

test('a timestamp of another actor moves the clock, unless it is too far ahead', () => {
  const clock = new HybridClock(500)
  assert(clock.accept(timestampAt(start + 400), start))
  assert(clock.next(start) > timestampAt(start + 400))
  const last = clock.last
  for (const timestamp of [
    timestampAt(start + 501),
    timestampAt(Date.UTC(3000, 0)),
    2 ** 63,
    Number.NaN,
    -1,
  ]) {
    assert.equal(clock.accept(timestamp, start), false)
  }
  assert.equal(clock.last, last)
})

test('a clock that was ahead itself still accepts what it has already reached', () => {
  const clock = new HybridClock(500)
  const ahead = clock.next(start + 3_600_000)
  assert(clock.accept(ahead - 1, start))
})

test('timestamps only grow over restarts, jumps of the wall clock and messages', () => {
  const random = new SeededRandom(1)
  for (let run = 0; run < 50; run++) {
    let clock = new HybridClock(500)
    let wallMs = start
    let highest = 0
    for (let step = 0; step < 300; step++) {
      wallMs += random.chance(0.02) ? random.between(-3_600_000, 3_600_000) : random.between(0, 50)
      if (random.chance(0.05)) {
        clock = new HybridClock(500)
        clock.accept(highest, Number.POSITIVE_INFINITY)
      }
      if (random.chance(0.2)) clock.accept(timestampAt(wallMs + random.between(-1_000, 1_000)), wallMs)
      const timestamp = clock.next(wallMs)
      assert(timestamp > highest, `run ${run}, step ${step}`)
      highest = timestamp
    }
  }
})
