// How long a cluster inside a test takes to start, to return to a saved state, and to skip 30 days of a daily schedule:
// `npm run bench -- test-cluster`. Uses the built package in one process, as a test file does. Prints milliseconds and stores
// them in bench/results, unless `--out none` is given.
import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import type { startTestCluster } from '../src/testing.ts'
import { describeCommit, describeMachine } from './machine.ts'
import { median } from './median.ts'
import { storeResult } from './result-file.ts'

const rounds = 30
/** Keys in the saved state. */
const keys = 20
const skippedDays = 30

const { out } = parseArgs({ options: { out: { type: 'string', default: 'bench/results' } } }).values
const loadingMs = performance.now()
const path = '../dist/testing.cjs'
const testing: { readonly startTestCluster: typeof startTestCluster } = await import(path)
const loadMs = performance.now() - loadingMs
const samples: Record<string, { firstMs: number; medianMs: number; processorMs: number }> = {}

/** `work` returns what must be done afterwards, outside of the measurement. */
async function measure(name: string, work: () => Promise<() => Promise<void>>): Promise<void> {
  const times: number[] = []
  const processorTimes: number[] = []
  for (let round = 0; round < rounds; round++) {
    const cpu = process.cpuUsage()
    const startedMs = performance.now()
    const finish = await work()
    times.push(performance.now() - startedMs)
    const { user, system } = process.cpuUsage(cpu)
    processorTimes.push((user + system) / 1000)
    await finish()
  }
  samples[name] = {
    firstMs: Math.round(times[0] ?? 0),
    medianMs: rounded(median(times)),
    processorMs: rounded(median(processorTimes)),
  }
}

for (const nodes of [1, 3]) {
  await measure(`start ${nodes}`, async () => {
    const cluster = await testing.startTestCluster({ nodes })
    return () => cluster.close()
  })
}
for (const nodes of [1, 3]) {
  const cluster = await testing.startTestCluster({ nodes })
  for (let key = 0; key < keys; key++) await cluster.client.put(`/key/${key}`, 'value')
  const saved = await cluster.save()
  await measure(`restore ${nodes}`, async () => {
    await cluster.restore(saved)
    return () => Promise.resolve()
  })
  await cluster.close()
}
for (const nodes of [1, 3]) {
  const cluster = await testing.startTestCluster({ nodes })
  const reports = cluster.client.jobs<string>('reports')
  let runCount = 0
  await reports.schedule('daily', 'sales', { cron: '@daily' })
  await reports.work(() => runCount++)
  await measure(`skip ${nodes}`, async () => {
    runCount = 0
    await cluster.advance(skippedDays * 86_400_000)
    return async () => assert.equal(runCount, skippedDays)
  })
  await cluster.close()
}
console.log(`the package was loaded in ${Math.round(loadMs)} ms`)
console.table(samples)
if (out !== 'none') {
  const date = new Date().toISOString().slice(0, 10)
  const result = {
    date,
    ...describeCommit(),
    machine: describeMachine(),
    loadMs: Math.round(loadMs),
    samples,
  }
  console.log(`stored in ${storeResult(out, 'test-cluster', result)}`)
}

function rounded(ms: number): number {
  return Math.round(10 * ms) / 10
}
