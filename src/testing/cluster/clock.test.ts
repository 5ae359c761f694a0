import assert from 'node:assert/strict'
import test from 'node:test'
import { ClusterClock, createMemberTime } from './clock.ts'
import { Life } from './life.ts'

/** The timers under test do not keep the process alive. */
function stayAlive(t: test.TestContext): void {
  const hold = setInterval(() => undefined, 1_000)
  t.after(() => clearInterval(hold))
}

const fired = (clock: ClusterClock, delayMs: number): Promise<void> =>
  new Promise((resolve) => void clock.startTimer(delayMs, resolve))

test('the clock stands still while the process does', () => {
  const clock = new ClusterClock()
  const startMs = clock.nowMs()
  const untilMs = performance.now() + 300
  while (performance.now() < untilMs);
  const passedMs = clock.nowMs() - startMs
  assert.ok(passedMs > 0 && passedMs <= 100, `${passedMs} ms`)
})

test('timers that hurry fire in order and early, and the clock does not change', async (t) => {
  stayAlive(t)
  const clock = new ClusterClock()
  const startMs = clock.nowMs()
  const order: number[] = []
  const timers = [5_000, 1_000, 3_000].map((ms) => fired(clock, ms).then(() => order.push(ms)))
  clock.startTimer(500, () => assert.fail('a cancelled timer fired')).cancel()
  await clock.hurry(Promise.all(timers), 10_000)
  assert.deepEqual(order, [1_000, 3_000, 5_000])
  assert.ok(clock.nowMs() - startMs < 1_000)
  // From here on, time is as slow as ever.
  const laterMs = clock.nowMs()
  await fired(clock, 20)
  assert.ok(clock.nowMs() - laterMs >= 20)
})

test('a paused node gets its timers and turns when it resumes, in order', async (t) => {
  stayAlive(t)
  const clock = new ClusterClock()
  const life = new Life()
  const time = createMemberTime(clock, life, () => 5)
  const seen: string[] = []
  life.pause()
  void time.yieldTurn().then(() => seen.push('turn'))
  time.startTimer(1, () => seen.push('timer'))
  await fired(clock, 20)
  assert.deepEqual(seen, [])
  life.resume()
  await new Promise((resolve) => setImmediate(resolve))
  assert.deepEqual(seen.toSorted(), ['timer', 'turn'])
  assert.ok(Math.abs(time.wallMs() - Date.now() - 5) < 100)
})

test('time passes also while no node looks at the clock', (t) => {
  let nowMs = 0
  t.mock.method(performance, 'now', () => nowMs)
  t.mock.timers.enable({ apis: ['setInterval'] })
  const clock = new ClusterClock()
  for (nowMs = 10; nowMs < 1_000; nowMs += 10) t.mock.timers.tick(10)
  assert.equal(clock.nowMs(), 1_000)
  clock.stop()
})

test('a timer that is cancelled before its callback runs stays silent, also after a pause', async (t) => {
  stayAlive(t)
  const clock = new ClusterClock()
  const life = new Life()
  const time = createMemberTime(clock, life, () => 0)
  life.pause()
  const answered = new Promise<void>((resolve) => {
    life.deliver(() => {
      timeout.cancel()
      resolve()
    })
  })
  const timeout = time.startTimer(1, () => assert.fail('a cancelled timer fired'))
  await fired(clock, 20)
  life.resume()
  await answered
})

test('the limit of one pause does not end the next one', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const life = new Life()
  life.pause(100)
  life.resume()
  life.pause()
  t.mock.timers.tick(100)
  assert.equal(life.isPaused, true)
  life.pause(100)
  t.mock.timers.tick(100)
  assert.equal(life.isPaused, false)
})
