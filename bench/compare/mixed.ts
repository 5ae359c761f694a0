// All three loads at once: on one node of Quorate, and on etcd, Kafka and Redis side by side. Every write is synced.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually, nodeOfCommand, type ProcessCluster, startCluster } from '../../test/processes/harness.ts'
import { residentBytes } from '../../test/support/processes.ts'
import { Generator, targetOf } from '../generator.ts'
import { kafkaClassPath, toolHeap } from '../kafka-java.ts'
import { fillTopic, producerOptions, producerTool } from '../kafka-parts.ts'
import { kafkaWord, startBrokers } from '../kafka-servers.ts'
import { countRecords, createTopic } from '../kafka-topics.ts'
import { requireOnlySuccess } from '../many-clients.ts'
import { fill } from '../parts.ts'
import { redisBenchmarkOptions, runRedisBenchmark } from '../redis-parts.ts'
import type { Sample } from '../rounds.ts'
import { isolationWorks } from './isolation.ts'
import {
  infoAt,
  orStop,
  redisPlaceOf,
  serversOf,
  startRedis,
  startWholeNode,
  supervisedPids,
  type WholeNode,
} from './servers.ts'
import type { Plan, Servers, Suite } from './suite.ts'

/** `cluster` serves the etcd protocol. */
type Running = Servers & WholeNode & { residentBytes(): number }

const endless = 2_000_000_000
/** Java's producer compiles itself meanwhile. */
const warmUpMs = 4_000
const memorySampleMs = 200
const startDeadlineMs = 60_000
const sets = { command: 'set', clients: 64, pipeline: 1 }

/** With `hasProcesses`, Quorate runs with `--processes auto`. */
export function mixedSuite(plan: Plan, hasProcesses: boolean): Suite<Running> {
  const suite = suiteOf(plan, hasProcesses)
  if (!hasProcesses) return suite
  const works = suite.works.map((work) => ({ ...work, id: `processes-${work.id}` }))
  return { ...suite, heading: 'The same, and Quorate with --processes auto', works }
}

function suiteOf(plan: Plan, hasProcesses: boolean): Suite<Running> {
  const keys = plan.data(100_000)
  return {
    heading: 'etcd, Kafka and Redis side by side, all synced',
    start: (side) =>
      side === 'peer' ? startPeers(plan.commands.etcd) : startQuorate(plan.commands.quorate, hasProcesses),
    works: [
      {
        id: 'mixed',
        rounds: plan.rounds.java,
        hasLimit: false,
        shown: [
          {
            work: 'all three loads at once: geometric mean',
            metric: 'meanPerSecond',
            unit: '/s',
          },
          { work: 'its puts', metric: 'putsPerSecond', unit: '/s', p99Metric: 'putsP99Ms' },
          { work: 'its records of 1 KiB, batches of 16 KiB', metric: 'recordsPerSecond', unit: '/s' },
          { work: 'its SETs', metric: 'setsPerSecond', unit: '/s' },
          { work: 'most resident memory meanwhile', metric: 'residentMib', unit: ' MiB' },
        ],
        warmUp: async ({ cluster, bootstrap, redis, settle }) => {
          await fillTopic({ bootstrap, settle, size: 1 }, kafkaClassPath(), plan.data(200_000), 1_024)
          await fill(cluster.node(0).endpoint, keys)
          await runRedisBenchmark(redis.redisPort, { ...sets, pipeline: 16, keys, count: 2 * keys })
        },
        measure: (running) => measureMixed(running, keys, plan.load(10_000)),
      },
      ...isolationWorks(plan),
    ],
  }
}

/** The producer and redis-benchmark run without end, and the servers' counters tell their rates while the puts are counted. */
export async function measureMixed(
  running: Omit<Running, keyof Servers>,
  keys: number,
  countedMs: number,
): Promise<Sample> {
  const { cluster, bootstrap, redis } = running
  const topic = await createTopic(bootstrap, { partitions: 1, replicas: 1, isSynced: true })
  const records = producerOptions(bootstrap, topic, {
    records: endless,
    recordBytes: 1_024,
    batchBytes: 16_384,
  })
  const toolOf = (name: string, options: readonly string[]): ReturnType<typeof nodeOfCommand> =>
    nodeOfCommand(name, bootstrap, join(cluster.directory, name), [name, ...options])
  const producer = toolOf('java', [toolHeap, '-cp', kafkaClassPath(), producerTool, ...records])
  const setter = toolOf(
    'redis-benchmark',
    redisBenchmarkOptions(redis.redisPort, { ...sets, keys, count: endless }),
  )
  const counters = [
    () => countRecords(bootstrap, topic),
    async () => Number(/total_commands_processed:(\d+)/.exec(await infoAt(redis, 'stats'))?.[1]),
  ]
  let mostBytes = 0
  const timer = setInterval(() => {
    mostBytes = Math.max(mostBytes, running.residentBytes())
  }, memorySampleMs)
  try {
    producer.start()
    await eventually(
      'record',
      async () => (await countRecords(bootstrap, topic)) > 0 || undefined,
      startDeadlineMs,
    )
    setter.start()
    const shape = {
      connections: 100,
      streams: 10,
      keyCount: keys,
      valueBytes: 256,
      warmUpMs,
      countedMs,
      seed: 1,
    }
    const puts = new Generator('load', { ...targetOf(cluster.node(0)), ...shape, operation: 'put' })
    await puts.begun
    const [recordsPerSecond = 0, setsPerSecond = 0] = await Promise.all(
      counters.map((read) => rateOf(read, countedMs)),
    )
    const { requestsPerSecond: putsPerSecond, p99Ms: putsP99Ms, statuses } = await puts.report()
    requireOnlySuccess(statuses)
    for (const tool of [producer, setter]) {
      if (tool.endedByItself) throw new Error(`${tool.name} has ended:\n${tool.lastLogLines(15)}`)
    }
    const meanPerSecond = Math.cbrt(putsPerSecond * recordsPerSecond * setsPerSecond)
    return {
      meanPerSecond,
      putsPerSecond,
      putsP99Ms,
      recordsPerSecond,
      setsPerSecond,
      residentMib: mostBytes / 2 ** 20,
    }
  } finally {
    clearInterval(timer)
    Generator.killAll()
    await Promise.all([producer.end('SIGKILL'), setter.end('SIGKILL')])
  }
}

async function rateOf(read: () => Promise<number>, ms: number): Promise<number> {
  const waited = sleep(ms)
  const first = await read()
  const startMs = performance.now()
  await waited
  return (((await read()) - first) * 1_000) / (performance.now() - startMs)
}

async function startQuorate(command: string, hasProcesses: boolean): Promise<Running> {
  const node = await startWholeNode(command, hasProcesses)
  const first = node.cluster.node(0)
  const pids = hasProcesses ? supervisedPids(first) : [first.servingPid()]
  return {
    ...node,
    ...serversOf(node.cluster.nodes, () => node.cluster.stop(), pids),
    residentBytes: () => pids.reduce((sum, pid) => sum + residentBytes(pid), 0),
  }
}

async function startPeers(etcd: string): Promise<Running> {
  const started: ProcessCluster[] = []
  const stop = async (): Promise<void> => void (await Promise.all(started.map((each) => each.stop())))
  return await orStop({ stop }, async () => {
    const cluster = await startCluster(etcd, { label: 'bench-mixed', size: 1 })
    started.push(cluster)
    const redis = await startRedis(1)
    started.push(redis)
    const brokers = await startBrokers(kafkaWord, 1, kafkaClassPath())
    started.push(brokers.cluster)
    const nodes = started.flatMap((each) => each.nodes)
    const pids = nodes.map((node) => node.servingPid())
    return {
      cluster,
      bootstrap: brokers.bootstrap,
      redis: redisPlaceOf(redis),
      ...serversOf(nodes, stop),
      residentBytes: () => pids.reduce((sum, pid) => sum + residentBytes(pid), 0),
    }
  })
}
