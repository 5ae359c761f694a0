import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { oldGenerationBytesMax } from './heap-limit.ts'

const mebibyte = 1024 * 1024

/** Sizes in MiB. */
function limitOf(heap: number, options: string, workerOldMiBMax?: number): number {
  const sizes = { heapBytesMax: heap * mebibyte, machineBytes: 10_000 * mebibyte }
  return oldGenerationBytesMax({ ...sizes, options, workerOldMiBMax }) / mebibyte
}

test('a chosen size of the old generation counts, however large the young one is', () => {
  assert.equal(limitOf(288, '--max-old-space-size=96'), 96)
  assert.equal(limitOf(144, '--enable-source-maps "--max_old_space_size=96"'), 96)
  assert.equal(limitOf(392, '--max-old-space-size=96 --max-old-space-size=200'), 200)
  assert.equal(limitOf(292, '--max-old-space-size=4000 --max-old-space-size-percentage=1'), 100)
  assert.equal(limitOf(288, '', 96), 96)
  assert.equal(limitOf(320, '--max-old-space-size=128', 4_096), 128)
})

test('otherwise the young generation is taken to be as large as it can be', () => {
  assert.equal(limitOf(4_288, ''), 4_096)
  assert.equal(limitOf(4_288, '--max-old-space-size=0'), 4_096)
  assert.equal(limitOf(128, '--max-heap-size=128'), 64)
  assert.equal(limitOf(1_024, '--max-heap-size=1024 --max-semi-space-size=256'), 256)
})

/** In MiB, of a process with this heap limit. */
function gaugedLimitOf(heapMiB: number): number {
  const gauge = JSON.stringify(new URL('memory-gauge.ts', import.meta.url))
  const program = `import(${gauge}).then((module) => console.log(module.createMemoryGauge(Infinity).heapBytesMax))`
  const env = { ...process.env, NODE_OPTIONS: `--max-old-space-size=${heapMiB}` }
  return Math.floor(
    Number(execFileSync(process.execPath, ['--eval', program], { env, encoding: 'utf8' })) / mebibyte,
  )
}

test('the gauge of a process with a small heap stays below the size at which V8 aborts', () => {
  assert.equal(gaugedLimitOf(96), 86)
})

test('the gauge of a process with a large heap stays below the memory mappings of the kernel', () => {
  const mappableMiB = Number(readFileSync('/proc/sys/vm/max_map_count', 'utf8')) / 4
  const heapMiB = Math.min(Math.floor(2 * mappableMiB), 1_000_000)
  assert.ok(gaugedLimitOf(heapMiB) < 0.8 * mappableMiB)
})
