import assert from 'node:assert/strict'
import test from 'node:test'
import { createNodeTime } from '../../base/platform/index.ts'
import { finish } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { execute } from '../../redis/commands/index.ts'
import type { Updates } from '../paxos/index.ts'
import { runInTurns } from './speculation-turns.ts'
import { speculate } from './speculative-run.ts'

function run(line: string, nowMs: number, found: Updates): { replies: readonly Reply[]; updates: Updates } {
  const request = { keys: ['a'], isRead: false, size: 10 }
  return finish(
    speculate([{ ...request, run: (keyspace) => execute(keyspace, line.split(' ')) }], [found], {
      time: { earliestMs: nowMs, latestMs: nowMs },
      stringSizeMax: 100,
      random: () => 0,
    }),
  )
}

test('an expired counter does not come back without its TTL when its last change commits late', () => {
  const created = run('SET a 1 NX PX 1000', 10_000, [])
  const counted = run('INCR a', 10_500, created.updates)
  // All members have collected the key meanwhile. One of them still reports the last change.
  assert.deepEqual(run('SET a 1 NX', 99_000, counted.updates).replies, [{ status: 'OK' }])
})

test('the node gets a rest after each slow request of any speculative run', async () => {
  let [nowMs, events] = [0, '']
  const time = createNodeTime()
  const startTimer: typeof time.startTimer = (delayMs, callback) =>
    time.startTimer(0, () => {
      events += `rest ${delayMs} `
      callback()
    })
  const clock = createNodeTime({ monotonicMs: () => nowMs, startTimer })
  const slow = (): Reply => {
    nowMs += 700
    events += 'script '
    return null
  }
  const request = { keys: ['a'], isRead: false, size: 10, run: slow }
  const options = { time: { earliestMs: 0, latestMs: 0 }, stringSizeMax: 100, random: () => 0 }
  await Promise.all([1, 2].map(() => runInTurns(clock, speculate([request, request], [], options))))
  assert.equal(events, 'script rest 350 '.repeat(4))
})
