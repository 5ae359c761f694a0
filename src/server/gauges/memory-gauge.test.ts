import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import test from 'node:test'
import { heapGrowthPercent } from './memory-gauge.ts'

const mebibyte = 1024 * 1024
const leftToV8 = 0

/** Sizes in MiB. With the default budget, garbage is collected before 700 MiB are used. */
function growthOf({ heap = 0, buffers = 0, budget = 1_000, heapMax = 4_000 }): number {
  return heapGrowthPercent({
    heapBytes: heap * mebibyte,
    bufferBytes: buffers * mebibyte,
    budgetBytes: budget * mebibyte,
    heapBytesMax: heapMax * mebibyte,
  })
}

test('V8 chooses the growth while the heap has room for four times its size', () => {
  assert.equal(growthOf({ heap: 20 }), leftToV8)
  assert.equal(growthOf({ heap: 174 }), leftToV8)
  assert.equal(growthOf({ heap: 176 }), 290)
})

test('the growth falls as heap and buffers fill the budget, rounded down to steps of 10 %', () => {
  assert.equal(growthOf({ heap: 300 }), 130)
  assert.equal(growthOf({ heap: 300, buffers: 200 }), 60)
  assert.equal(growthOf({ heap: 550 }), 20)
})

test('the growth stays at 10 % without room, also above the budget', () => {
  assert.equal(growthOf({ heap: 690 }), 10)
  assert.equal(growthOf({ heap: 1_200 }), 10)
  assert.equal(growthOf({ heap: 25, buffers: 900 }), 10)
})

test('the heap limit of V8 bounds the growth too, and buffers do not count against it', () => {
  assert.equal(growthOf({ heap: 300, budget: 8_000, heapMax: 1_000 }), 130)
  assert.equal(growthOf({ heap: 300, buffers: 2_000, budget: 8_000, heapMax: 1_000 }), 130)
})

test('a heap of up to 64 MiB with at least as much in buffers gets the highest growth that fits', () => {
  assert.equal(growthOf({ heap: 25, buffers: 25 }), 300)
  assert.equal(growthOf({ heap: 25, buffers: 24 }), leftToV8)
  assert.equal(growthOf({ heap: 64, buffers: 100 }), 300)
  assert.equal(growthOf({ heap: 65, buffers: 100 }), leftToV8)
  assert.equal(growthOf({ heap: 25, buffers: 644 }), 120)
})

/** Collects garbage in a process with a small heap and more buffers. `factor`: V8's next heap limit over the live heap. */
function collectWith(budgetBytes: number): { factor: number; stderr: string } {
  const program = `
    const { createMemoryGauge } = await import(${JSON.stringify(new URL('memory-gauge.ts', import.meta.url))})
    globalThis.live = [new Array(4_000_000).fill(0.5), new ArrayBuffer(${64 * mebibyte})]
    const gauge = createMemoryGauge(${budgetBytes})
    const keepAlive = setInterval(() => {}, 1_000)
    await gauge.collect()
    gauge.measure()
    await gauge.collect()
    clearInterval(keepAlive)`
  const flags = ['--trace-gc-verbose', '--max-semi-space-size=1', '--input-type=module', '--eval', program]
  const { stdout, stderr } = spawnSync(process.execPath, flags, { encoding: 'utf8' })
  const limits = [...stdout.matchAll(/\[HeapController\] Limit: old size: (\d+) KB, new limit: (\d+) KB/g)]
  const [, size, limit] = limits.at(-1) ?? assert.fail(`V8 has traced no limit: ${stderr}`)
  return { factor: Number(limit) / Number(size), stderr }
}

test('V8 follows the growth that the gauge sets, and a collection prints no warning', () => {
  const tight = collectWith(mebibyte)
  const roomy = collectWith(1_000 * mebibyte)
  assert.ok(tight.factor < 1.5, `without room, the heap may grow ${tight.factor} times`)
  assert.ok(roomy.factor > 3.5, `with room, the heap may grow ${roomy.factor} times`)
  assert.equal(tight.stderr + roomy.stderr, '')
})
