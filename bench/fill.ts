// Fills one node with small Redis keys under a light load, kills it and starts it. See README.md.
import assert from 'node:assert/strict'
import { readFileSync, rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { exitOnSignals, type ProcessNode } from '../test/processes/harness.ts'
import { Arguments } from '../test/support/arguments.ts'
import { processorMs, residentBytes } from '../test/support/processes.ts'
import { type RedisClient, type RedisPlace, withRedis } from '../test/support/redis-client.ts'
import { startWholeNode } from './compare/servers.ts'
import { describeCommit, describeMachine } from './machine.ts'
import { fillRedis, infoNumberAt, keyShapes, startWithKeys } from './redis-keys.ts'
import { storeResult } from './result-file.ts'
import type { Sample } from './rounds.ts'
import { markdownOf } from './table.ts'

const usage = `npm run bench -- fill [options]
  --mib 12288            fills until used_memory has reached this
  --memory-budget 90%    of the node, which refuses Redis writes at three quarters of it
  --seconds 30           of the light load alone, after the fill and after the start
  --quorate bin/quorate  the command of Quorate
  --out bench/results    where the figures are stored; "none" stores nothing
The node stores its data under TMPDIR, which needs room for three times the data.`

const mebibyte = 2 ** 20
const shapes = Object.values(keyShapes)
/** Of each shape, before the next look at `used_memory`. */
const keysPerStep = 10_000
const pingEveryMs = 5
const writeEveryMs = 10
const startMsMax = 3_600_000
const progressEveryMs = 30_000

const figureNames = {
  seconds: 'seconds',
  cpuSeconds: 'CPU seconds',
  longestPingMs: 'longest pause: the wait of a PING, in ms',
  busiestPingMs: 'most CPU time of the event loop during a PING, in ms',
  longestWriteMs: 'longest wait of an INCR, in ms',
  usedMiB: 'used_memory, in MiB',
  residentMiB: 'resident memory, in MiB',
  mappings: 'memory mappings',
} as const

async function main(): Promise<void> {
  const options = new Arguments(usage)
  const settings = {
    mib: options.number('mib', 12 * 1024),
    budget: options.text('memory-budget', '90%'),
    seconds: options.number('seconds', 30),
  }
  const command = options.text('quorate', 'bin/quorate')
  const out = options.text('out', 'bench/results')
  options.refuseUnknown()

  const begin = {
    date: new Date().toISOString().slice(0, 10),
    ...describeCommit(),
    machine: describeMachine(),
  }
  const { cluster, redis } = await startWholeNode(command, false, [`--memory-budget=${settings.budget}`])
  exitOnSignals()
  process.on('exit', () => rmSync(cluster.directory, { recursive: true, force: true, maxRetries: 5 }))
  const node = cluster.node(0)
  const phases: Record<string, Sample> = {}
  const idle = (): Promise<void> => sleep(1_000 * settings.seconds)
  let keyCount = 0
  try {
    phases.fill = await underLightLoad(node, redis, () => fill(redis, settings.mib * mebibyte))
    phases.full = await underLightLoad(node, redis, idle)
    keyCount = Number(await withRedis(redis, (client) => client.must('DBSIZE')))
    await node.end('SIGKILL')
    phases.start = await start(node, redis, keyCount)
    phases.afterwards = await underLightLoad(node, redis, idle)
  } finally {
    // The phases before a failure took long, and are still good.
    console.log(tableOf(phases))
    await node.end('SIGKILL')
  }
  const mappingsMax = Number(readFileSync('/proc/sys/vm/max_map_count', 'utf8'))
  console.log(`${keyCount.toLocaleString('en')} keys. A process may have ${mappingsMax} mappings.`)
  const result = { ...begin, settings, keyCount, mappingsMax, phases }
  if (out !== 'none') console.log(`stored in ${storeResult(out, 'fill', result)}`)
}

async function fill(place: RedisPlace, bytes: number): Promise<void> {
  let shownMs = performance.now()
  for (let first = 0; ; first += keysPerStep) {
    const usedBytes = await infoNumberAt(place, 'memory', 'used_memory')
    if (usedBytes >= bytes) return
    if (performance.now() - shownMs > progressEveryMs) {
      shownMs = performance.now()
      console.error(`${Math.round(usedBytes / mebibyte)} MiB`)
    }
    for (const shape of shapes) await fillRedis(place, shape, keysPerStep, first)
  }
}

async function start(node: ProcessNode, place: RedisPlace, keyCount: number): Promise<Sample> {
  const startMs = performance.now()
  await startWithKeys(node, place, keyCount, startMsMax)
  const seconds = (performance.now() - startMs) / 1_000
  const pid = node.servingPid()
  return { seconds, cpuSeconds: processorMs(pid) / 1_000, ...(await memoryOf(pid, place)) }
}

/** One client sends PING, which waits only for the event loop. Another one writes, and so also waits for the disk. */
async function underLightLoad(
  node: ProcessNode,
  place: RedisPlace,
  work: () => Promise<void>,
): Promise<Sample> {
  const pid = node.servingPid()
  const before = { ms: performance.now(), cpuMs: processorMs(pid) }
  const longest = { longestPingMs: 0, busiestPingMs: 0, longestWriteMs: 0 }
  let isOver = false
  const ping = async (client: RedisClient): Promise<void> => {
    for (; !isOver; await sleep(pingEveryMs)) {
      const [sentMs, loopMs] = [performance.now(), eventLoopMs(pid)]
      await client.must('PING')
      longest.longestPingMs = Math.max(longest.longestPingMs, performance.now() - sentMs)
      longest.busiestPingMs = Math.max(longest.busiestPingMs, eventLoopMs(pid) - loopMs)
    }
  }
  const write = async (client: RedisClient): Promise<void> => {
    for (let count = Number(await client.must('GET writes')); !isOver; await sleep(writeEveryMs)) {
      const sentMs = performance.now()
      const reply = await client.must('INCR writes')
      longest.longestWriteMs = Math.max(longest.longestWriteMs, performance.now() - sentMs)
      count++
      assert.equal(reply, count)
    }
  }
  await Promise.all([work(), withRedis(place, ping), withRedis(place, write)].map(endsAll))
  return {
    seconds: (performance.now() - before.ms) / 1_000,
    cpuSeconds: (processorMs(pid) - before.cpuMs) / 1_000,
    ...longest,
    ...(await memoryOf(pid, place)),
  }

  function endsAll(part: Promise<void>): Promise<void> {
    return part.finally(() => {
      isOver = true
    })
  }
}

/** The CPU time of the first thread. Unlike a wait, it does not include the time without a core. */
function eventLoopMs(pid: number): number {
  return Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6
}

async function memoryOf(pid: number, place: RedisPlace): Promise<Sample> {
  return {
    usedMiB: (await infoNumberAt(place, 'memory', 'used_memory')) / mebibyte,
    residentMiB: residentBytes(pid) / mebibyte,
    mappings: readFileSync(`/proc/${pid}/maps`, 'utf8').trimEnd().split('\n').length,
  }
}

function tableOf(phases: Readonly<Record<string, Sample>>): string {
  const show = (value: number | undefined): string =>
    value?.toLocaleString('en', { maximumFractionDigits: value < 100 ? 1 : 0 }) ?? ''
  const rows = Object.entries(figureNames).map(([figure, name]) => [
    name,
    ...Object.values(phases).map((sample) => show(sample[figure])),
  ])
  return markdownOf(['', ...Object.keys(phases)], rows)
}

await main()
