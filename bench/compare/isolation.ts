// What a quiet client of one protocol feels of a heavy load on another.
import { errorOf, type RedisClient, withRedis } from '../../test/support/redis-client.ts'
import { Generator, targetOf } from '../generator.ts'
import { LatencyHistogram } from '../load/latency.ts'
import { requireOnlySuccess } from '../many-clients.ts'
import { median } from '../median.ts'
import { fill } from '../parts.ts'
import type { Sample } from '../rounds.ts'
import type { WholeNode } from './servers.ts'
import { type Plan, rateOf, type Servers, type Work } from './suite.ts'

const puts = {
  operation: 'put',
  connections: 100,
  streams: 10,
  valueBytes: 256,
  warmUpMs: 1_000,
  seed: 1,
} as const
const script = 'local sum = 0 for i = 1, tonumber(ARGV[1]) do sum = (sum + i) % 7 end return sum'
const scriptMs = 500

export function isolationWorks(plan: Plan): Work<Servers & WholeNode>[] {
  const keyCount = plan.data(100_000)
  const countedMs = plan.load(10_000)
  const common = { rounds: plan.rounds.quick, hasLimit: false }
  return [
    {
      ...common,
      id: 'beside-puts',
      shown: [
        rateOf('GETs of one client, beside 1,000 waiting puts', 'getsPerSecond'),
        { work: 'puts meanwhile', metric: 'putsPerSecond', unit: '/s', p99Metric: 'putsP99Ms' },
      ],
      warmUp: async ({ cluster, redis }) => {
        await fill(cluster.node(0).endpoint, keyCount)
        await withRedis(redis, async (client) => {
          await client.must('SET greeting hello')
          await repeatGets(client, puts.warmUpMs)
        })
      },
      measure: (node) => measureBesidePuts(node, keyCount, countedMs).finally(Generator.killAll),
    },
    {
      ...common,
      id: 'beside-scripts',
      shown: [{ work: `p99 of etcd reads, beside scripts of ${scriptMs} ms`, metric: 'p99Ms', unit: ' ms' }],
      measure: (node) => measureBesideScripts(node, countedMs).finally(Generator.killAll),
    },
  ]
}

async function measureBesidePuts(
  { cluster, redis }: WholeNode,
  keyCount: number,
  countedMs: number,
): Promise<Sample> {
  const load = new Generator('load', { ...targetOf(cluster.node(0)), ...puts, keyCount, countedMs })
  await load.begun
  const gets = await withRedis(redis, (client) => repeatGets(client, countedMs))
  const { requestsPerSecond, p99Ms, statuses } = await load.report()
  requireOnlySuccess(statuses)
  return { ...gets, putsPerSecond: requestsPerSecond, putsP99Ms: p99Ms }
}

async function repeatGets(client: RedisClient, durationMs: number): Promise<Sample> {
  const histogram = new LatencyHistogram()
  const startMs = performance.now()
  for (let sentMs = startMs; sentMs < startMs + durationMs; sentMs = performance.now()) {
    await client.must(['GET', 'greeting'])
    histogram.add(performance.now() - sentMs)
  }
  return {
    getsPerSecond: (1_000 * histogram.count) / (performance.now() - startMs),
    ...histogram.latencies(),
  }
}

/** The reads come at a fixed rate. A client that waits for each response would meet each script only once. */
async function measureBesideScripts({ cluster, redis }: WholeNode, countedMs: number): Promise<Sample> {
  const iterations = await withRedis(redis, iterationsOfScript)
  const probe = new Generator('probe', { ...targetOf(cluster.node(0)), perSecond: 200, puts: false })
  await probe.begun
  const durations: number[] = []
  await withRedis(redis, async (client) => {
    const endMs = performance.now() + countedMs
    do durations.push(await timeScript(client, iterations))
    while (performance.now() < endMs)
  })
  const { gets, statuses } = await probe.stop()
  requireOnlySuccess(statuses)
  return { p50Ms: gets.p50Ms, p99Ms: gets.p99Ms, scriptMs: median(durations) }
}

/** Each server runs Lua at its own speed. */
async function iterationsOfScript(client: RedisClient): Promise<number> {
  for (let iterations = 10_000; ; iterations *= 2) {
    const ms = await timeScript(client, iterations)
    if (ms > scriptMs / 4) return Math.round((iterations * scriptMs) / ms)
  }
}

async function timeScript(client: RedisClient, iterations: number): Promise<number> {
  // Quorate pauses its Redis clients after a long script. That pause must not count for the next one.
  await client.must('GET greeting')
  const startMs = performance.now()
  const error = errorOf(await client.call(['EVAL', script, '0', `${iterations}`]))
  // In a slow moment of the machine, the script reaches Quorate's time limit.
  if (error !== undefined && !error.includes('ran too long')) throw new Error(error)
  return performance.now() - startMs
}
