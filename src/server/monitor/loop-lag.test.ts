import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/etcd-api.ts'
import { LoopLagWindow } from './loop-lag.ts'

/** A histogram that records the lags given by the test. */
class ScriptedHistogram {
  #samples: number[] = []

  add(lagMs: number): void {
    this.#samples.push((lagMs + 10) * 1e6)
  }

  get max(): number {
    return Math.max(0, ...this.#samples)
  }

  percentile(percent: number): number {
    return (
      this.#samples.toSorted((left, right) => left - right)[
        Math.floor((this.#samples.length * percent) / 100)
      ] ?? 0
    )
  }

  reset(): void {
    this.#samples = []
  }

  disable(): boolean {
    return true
  }
}

test('every reader sees the lag of the last 30 seconds, and reading does not reset it', async () => {
  const time = new ManualTime()
  const histograms: ScriptedHistogram[] = []
  const lag = new LoopLagWindow(time, () => {
    const histogram = new ScriptedHistogram()
    histograms.push(histogram)
    return histogram
  })
  const addLag = (lagMs: number): void => {
    for (const histogram of histograms) histogram.add(lagMs)
  }
  assert.deepEqual(lag.read(), { p50: 0, p99: 0, max: 0 })
  await time.advance(20_000)
  addLag(200)
  addLag(1)
  addLag(1)
  for (let reader = 0; reader < 3; reader++) assert.deepEqual(lag.read(), { p50: 1, p99: 200, max: 200 })
  // The lag is still visible after 30 seconds and gone after 70.
  await time.advance(30_000)
  assert.equal(lag.read().max, 200)
  await time.advance(40_000)
  assert.equal(lag.read().max, 0)
  lag.stop()
  assert.equal(time.timers, 0)
})
