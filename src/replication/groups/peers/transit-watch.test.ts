import assert from 'node:assert/strict'
import test from 'node:test'
import { TransitWatch } from './transit-watch.ts'

/** The receiver's clock is so far ahead of the sender's. */
const offsetMs = 1_000_000

/** A connection that has carried one ping, at time 0. Times are the sender's. */
function connection(): { arrive(sentMs: number, arrivedMs: number): boolean; flow(atMs: number): void } {
  const watch = new TransitWatch()
  const flow = (atMs: number): void => watch.heard(atMs + offsetMs)
  const arrive = (sentMs: number, arrivedMs: number): boolean => {
    flow(arrivedMs)
    return watch.wasHeldUp(sentMs)
  }
  assert.equal(arrive(0, 1), false)
  return { arrive, flow }
}

test('a message on an idle connection is not held up', () => {
  assert.equal(connection().arrive(2_500, 2_501), false)
})

test('the whole backlog of a partition is held up, and what is sent after it is not', () => {
  const { arrive } = connection()
  const verdicts = [100, 1_450, 1_900, 1_990, 2_001].map((sentMs) => arrive(sentMs, Math.max(2_000, sentMs)))
  assert.deepEqual(verdicts, [true, true, true, true, false])
})

test('the backlog of less than half a second is not held up', () => {
  const { arrive } = connection()
  const verdicts = [100, 300, 500].map((sentMs) => arrive(sentMs, 590))
  assert.deepEqual(verdicts, [false, false, false])
})

test('a message that waits behind other bytes is not held up', () => {
  const { arrive, flow } = connection()
  for (let atMs = 100; atMs < 5_000; atMs += 100) flow(atMs)
  assert.equal(arrive(50, 5_000), false)
})

test('a route that stays slow carries writes again after some messages', () => {
  const { arrive } = connection()
  const verdicts = Array.from({ length: 8 }, (_, i) => arrive(500 * (i + 1), 500 * (i + 1) + 900))
  assert.deepEqual([verdicts[0], verdicts.at(-1)], [true, false])
})

test('clocks may drift apart', () => {
  const { arrive } = connection()
  for (let sentMs = 500; sentMs < 600_000; sentMs += 500) assert.equal(arrive(sentMs, 1.05 * sentMs), false)
})
