import assert from 'node:assert/strict'
import test from 'node:test'
import { createNodeTime } from './index.ts'

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

test('each turn of the event loop runs one piece of bulk work, in the order of the calls', async () => {
  const time = createNodeTime()
  const begun: number[][] = []
  let begunInTurn: number[] = []
  const work = async (id: number): Promise<void> => {
    for (let piece = 0; piece < 2; piece++) {
      await time.yieldBulkTurn()
      begunInTurn.push(id)
    }
  }
  const works = [1, 2, 3].map(work)
  for (let turns = 0; turns < 8; turns++) {
    await turn()
    begun.push(begunInTurn)
    begunInTurn = []
  }
  await Promise.all(works)
  assert.deepEqual(begun, [[1], [2], [3], [1], [2], [3], [], []])
})

test('a single piece of bulk work gets the next turn, and each clock has its own queue', async () => {
  const [time, other] = [createNodeTime(), createNodeTime()]
  let begunCount = 0
  const count = (): void => void begunCount++
  for (let turns = 1; turns <= 3; turns++) {
    void time.yieldBulkTurn().then(count)
    void other.yieldBulkTurn().then(count)
    await turn()
    assert.equal(begunCount, 2 * turns)
  }
})

test('a timer fires once, and not before its delay on the monotonic clock', async () => {
  const time = createNodeTime()
  for (const delayMs of [0, 0.4, 3.7]) {
    const start = time.monotonicMs()
    let count = 0
    await new Promise<void>((resolve) => {
      time.startTimer(delayMs, () => {
        count++
        resolve()
      })
      assert.equal(count, 0, 'the callback ran inside startTimer')
    })
    assert.ok(time.monotonicMs() - start >= delayMs)
    await time.yieldTurn()
    assert.equal(count, 1)
  }
})

test('a delay beyond the limit of setTimeout does not fire early, and a cancelled timer never fires', async () => {
  const time = createNodeTime()
  let fired = 0
  const long = time.startTimer(2 ** 40, () => fired++)
  const cancelled = time.startTimer(1, () => fired++)
  cancelled.cancel()
  await new Promise<void>((resolve) => time.startTimer(5, resolve))
  assert.equal(fired, 0)
  long.cancel()
  assert.throws(() => time.startTimer(Number.NaN, () => undefined), /a delay is a number/)
})

test('a timer that the event loop fires too early continues to wait', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  let fired = 0
  createNodeTime().startTimer(60_000, () => fired++)
  // A minute has passed for setTimeout, but not on the monotonic clock.
  t.mock.timers.tick(60_000)
  assert.equal(fired, 0)
})

test('yieldTurn lets the event loop run first', async () => {
  const time = createNodeTime()
  let turn = 0
  setImmediate(() => turn++)
  await time.yieldTurn()
  assert.equal(turn, 1)
  assert.ok(Math.abs(time.wallMs() - Date.now()) < 60_000)
})
