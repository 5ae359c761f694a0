// What Redis data costs at real sizes: resident memory, a restart, and a cache at its `maxmemory`.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ProcessCluster } from '../../test/processes/harness.ts'
import { anonymousBytes, processorMs } from '../../test/support/processes.ts'
import { type RedisPlace, withRedis } from '../../test/support/redis-client.ts'
import { fillRedis, infoNumberAt, type KeyShape, keyShapes, startWithKeys } from '../redis-keys.ts'
import { runRedisBenchmark } from '../redis-parts.ts'
import type { Sample } from '../rounds.ts'
import { measureLoad } from './redis.ts'
import type { Side } from './report.ts'
import {
  type MeasuredServers,
  orStop,
  redisPlaceOf,
  serversOf,
  startRedis,
  startWholeNode,
} from './servers.ts'
import { type Plan, rateOf, type Servers, type Suite, suiteWithoutServers, type Work } from './suite.ts'

interface OneNode extends MeasuredServers {
  readonly cluster: ProcessCluster
  readonly place: RedisPlace
}

const mebibyte = 2 ** 20
const idleMs = 60_000
const restartMsMax = 600_000

export function redisDataSuites(plan: Plan): Suite[] {
  const count = plan.data(1_000_000)
  const keysSuite = suiteWithoutServers(`Redis with ${count.toLocaleString('en')} keys, one node`, [
    ...Object.entries(keyShapes).map(([name, shape]) => memoryWork(plan, name, shape, count)),
    idleWork(plan, count),
    restartWork(plan, count),
  ])
  // Redis needs the first 4 MiB for itself and its clients.
  const maxmemory = 4 * mebibyte + plan.data(44 * mebibyte)
  const cacheSuite: Suite<OneNode> = {
    heading: 'Redis as an LRU cache at its maxmemory, one node',
    start: (side) => startCache(plan, side, maxmemory),
    works: [cacheWork(plan, maxmemory)],
  }
  return [keysSuite, cacheSuite]
}

function memoryWork(plan: Plan, name: string, shape: KeyShape, count: number): Work<Servers> {
  const measure = async ({ cluster, place, settle }: OneNode): Promise<Sample> => {
    await settle()
    const emptyBytes = cluster.node(0).residentBytes()
    await fillRedis(place, shape, count)
    await settle()
    const bytes = cluster.node(0).residentBytes()
    return {
      residentMiB: bytes / mebibyte,
      residentBytesPerKey: (bytes - emptyBytes) / count,
      usedBytesPerKey: (await infoNumberAt(place, 'memory', 'used_memory')) / count,
    }
  }
  return {
    id: `redis-memory-${name}`,
    rounds: plan.rounds.large,
    hasLimit: false,
    shown: [
      { work: `resident memory, ${shape.words}`, metric: 'residentMiB', unit: ' MiB' },
      { work: 'what each of them adds', metric: 'residentBytesPerKey', unit: ' B' },
    ],
    measure: (_, side) => withNode(plan, side, measure),
  }
}

/** V8 returns the heap of a load only after some time without one. */
function idleWork(plan: Plan, count: number): Work<Servers> {
  const measure = async ({ cluster, place }: OneNode): Promise<Sample> => {
    await fillRedis(place, keyShapes.string, count)
    await sleep(idleMs)
    return { anonymousMiB: anonymousBytes(cluster.node(0).servingPid()) / mebibyte }
  }
  return {
    id: 'redis-idle-memory',
    rounds: plan.rounds.large,
    hasLimit: false,
    shown: [
      { work: 'anonymous memory, the strings after an idle minute', metric: 'anonymousMiB', unit: ' MiB' },
    ],
    measure: (_, side) => withNode(plan, side, measure),
  }
}

function restartWork(plan: Plan, count: number): Work<Servers> {
  const measure = async ({ cluster, place, settle }: OneNode): Promise<Sample> => {
    const node = cluster.node(0)
    await fillRedis(place, keyShapes.hash, count)
    await settle()
    await node.end('SIGKILL')
    const startMs = performance.now()
    await startWithKeys(node, place, count, restartMsMax)
    return { restartMs: performance.now() - startMs, restartCpuMs: processorMs(node.servingPid()) }
  }
  return {
    id: 'redis-restart',
    rounds: plan.rounds.large,
    hasLimit: false,
    shown: [
      { work: 'a start with these hashes after a kill', metric: 'restartMs', unit: ' ms' },
      { work: 'its CPU time', metric: 'restartCpuMs', unit: ' ms' },
    ],
    measure: (_, side) => withNode(plan, side, measure),
  }
}

/** The limit holds about a third of the keys, so most writes evict. */
function cacheWork(plan: Plan, maxmemory: number): Work<OneNode> {
  const keys = Math.ceil(maxmemory / 50)
  const load = { command: 'set', valueBytes: 100, clients: 64, pipeline: 16, keys }
  const evictedAt = (place: RedisPlace): Promise<number> => infoNumberAt(place, 'stats', 'evicted_keys')
  return {
    id: 'redis-cache',
    rounds: plan.rounds.quick,
    hasLimit: false,
    shown: [
      rateOf('SET of 100 bytes in pipelines of 16'),
      { work: 'keys within the same maxmemory', metric: 'keys', unit: ' keys' },
    ],
    warmUp: ({ place }, side) => {
      const fill = (): Promise<unknown> => runRedisBenchmark(place.redisPort, { ...load, count: keys })
      // Redis 8.8 can refuse a few writes with OOM when it first becomes full, and each ends redis-benchmark.
      return side === 'peer' ? fill().catch(fill).catch(fill).catch(fill) : fill()
    },
    measure: async (node) => {
      const count = Math.max(load.clients * load.pipeline, plan.load(300_000))
      const evictedCount = await evictedAt(node.place)
      const sample = await measureLoad(node, node.place, { ...load, count })
      assert.ok((await evictedAt(node.place)) > evictedCount, 'the cache is full')
      return { ...sample, keys: Number(await withRedis(node.place, (redis) => redis.must('DBSIZE'))) }
    },
  }
}

async function startCache(plan: Plan, side: Side, maxmemory: number): Promise<OneNode> {
  const node = await startNode(plan, side)
  const settings = `maxmemory ${maxmemory} maxmemory-policy allkeys-lru`
  await orStop(node, () => withRedis(node.place, (redis) => redis.must(`CONFIG SET ${settings}`)))
  return node
}

async function withNode(plan: Plan, side: Side, use: (node: OneNode) => Promise<Sample>): Promise<Sample> {
  const node = await startNode(plan, side)
  return await use(node).finally(() => node.stop())
}

async function startNode(plan: Plan, side: Side): Promise<OneNode> {
  const nodeOf = (cluster: ProcessCluster, place: RedisPlace): OneNode => ({
    cluster,
    place,
    ...serversOf(cluster.nodes, () => cluster.stop()),
  })
  if (side === 'quorate') {
    const { cluster, redis } = await startWholeNode(plan.commands.quorate)
    return nodeOf(cluster, redis)
  }
  const cluster = await startRedis(1)
  return nodeOf(cluster, redisPlaceOf(cluster))
}
