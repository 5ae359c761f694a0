import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import test from 'node:test'
import { cachedDataVersionTag } from 'node:v8'
import { createMemoryGauge } from './memory-gauge.ts'

const mebibyte = 1024 * 1024

/** Collects garbage in a process with a small heap and more buffers. `factor`: V8's next heap limit over the live heap. */
function collectWith(budgetBytes: number): { factor: number; stderr: string } {
  const program = `
    const { createMemoryGauge } = await import(${JSON.stringify(new URL('memory-gauge.ts', import.meta.url))})
    globalThis.live = [new Array(4_000_000).fill(0.5), new ArrayBuffer(${64 * mebibyte})]
    const gauge = createMemoryGauge(${budgetBytes}, { ownsProcess: true })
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

test('in the process of another program, the gauge changes no flag of V8', () => {
  // The tag is a hash of the flags.
  const tagWith = (ownsProcess: boolean): number => {
    const gauge = createMemoryGauge(mebibyte, { ownsProcess })
    gauge.measure()
    const tag = cachedDataVersionTag()
    gauge.stop()
    return tag
  }
  const before = cachedDataVersionTag()
  assert.equal(tagWith(false), before)
  assert.notEqual(tagWith(true), before)
})

test('beside a large heap, V8 counts buffers in a limit for both, so the next 100 MiB of them cause no collection', () => {
  const program = `
    const { createMemoryGauge } = await import(${JSON.stringify(new URL('memory-gauge.ts', import.meta.url))})
    globalThis.live = [new Array(10_000_000).fill(0.5), new ArrayBuffer(${100 * mebibyte})]
    gc()
    createMemoryGauge(${4_000 * mebibyte}, { ownsProcess: true }).measure()
    gc()
    console.log('begin')
    for (let i = 0; i < 100; i++) {
      live.push(new ArrayBuffer(${mebibyte}))
      await new Promise(setImmediate)
    }`
  const flags = ['--trace-incremental-marking', '--expose-gc', '--input-type=module', '--eval', program]
  const { stdout, stderr } = spawnSync(process.execPath, flags, { encoding: 'utf8' })
  assert.equal(stderr, '')
  assert.doesNotMatch(stdout.split('begin')[1] ?? assert.fail(stdout), /\[IncrementalMarking\] Start/)
})

test('the young generation grows to 32 MiB and no further, however much survives', () => {
  const program = `
    const { createMemoryGauge } = await import(${JSON.stringify(new URL('memory-gauge.ts', import.meta.url))})
    const { getHeapSpaceStatistics } = await import('node:v8')
    const gauge = createMemoryGauge(${4_000 * mebibyte}, { ownsProcess: true })
    const live = []
    for (let i = 0; i < 100; i++) {
      for (let j = 0; j < 16; j++) live.push(new Array(8_000).fill(0.5))
      gauge.measure()
    }
    console.log(getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size)`
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    encoding: 'utf8',
  })
  assert.equal(stderr, '')
  assert.ok(Number(stdout) > 16 * mebibyte && Number(stdout) <= 33 * mebibyte, stdout)
})

test('a small young generation grows to 16 MiB in one step, and no further', () => {
  const program = `
    const { getHeapSpaceStatistics } = await import('node:v8')
    const { createMemoryGauge } = await import(${JSON.stringify(new URL('memory-gauge.ts', import.meta.url))})
    const gauge = createMemoryGauge(${4_000 * mebibyte}, { ownsProcess: true })
    gc({ type: 'major', flavor: 'last-resort' })
    const [sizes, live] = [new Set(), []]
    for (let round = 0; round < 1_000; round++) {
      gauge.measure()
      const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
      sizes.add(Math.round((young.space_used_size + young.space_available_size) / ${mebibyte}))
      live.push(new Array(10_000).fill(round))
    }
    console.log(...sizes)`
  const flags = ['--expose-gc', '--input-type=module', '--eval', program]
  const { stdout, stderr } = spawnSync(process.execPath, flags, { encoding: 'utf8' })
  assert.match(stdout + stderr, /^[12] 16\n$/)
})
