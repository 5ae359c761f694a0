import { startServerSet } from '../../test/clients/redis/server-sets.ts'
import { type RedisPlace, withRedis } from '../../test/support/redis-client.ts'
import { startMinimal } from '../minimal/start.ts'
import { runRedisBenchmark } from '../redis-parts.ts'
import type { Side } from './report.ts'
import { orStop, redisPlaceOf, serversOf, startRedis, startWholeNode } from './servers.ts'
import { type Plan, rateOf, type Servers, type Suite, type Work } from './suite.ts'

/** `filledFor` is the command whose data the servers hold. */
type Running = Servers & { readonly place: RedisPlace; filledFor?: string }

const commands = ['set', 'get', 'incr', 'hset', 'lpush', 'zadd']
const clients = 64
const pipelined = 16

export function redisSuite(plan: Plan, size: 1 | 3): Suite<Running> {
  const keys = plan.data(100_000)
  const workOf = (command: string, pipeline: number): Work<Running> => {
    const isAlone = pipeline === 1
    const count = Math.max(
      clients * pipeline,
      plan.load((isAlone ? 75_000 : 450_000) / (size === 1 ? 1 : 1.5)),
    )
    const load = { command, clients, pipeline, keys, count }
    const work = `${command.toUpperCase()}${isAlone ? '' : ` in pipelines of ${pipeline}`}`
    return {
      id: `redis-${size === 1 ? 'one' : 'three'}-${command}-${isAlone ? 'alone' : 'pipelined'}`,
      rounds: plan.rounds.quick,
      hasLimit: true,
      shown: [rateOf(work, command !== 'get' ? 1 : isAlone ? 0.95 : 0.8)],
      warmUp: async (running) => {
        const { place } = running
        if (running.filledFor !== command) {
          running.filledFor = command
          await withRedis(place, (redis) => redis.must('FLUSHALL'))
          // Twice as many random choices name 86 % of the keys.
          const filling = {
            command: command === 'get' ? 'set' : command,
            pipeline: pipelined,
            count: 2 * keys,
          }
          await runRedisBenchmark(place.redisPort, { ...load, ...filling })
        }
        await runRedisBenchmark(place.redisPort, { ...load, count: Math.ceil(count / 2) })
      },
      measure: ({ place }) => runRedisBenchmark(place.redisPort, load),
    }
  }
  return {
    peer: size === 1 ? 'Redis with appendfsync always' : 'three nodes: Redis with two replicas',
    start: (side) => start(side, size, plan.commands.quorate),
    works: commands.flatMap((command) => [workOf(command, 1), workOf(command, pipelined)]),
  }
}

async function start(side: Side, size: number, quorate: string): Promise<Running> {
  if (side !== 'quorate') {
    const cluster = await (side === 'peer' ? startRedis(size) : startMinimal('redis', size))
    return { place: redisPlaceOf(cluster), ...serversOf(cluster.nodes, () => cluster.stop()) }
  }
  if (size === 1) {
    const { cluster, redis } = await startWholeNode(quorate)
    return { place: redis, ...serversOf(cluster.nodes, () => cluster.stop()) }
  }
  const set = await startServerSet('quorate', undefined, quorate)
  const { hostname, port } = new URL(set.urls[await orStop(set, () => set.leaderOf(''))] ?? '')
  return { place: { host: hostname, redisPort: Number(port) }, ...serversOf(set.hosts.flat(), set.stop) }
}
