import assert from 'node:assert/strict'
import test from 'node:test'
import { freeMemory } from '../../base/util/index.ts'
import { RecentBatches } from '../../kafka/state/recent-batches.ts'
import { LeftBuffers } from './left-buffers.ts'
import { createMemoryGauge, processMemoryBytes } from './memory-gauge.ts'

const mebibyte = 1024 * 1024

function detaches(): boolean {
  const buffer = new ArrayBuffer(8)
  freeMemory(new Uint8Array(buffer))
  return buffer.detached
}

test('a node in its own process detaches no buffer until its budget gets tight', (t) => {
  let otherBytes = 0
  const sharedMemory = { processCount: 2, otherBytes: () => otherBytes }
  const gauge = createMemoryGauge(processMemoryBytes() + 4_000 * mebibyte, {
    ownsProcess: true,
    sharedMemory,
  })
  t.after(() => gauge.stop())
  gauge.measure()
  assert.equal(detaches(), false)
  otherBytes = 2_000 * mebibyte
  gauge.measure()
  assert.equal(detaches(), true)
})

test('a node with a small budget, an embedded node and a broker with records detach buffers', () => {
  const detachesWith = (budgetBytes: number, ownsProcess: boolean, work = (): void => undefined): boolean => {
    const gauge = createMemoryGauge(budgetBytes, { ownsProcess })
    work()
    const result = detaches()
    gauge.stop()
    return result
  }
  assert.equal(detachesWith(4_000 * mebibyte, true), false)
  assert.equal(detachesWith(500 * mebibyte, true), true)
  assert.equal(detachesWith(4_000 * mebibyte, false), true)
  assert.equal(
    detachesWith(4_000 * mebibyte, true, () => void new RecentBatches({ recentBytesMax: mebibyte }).take(8)),
    true,
  )
})

test('one collection follows when many buffers were freed, and a second has passed without more', () => {
  const left = new LeftBuffers()
  const steps = [
    [1, 0, false],
    [1, 5_000, false],
    [100, 5_500, false],
    [200, 6_600, false],
    [200, 7_000, false],
    [200, 7_600, true],
    [200, 20_000, false],
  ] as const
  for (const [leftMiB, nowMs, isDue] of steps)
    assert.equal(left.isCollectionDue(leftMiB * mebibyte, nowMs), isDue, `at ${nowMs} ms`)
})
