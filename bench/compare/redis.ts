import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { importJobProgram, type JobProgram } from '../../test/clients/redis/job-history.ts'
import { startServerSet } from '../../test/clients/redis/server-sets.ts'
import { type RedisPlace, withRedis } from '../../test/support/redis-client.ts'
import { startMinimal } from '../minimal/start.ts'
import { measureJobWindow, openJobs } from '../redis-jobs.ts'
import { runRedisBenchmark } from '../redis-parts.ts'
import type { Sample } from '../rounds.ts'
import type { Side } from './report.ts'
import { redisPlaceOf, serversOf, startRedis, startWholeNode } from './servers.ts'
import { type Plan, rateOf, type Servers, type Suite, type Work } from './suite.ts'

/** Where the clients connect: to a single node, or to the leader or a follower of three. */
type Route = 'one' | 'leader' | 'follower'

interface Running extends Servers {
  /** Redis and the minimal server always name their primary, because their replicas do not forward. */
  placeOf(route: Route): Promise<RedisPlace>
  /** The command whose data the servers hold. */
  filledFor?: string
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

export function redisSuites(plan: Plan): Suite<Running>[] {
  const worksOf = (commands: readonly string[], ways: readonly Route[]): Work<Running>[] => [
    ...commands.flatMap((command) =>
      [1, pipelined].flatMap((pipeline) => ways.map((route) => commandWork(plan, route, command, pipeline))),
    ),
    ...ways.map((route) => jobWork(plan, route)),
  ]
  return [
    {
      heading: 'Redis with appendfsync always, one node',
      start: (side) => start(side, 1, plan.commands.quorate),
      works: worksOf(['set', 'get', 'lpush', 'zadd'], ['one']),
    },
    {
      heading: 'Redis with appendfsync always, three nodes',
      start: (side) => start(side, 3, plan.commands.quorate),
      works: worksOf(['set', 'get'], ['leader', 'follower']),
    },
  ]
}

function commandWork(plan: Plan, route: Route, command: string, pipeline: number): Work<Running> {
  const { id, words, requests } = routes[route]
  const isAlone = pipeline === 1
  const keys = plan.data(100_000)
  const count = Math.max(clients * pipeline, plan.load(isAlone ? requests : pipelinedFactor * requests))
  const load = { command, clients, pipeline, keys, count }
  return {
    id: `${id}-${command}-${isAlone ? 'alone' : 'pipelined'}`,
    rounds: plan.rounds.quick,
    hasLimit: route !== 'follower',
    shown: [rateOf(`${command.toUpperCase()}${isAlone ? '' : ` in pipelines of ${pipeline}`}${words}`)],
    warmUp: async (running) => {
      const place = await running.placeOf(route)
      if (running.filledFor !== command) {
        running.filledFor = command
        await withRedis(place, (redis) => redis.must('FLUSHALL'))
        // Twice as many random choices name 86 % of the keys.
        const filling = { command: command === 'get' ? 'set' : command, pipeline: pipelined, count: 2 * keys }
        await runRedisBenchmark(place.redisPort, { ...load, ...filling })
      }
      await runRedisBenchmark(place.redisPort, { ...load, count: Math.ceil(count / 2) })
    },
    measure: async (running) => runRedisBenchmark((await running.placeOf(route)).redisPort, load),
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
      return await measureJobWindow(load, clients, plan.load(10_000))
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
