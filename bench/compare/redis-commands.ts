// Commands that no other row sends, on small and on large values. They show what a change for the main rows has left behind.
import { type RedisPlace, withRedis } from '../../test/support/redis-client.ts'
import { runRedisBenchmark } from '../redis-parts.ts'
import { randomNumber } from '../redis-requests.ts'
import { measureLoad } from './redis.ts'
import type { Side } from './report.ts'
import { type MeasuredServers, redisPlaceOf, serversOf, startRedis, startWholeNode } from './servers.ts'
import { type Plan, rateOf, type Suite, type Work } from './suite.ts'

interface OneNode extends MeasuredServers {
  readonly place: RedisPlace
}

/** `#` stands for the number of a random item. No command changes the size of its value. */
const commands = `
  EXISTS key:# | TTL key:# | TYPE hash | EXPIRE key:# 600 | GETEX key:# EX 600 | SET key:# value NX PX 600000
  MSET key:# a key:# b key:# c key:# d key:# e | INCRBYFLOAT float:# 1.5 | SCAN 0 COUNT 100
  GETRANGE text 3 50 | SETRANGE text 5 # | BITCOUNT text | PFADD sketch item:# | PFCOUNT sketch
  HGET hash item:# | HMGET hash item:# item:# item:# | HINCRBY hash item:# 1 | HKEYS hash | HSCAN hash 0
  SADD set item:# | SISMEMBER set item:# | SMEMBERS set | SRANDMEMBER set 3 | SINTER set other
  ZSCORE scores item:# | ZRANK scores item:# | ZINCRBY scores 1 item:# | ZCOUNT scores 2 8
  ZREVRANGE scores 0 9 WITHSCORES | ZRANGEBYSCORE scores # +inf LIMIT 0 10
  LINDEX list 5 | LMOVE list list RIGHT LEFT | LPOS list absent | XRANGE stream - + COUNT 10 | PUBLISH news item:#
`
  .trim()
  .split(/\s*[|\n]\s*/)
const itemCounts = { small: 10, large: 1_000 } as const
const load = { clients: 64, pipeline: 16 } as const
const trialCount = 10_240

export function redisCommandSuites(plan: Plan): Suite<OneNode>[] {
  return Object.entries(itemCounts).map(([size, usualCount]) => {
    const itemCount = plan.data(usualCount)
    return {
      heading: `Other Redis commands on ${itemCount.toLocaleString('en')} items, in pipelines of 16`,
      start: (side) => startFilled(plan, side, itemCount),
      works: commands.map((line) => commandWork(plan, size, line, itemCount)),
    }
  })
}

/** The rates differ by a factor of a thousand, so the warm-up finds out how many requests fill a sample. */
function commandWork(plan: Plan, size: string, line: string, keys: number): Work<OneNode> {
  const command = line.replaceAll('#', randomNumber).split(' ')
  const name = command[0] as string
  const counts = new Map<Side, number>()
  return {
    id: `redis-commands-${size}-${name.toLowerCase()}`,
    rounds: plan.rounds.quick,
    hasLimit: false,
    shown: [rateOf(name)],
    warmUp: async ({ place }, side) => {
      const countFor = async (count: number): Promise<number> => {
        const { requestsPerSecond } = await runRedisBenchmark(place.redisPort, {
          ...load,
          command,
          keys,
          count,
        })
        return Math.max(trialCount, Math.ceil((requestsPerSecond * plan.load(1_000)) / 1_000))
      }
      counts.set(side, await countFor(await countFor(trialCount)))
    },
    measure: (node, side) =>
      measureLoad(node, node.place, { ...load, command, keys, count: counts.get(side) ?? trialCount }),
  }
}

async function startFilled(plan: Plan, side: Side, itemCount: number): Promise<OneNode> {
  const whole = side === 'quorate' ? await startWholeNode(plan.commands.quorate) : undefined
  const cluster = whole?.cluster ?? (await startRedis(1))
  const place = whole?.redis ?? redisPlaceOf(cluster)
  await withRedis(place, (redis) => Promise.all(fillingOf(itemCount).map((line) => redis.must(line))))
  return { place, ...serversOf(cluster.nodes, () => cluster.stop()) }
}

function fillingOf(itemCount: number): string[] {
  // redis-benchmark writes its random numbers with twelve digits.
  const numbers = Array.from({ length: itemCount }, (_, number) => `${number}`.padStart(12, '0'))
  return numbers.flatMap((number, at) => [
    `SET key:${number} value`,
    `APPEND text ${number}`,
    `PFADD sketch item:${number}`,
    `HSET hash item:${number} 1`,
    `SADD set item:${number}`,
    `SADD other ${at % 2 === 0 ? 'item' : 'other'}:${number}`,
    `ZADD scores ${at} item:${number}`,
    `RPUSH list item:${number}`,
    `XADD stream * kind click item ${number}`,
  ])
}
