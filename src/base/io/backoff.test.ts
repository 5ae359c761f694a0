import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import test from 'node:test'
import { Backoff, backoffMs, sleep, type Time } from './index.ts'

const policy = { firstMs: 10, maxMs: 50 }

/** A clock whose timers the test fires. */
class Clock implements Time {
  nowMs = 0
  readonly timers = new Set<{ readonly delayMs: number; callback(): void }>()

  monotonicMs = (): number => this.nowMs
  wallMs = this.monotonicMs
  yieldTurn = (): Promise<void> => Promise.resolve()
  yieldBulkTurn = this.yieldTurn
  startTimer: Time['startTimer'] = (delayMs, callback) => {
    const timer = { delayMs, callback }
    this.timers.add(timer)
    return { cancel: () => void this.timers.delete(timer) }
  }

  /** Fires the only timer, and resolves with its delay. */
  async finish(waiting: Promise<void>): Promise<number> {
    const [timer, ...others] = this.timers
    assert.ok(timer !== undefined && others.length === 0)
    this.timers.clear()
    this.nowMs += timer.delayMs
    timer.callback()
    await waiting
    return timer.delayMs
  }
}

test('a delay doubles up to its limit, however often the caller has failed', () => {
  const delays = [0, 1, 2, 3, 5_000].map((count) => backoffMs(policy, count))
  assert.deepEqual(delays, [10, 20, 40, 50, 50])
  assert.equal(backoffMs({ firstMs: 0, maxMs: 50 }, 5_000), 0)
})

test('jitter spreads a delay over its range, also at the limit', async () => {
  const time = new Clock()
  const randoms = [0, 0.5, 0.75, 0, 0.75]
  const jittered = { ...policy, jitter: { min: 0.5, max: 1.5 } }
  const backoff = new Backoff(jittered, { time, random: () => randoms.shift() ?? 0 })
  const delays: number[] = []
  while (randoms.length > 0) delays.push(await time.finish(backoff.wait()))
  assert.deepEqual(delays, [5, 20, 50, 25, 62.5])
})

test('a retry loop is late when its next wait would reach the deadline', async () => {
  const time = new Clock()
  const backoff = new Backoff(policy, { time, deadlineMs: 120 })
  const delays: number[] = []
  while (!backoff.isLate) delays.push(await time.finish(backoff.wait()))
  assert.deepEqual(delays, [10, 20, 40])
})

test('a signal ends a wait and its timer, and later waits do not begin', async () => {
  const time = new Clock()
  const aborter = new AbortController()
  const backoff = new Backoff(policy, { time, signal: aborter.signal })
  const waiting = backoff.wait()
  assert.equal(time.timers.size, 1)
  aborter.abort()
  const later = backoff.wait()
  assert.equal(time.timers.size, 0)
  await Promise.all([waiting, later])
})

test('a sleep leaves no listener at its signals', async () => {
  const time = new Clock()
  const [lasting, ending] = [new AbortController(), new AbortController()]
  await time.finish(sleep(time, 10, lasting.signal))
  const sleeping = sleep(time, 10, lasting.signal, ending.signal)
  ending.abort()
  await sleeping
  assert.deepEqual(getEventListeners(lasting.signal, 'abort'), [])
})
