// A cluster of real processes grows under a steady load of Kafka and Redis Cluster clients.
//   npm run suite -- grow                 three nodes grow to six
//   npm run suite -- grow --measure cpu   the CPU time of the busiest node on three, six and nine nodes
// Lost or reordered data fails the run, and so does a missed target of bytes. Times fail it only with --strict: they need a quiet
// machine, and all nodes share its cores.
import { writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { describeCommit, describeMachine } from '../../bench/machine.ts'
import { storeResult } from '../../bench/result-file.ts'
import { createNodeTime } from '../../src/base/platform/index.ts'
import { exitOnSignals } from '../processes/harness.ts'
import { Arguments } from '../support/arguments.ts'
import { KafkaLoad, RedisLoad, type Sample } from '../support/numbered-load.ts'
import { processorMs } from '../support/processes.ts'
import { realNetwork, realTime } from '../support/real-world.ts'
import { GrowingCluster } from './growing-cluster.ts'

const usage = `npm run suite -- grow [--measure growth|cpu]
  --megabytes N     data before the growth, a tenth of it in Redis; default: 300 for growth, 30 for cpu
  --rate N          Redis writes a second, and Kafka records of 200 bytes; default: 200
  --seconds 15      length of each measurement at rest
  --flags "..."     for the voters, such as --move-rate=16MiB
  --strict          a missed target of time fails the run too
  --store DIR       write the figures into a new file there`

interface Figure {
  readonly name: string
  readonly value: number
  readonly target?: number
  /** It depends on the speed of the machine. */
  readonly isTime?: boolean
}

interface Run {
  readonly cluster: GrowingCluster
  readonly loads: Readonly<Record<'Kafka' | 'Redis', KafkaLoad | RedisLoad>>
  readonly measureMs: number
}

const [kafkaWriters, redisWriters, recordsPerWrite] = [8, 8, 4]
const warmUpMs = 5_000
const restMsMax = 240_000
const megabyte = 1e6

async function main(): Promise<number> {
  const options = new Arguments(usage)
  const measure = options.text('measure', 'growth')
  if (measure !== 'growth' && measure !== 'cpu') options.fail('--measure must be growth or cpu')
  const megabytes = options.number('megabytes', measure === 'cpu' ? 30 : 300)
  const rate = options.number('rate', 200)
  const measureMs = 1_000 * options.number('seconds', 15)
  const flags = options.text('flags', '').split(' ').filter(Boolean)
  const [isStrict, store] = [options.flag('strict'), options.maybe('store')]
  options.refuseUnknown()
  exitOnSignals()
  const cluster = new GrowingCluster()
  let problems = ['the run did not end']
  try {
    await cluster.start(flags)
    const loads = await startLoads(cluster, megabytes * megabyte, rate)
    await sleep(warmUpMs)
    const figures = await (measure === 'cpu' ? measureCpu : measureGrowth)({ cluster, loads, measureMs })
    problems = (await Promise.all([loads.Kafka.finish(), loads.Redis.finish()])).flat()
    if (problems.length === 0) console.log('nothing that was acknowledged is lost, doubled or reordered')
    figures.push({ name: 'Redis writes that got an error or no reply', value: loads.Redis.failedCount })
    for (const { name, value, target, isTime } of figures) {
      const isMet = target === undefined || value <= target
      const verdict = target === undefined ? '' : ` (target: at most ${target}, ${isMet ? 'met' : 'MISSED'})`
      console.log(`${name}: ${Number(value.toFixed(2))}${verdict}`)
      if (!isMet && (isStrict || isTime !== true)) problems.push(`${name} misses its target`)
    }
    const result = {
      date: new Date().toISOString().slice(0, 10),
      ...describeCommit(),
      megabytes,
      rate,
      flags,
      figures,
      machine: describeMachine(),
    }
    if (store !== undefined) console.log(storeResult(store, `grow-${measure}`, result))
  } finally {
    await cluster.processes.stop(problems.length > 0)
    if (problems.length > 0) {
      for (const node of cluster.processes.nodes) writeFileSync(node.logPath, node.program.stderr)
      console.log(`logs and data: ${cluster.processes.directory}`)
    }
  }
  for (const problem of problems) console.log(`VIOLATION ${problem}`)
  return problems.length === 0 ? 0 : 1
}

async function startLoads(
  cluster: GrowingCluster,
  bytes: number,
  rate: number,
): Promise<{ Kafka: KafkaLoad; Redis: RedisLoad }> {
  const world = { network: realNetwork, time: createNodeTime(), clientTime: realTime }
  const kafka = await KafkaLoad.open(world, {
    addresses: cluster.kafkaAddresses,
    partitions: 72,
    valueBytes: 200,
    recordsPerWrite,
    writers: kafkaWriters,
    intervalMs: (1_000 * kafkaWriters * recordsPerWrite) / rate,
  })
  const redis = new RedisLoad(world, {
    addresses: cluster.redisAddresses,
    listsPerWriter: 128,
    valueBytes: 50,
    writers: redisWriters,
    intervalMs: (1_000 * redisWriters) / rate,
  })
  await Promise.all([kafka.fill(0.9 * bytes), redis.fill(0.1 * bytes)])
  await kafka.start()
  redis.start()
  return { Kafka: kafka, Redis: redis }
}

async function measureGrowth({ cluster, loads, measureMs }: Run): Promise<Figure[]> {
  const beforeMs = performance.now()
  await sleep(measureMs)
  const startMs = performance.now()
  await cluster.growTo(6)
  const { view, endMs, moves, splits, movedBytes } = await cluster.untilRest(restMsMax)
  for (const { name, replicas, leaders, bytes } of view.nodes)
    console.log(`${name}: ${replicas} replicas, ${leaders} leaders, ${Math.round(bytes / megabyte)} MB`)
  const held = view.nodes.map(({ bytes }) => bytes)
  // In an even cluster, the three new nodes have half of all bytes.
  const bytesMin = sum(held) / 2
  const latencies = Object.entries(loads).flatMap(([name, { pace }]): Figure[] => {
    const [before, during] = [p99(pace.samples, beforeMs, startMs), p99(pace.samples, startMs, endMs)]
    const seconds = Array.from(
      { length: Math.ceil((endMs - startMs) / 1_000) },
      (_, i) => startMs + 1_000 * i,
    )
    console.log(
      `${name} p99 of each second, ms: ${seconds.map((ms) => Math.round(p99(pace.samples, ms, ms + 1_000))).join(' ')}`,
    )
    return [
      { name: `${name} p99 before, ms`, value: before },
      { name: `${name} p99 during, ms`, value: during },
      { name: `${name} p99 during over before`, value: during / before, target: 2, isTime: true },
    ]
  })
  return [
    { name: 'seconds until rest', value: (endMs - startMs) / 1_000 },
    { name: 'moves', value: moves },
    { name: 'splits', value: splits },
    { name: 'moved MB', value: movedBytes / megabyte },
    { name: 'moved bytes over the minimum', value: movedBytes / bytesMin, target: 1.2 },
    { name: 'fullest node over the mean', value: overMean(held), target: 1.25 },
    { name: 'the same by the partition files on disk', value: overMean(cluster.topicBytes()), target: 1.25 },
    ...latencies,
  ]
}

/** The load is the same in each step, and no node has a quota. So this shows work for each node, not throughput. */
async function measureCpu({ cluster, loads, measureMs }: Run): Promise<Figure[]> {
  const figures: Figure[] = []
  let first: number | undefined
  for (const [count, target] of [[3], [6, 0.6], [9, 0.45]] as const) {
    if (first !== undefined) {
      await cluster.growTo(count)
      await cluster.untilRest(restMsMax)
    }
    const read = (): number[] => cluster.processes.nodes.map(({ pid }) => processorMs(pid))
    const writes = (): number =>
      loads.Kafka.pace.samples.length * recordsPerWrite + loads.Redis.pace.samples.length
    const [before, writesBefore] = [read(), writes()]
    await sleep(measureMs)
    const used = read().map((ms, i) => (1_000 * (ms - (before[i] ?? 0))) / measureMs)
    console.log(`${count} nodes, CPU ms a second: ${used.map(Math.round).join(' ')}`)
    const busiest = Math.max(...used)
    first ??= busiest
    figures.push(
      { name: `writes a second on ${count} nodes`, value: (1_000 * (writes() - writesBefore)) / measureMs },
      { name: `CPU ms a second of the busiest of ${count} nodes`, value: busiest },
    )
    if (target !== undefined)
      figures.push({
        name: `the busiest of ${count} nodes over that of 3`,
        value: busiest / first,
        target,
        isTime: true,
      })
  }
  return figures
}

function p99(samples: readonly Sample[], fromMs: number, toMs: number): number {
  const latencies = samples
    .filter(({ dueMs }) => dueMs >= fromMs && dueMs < toMs)
    .map(({ latencyMs }) => latencyMs)
  return latencies.sort((left, right) => left - right)[Math.floor(0.99 * latencies.length)] ?? Number.NaN
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

function overMean(values: readonly number[]): number {
  return (Math.max(...values) * values.length) / sum(values)
}

process.exitCode = await main()
// A client that does not end must not keep the run alive.
process.exit()
