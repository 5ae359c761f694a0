import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { createDiskGauge } from './disk-gauge.ts'

test('a slow walk is reused only until the file system has lost half the space above the reserve', async (t) => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'quorate-gauge-'))
  t.after(() => rmSync(dataDirectory, { recursive: true }))
  let [usedBytes, nowMs, stepMs] = [0, 0, 1_000]
  const gauge = createDiskGauge(
    { dataDirectory, diskBudgetBytes: 8_000, segmentBytesMax: 100 },
    { disk: { freeBytes: async () => 1e6 - usedBytes }, time: { monotonicMs: () => (nowMs += stepMs) } },
  )
  const freeWith = async (bytes: number): Promise<number | undefined> => {
    usedBytes = bytes
    writeFileSync(join(dataDirectory, 'records'), Buffer.alloc(bytes))
    return (await gauge())?.freeBytes
  }
  assert.equal(await freeWith(0), 8_000)
  stepMs = 0
  assert.equal(await freeWith(3_400), 8_000)
  assert.equal(await freeWith(3_600), 4_400)
})
