import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { importJobProgram, type JobProgram } from '../../test/clients/redis/job-history.ts'
import { startServerSet } from '../../test/clients/redis/server-sets.ts'
import { type RedisPlace, withRedis } from '../../test/support/redis-client.ts'
import { startMinimal } from '../minimal/start.ts'
import { measureJobWindow, openJobs } from '../redis-jobs.ts'
import { type RedisLoad, runRedisBenchmark } from '../redis-parts.ts'
import { redisRequests } from '../redis-requests.ts'
import { measureSidekiq } from '../redis-sidekiq.ts'
import type { Sample } from '../rounds.ts'
import type { Side } from './report.ts'
import { type MeasuredServers, redisPlaceOf, serversOf, startRedis, startWholeNode } from './servers.ts'
import { type Plan, rateOf, type Suite, type Work } from './suite.ts'

/** Where the clients connect: to a single node, or to the leader or a follower of three. */
type Route = 'one' | 'leader' | 'follower'

interface Running extends MeasuredServers {
  /** Redis and the minimal server always name their primary, because their replicas do not forward. */
  placeOf(route: Route): Promise<RedisPlace>
  /** The load whose data the servers hold. */
  filledFor?: string
}

interface Load extends Pick<RedisLoad, 'command' | 'valueBytes'> {
  readonly id: string
  readonly words: string
  /** What stores the keys, if the command itself does not. */
  readonly filling?: RedisLoad['command']
  /** Default: 100,000. */
  readonly keys?: number
  /** Whether the minimal server can do this work: its replies have no values. */
  readonly hasLimit: boolean
}

const routes = {
  one: { id: 'redis-one', words: '', requests: 75_000 },
  leader: { id: 'redis-three-leader', words: ', at the leader', requests: 50_000 },
  follower: { id: 'redis-three-follower', words: ', through a follower', requests: 50_000 },
} as const
const clients = 64
const pipelined = 16
/** A load with pipelines has so many times the requests, and takes about as long. */
const pipelinedFactor = 6

let jobProgram: Promise<JobProgram> | undefined

const requestLoads: readonly Load[] = Object.entries(redisRequests).map(([id, request]) => ({
  id,
  ...request,
  hasLimit: false,
}))

export function redisSuites(plan: Plan): Suite<Running>[] {
  const worksOf = (
    loads: readonly Load[],
    pipelines: readonly number[],
    ways: readonly Route[],
  ): Work<Running>[] =>
    loads.flatMap((load) =>
      pipelines.flatMap((pipeline) => ways.map((route) => loadWork(plan, route, load, pipeline))),
    )
  const sized = [
    ...stringLoads('100b', ' of 100 bytes', { valueBytes: 100 }),
    ...stringLoads('1kib', ' of 1 KiB', { valueBytes: 1_024 }),
    ...stringLoads('million', ' of 100 bytes on a million keys', { valueBytes: 100, keys: 1_000_000 }),
  ]
  return [
    {
      heading: 'Redis with appendfsync always, one node',
      start: (side) => start(side, 1, plan.commands.quorate),
      works: [
        ...worksOf(['set', 'get', 'lpush', 'zadd'].map(plainLoad), [1, pipelined], ['one']),
        jobWork(plan, 'one'),
        sidekiqWork(plan, 'one'),
        ...worksOf([...requestLoads, ...sized], [pipelined], ['one']),
      ],
    },
    {
      heading: 'Redis with appendfsync always, three nodes',
      start: (side) => start(side, 3, plan.commands.quorate),
      works: [
        ...worksOf(['set', 'get'].map(plainLoad), [1, pipelined], ['leader', 'follower']),
        jobWork(plan, 'leader'),
        jobWork(plan, 'follower'),
        sidekiqWork(plan, 'leader'),
        sidekiqWork(plan, 'follower'),
      ],
    },
  ]
}

/** With the CPU time that all servers have spent on each request. */
export async function measureLoad(
  servers: MeasuredServers,
  place: RedisPlace,
  load: RedisLoad,
): Promise<Sample> {
  const beforeMs = servers.processorMs()
  const sample = await runRedisBenchmark(place.redisPort, load)
  return { ...sample, cpuMicroseconds: (1_000 * (servers.processorMs() - beforeMs)) / load.count }
}

/** A test of redis-benchmark, with its values of three bytes. */
function plainLoad(command: string): Load {
  const filling = command === 'get' ? 'set' : command
  return { id: command, words: command.toUpperCase(), command, filling, hasLimit: true }
}

function stringLoads(id: string, words: string, sizes: Pick<Load, 'valueBytes' | 'keys'>): Load[] {
  return ['set', 'get'].map(plainLoad).map((load) => ({
    ...load,
    ...sizes,
    id: `${load.id}-${id}`,
    words: `${load.words}${words}`,
    hasLimit: load.command === 'set',
  }))
}

function loadWork(plan: Plan, route: Route, kind: Load, pipeline: number): Work<Running> {
  const { id, words, requests } = routes[route]
  const { command, valueBytes, filling = command } = kind
  const isAlone = pipeline === 1
  const keys = plan.data(kind.keys ?? 100_000)
  const count = Math.max(clients * pipeline, plan.load(isAlone ? requests : pipelinedFactor * requests))
  const load = { command, valueBytes, clients, pipeline, keys, count }
  return {
    id: `${id}-${kind.id}-${isAlone ? 'alone' : 'pipelined'}`,
    rounds: plan.rounds.quick,
    hasLimit: kind.hasLimit && route !== 'follower',
    shown: [rateOf(`${kind.words}${isAlone ? '' : ` in pipelines of ${pipeline}`}${words}`)],
    warmUp: async (running) => {
      const place = await running.placeOf(route)
      if (running.filledFor !== kind.id) {
        running.filledFor = kind.id
        await withRedis(place, (redis) => redis.must('FLUSHALL'))
        // Twice as many random choices name 86 % of the keys.
        await runRedisBenchmark(place.redisPort, {
          ...load,
          command: filling,
          pipeline: pipelined,
          count: 2 * keys,
        })
      }
      await runRedisBenchmark(place.redisPort, { ...load, count: Math.ceil(count / 2) })
    },
    measure: async (running) => measureLoad(running, await running.placeOf(route), load),
  }
}

function jobWork(plan: Plan, route: Route): Work<Running> {
  const { id, words } = routes[route]
  const measure = async (running: Running): Promise<Sample> => {
    jobProgram ??= importJobProgram(mkdtempSync(join(tmpdir(), 'clients-')))
    const program = await jobProgram
    const place = await running.placeOf(route)
    // Each load numbers its jobs from 1, and BullMQ ignores a job whose id it has.
    running.filledFor = 'jobs'
    await withRedis(place, (redis) => redis.must('FLUSHALL'))
    const load = openJobs(program, [`redis://${place.host}:${place.redisPort}`], clients)
    try {
      // The first window includes the time to connect.
      await measureJobWindow(load, clients, plan.load(1_000))
      const beforeMs = running.processorMs()
      const sample = await measureJobWindow(load, clients, plan.load(10_000))
      return { ...sample, cpuMicroseconds: (1_000 * (running.processorMs() - beforeMs)) / sample.jobs }
    } finally {
      await load.close()
    }
  }
  return {
    id: `${id}-jobs`,
    rounds: plan.rounds.quick,
    hasLimit: false,
    shown: [rateOf(`BullMQ jobs${words}`, 'jobsPerSecond')],
    warmUp: measure,
    measure,
  }
}

function sidekiqWork(plan: Plan, route: Route): Work<Running> {
  const { id, words } = routes[route]
  const measure = async (running: Running): Promise<Sample> => {
    const place = await running.placeOf(route)
    const beforeMs = running.processorMs()
    const sample = await measureSidekiq(place, clients, plan.load(3_000))
    return { ...sample, cpuMicroseconds: (1_000 * (running.processorMs() - beforeMs)) / sample.jobs }
  }
  return {
    id: `${id}-sidekiq`,
    rounds: plan.rounds.quick,
    hasLimit: false,
    shown: [rateOf(`Sidekiq's requests for a job${words}`, 'jobsPerSecond')],
    warmUp: measure,
    measure,
  }
}

async function start(side: Side, size: number, quorate: string): Promise<Running> {
  if (side !== 'quorate') {
    const cluster = await (side === 'peer' ? startRedis(size) : startMinimal('redis', size))
    return { placeOf: async () => redisPlaceOf(cluster), ...serversOf(cluster.nodes, () => cluster.stop()) }
  }
  if (size === 1) {
    const { cluster, redis } = await startWholeNode(quorate)
    return { placeOf: async () => redis, ...serversOf(cluster.nodes, () => cluster.stop()) }
  }
  const set = await startServerSet('quorate', undefined, quorate)
  // The cluster balances its leaders, so each sample asks again.
  const placeOf = async (route: Route): Promise<RedisPlace> => {
    const leader = await set.leaderOf('')
    const { hostname, port } = new URL(set.urls[route === 'follower' ? (leader + 1) % size : leader] ?? '')
    return { host: hostname, redisPort: Number(port) }
  }
  return { placeOf, ...serversOf(set.hosts.flat(), set.stop) }
}
