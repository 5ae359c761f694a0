import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { createDiskGauge } from './disk-gauge.ts'

/** A gauge with a budget of 8,000 bytes, after a first walk that was slow. Resolves with a function that writes and measures. */
async function afterSlowWalk(t: TestContext) {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'quorate-gauge-'))
  t.after(() => rmSync(dataDirectory, { recursive: true }))
  let [volumeBytes, nowMs, stepMs] = [0, 0, 1_000]
  const gauge = createDiskGauge(
    { dataDirectory, diskBudgetBytes: 8_000, segmentBytesMax: 100 },
    { disk: { freeBytes: async () => volumeBytes }, time: { monotonicMs: () => (nowMs += stepMs) } },
  )
  const freeWith = async (usedBytes: number, freedByOthersBytes = 0): Promise<number | undefined> => {
    volumeBytes = 1e6 - usedBytes + freedByOthersBytes
    writeFileSync(join(dataDirectory, 'records'), Buffer.alloc(usedBytes))
    return (await gauge())?.freeBytes
  }
  assert.equal(await freeWith(0), 8_000)
  stepMs = 0
  return freeWith
}

test('a slow walk is reused only until the file system has lost half the space above the reserve', async (t) => {
  const freeWith = await afterSlowWalk(t)
  assert.equal(await freeWith(3_400), 8_000)
  assert.equal(await freeWith(3_600), 4_400)
})

test('what another program deletes does not hide the writes since a slow walk', async (t) => {
  const freeWith = await afterSlowWalk(t)
  assert.equal(await freeWith(7_500, 500_000), 500)
})
