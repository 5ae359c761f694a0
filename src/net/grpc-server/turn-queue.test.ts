// A TurnQueue does a limited part of its work in each event-loop turn.
import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../base/io/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { TurnQueue } from './turn-queue.ts'

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** Real event-loop turns with a clock of the test. */
function createTime(monotonicMs: () => number): Time {
  const yieldTurn = (): never => assert.fail('the queue must use the turns for bulk work')
  return { ...createNodeTime(), monotonicMs, yieldTurn }
}

test('a limited number of items is processed per turn, in order', async () => {
  const done: number[] = []
  const time = createTime(() => 0)
  const queue = new TurnQueue<number>(time, 8, (id) => done.push(id) > 0)
  for (let id = 0; id < 20; id++) queue.add(id)
  const counts: number[] = []
  for (let turns = 0; turns < 4; turns++) {
    await turn()
    counts.push(done.length)
  }
  assert.deepEqual(counts, [8, 16, 20, 20])
  assert.deepEqual(done, [...Array(20).keys()])
})

test('slow items are spread over turns, and unfinished items alternate', async () => {
  let nowMs = 0
  let slices = 7
  const done: number[] = []
  const time = createTime(() => nowMs)
  const queue = new TurnQueue<number>(time, 8, (id) => {
    done.push(id)
    nowMs += 0.2
    return --slices <= 0
  })
  queue.add(1)
  queue.add(2)
  const counts: number[] = []
  for (let turns = 0; turns < 4; turns++) {
    await turn()
    counts.push(done.length)
  }
  assert.deepEqual(counts, [2, 4, 6, 8], 'a third of a millisecond in each turn')
  assert.deepEqual(done, [1, 2, 1, 2, 1, 2, 1, 2])
})
