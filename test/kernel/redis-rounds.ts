// The Redis writes of a life. Each round is one transaction or script that changes keys of all types. So the data is a function
// of the number of rounds, and a lost, repeated or partial round shows in it.
import { isDeepStrictEqual } from 'node:util'
import type { Reply } from '../../src/redis/codec/index.ts'
import type { ProcessNode } from '../processes/harness.ts'
import { errorOf, type RedisClient, type RedisPlace, withRedis } from '../support/redis-client.ts'

/** A round that was sent and not acknowledged has happened once or not at all. It is the last one of its life. */
export interface RedisRounds {
  sent: number
  acknowledged: number
}

/** Makes the log grow, so that snapshots become due. */
const padding = 'x'.repeat(2_000)
/** In the year 2100. */
const expiresAtMs = 4_102_444_800_000
const script = "for _, words in ipairs(cjson.decode(ARGV[1])) do redis.call(unpack(words)) end return 'done'"

/** The port of etcd clients is reserved for the node, so it is free on another address of the loopback device. */
export function redisPlaceOf({ clientPort }: Pick<ProcessNode, 'clientPort'>): RedisPlace {
  return { host: '127.0.0.2', redisPort: clientPort }
}

function writesOf(round: number): string[][] {
  return [
    'INCR rounds',
    `SET string ${round}${padding}`,
    `HSET hash ${round} ${round}`,
    `SADD set ${round}`,
    `SREM set ${round - 1}`,
    'ZINCRBY sorted 2 member',
    `RPUSH list ${round}`,
    `XADD stream ${round}-0 round ${round}`,
    `SET session:${round} user PXAT ${expiresAtMs + round}`,
    `DEL session:${round - 1}`,
  ].map((command) => command.split(' '))
}

/** Reads, and their replies after so many rounds. */
function readsOf(count: number): [read: string, reply: Reply][] {
  if (count === 0) return [['DBSIZE', 0]]
  const all = Array.from({ length: count }, (_, i) => `${i + 1}`)
  return [
    ['DBSIZE', 8],
    ['GET string', `${count}${padding}`],
    ['HLEN hash', count],
    [`HMGET hash ${all.join(' ')}`, all],
    ['SMEMBERS set', [`${count}`]],
    ['ZSCORE sorted member', `${2 * count}`],
    ['LRANGE list 0 -1', all],
    ['XRANGE stream - +', all.map((round) => [`${round}-0`, ['round', round]])],
    [`PEXPIRETIME session:${count}`, expiresAtMs + count],
  ]
}

/** Everything that the rounds have written, as text. */
export function describeRounds(register: RedisPlace): Promise<string> {
  return withRedis(register, async (redis) => {
    const count = Number(await redis.must('GET rounds'))
    return JSON.stringify([count, await Promise.all(readsOf(count).map(([read]) => redis.must(read)))])
  })
}

/** Returns the error of the server, if any. Error `connection-lost`. */
export async function writeRound(redis: RedisClient, round: number): Promise<string | undefined> {
  const writes = writesOf(round)
  const requests =
    round % 2 === 0 ? [['EVAL', script, '0', JSON.stringify(writes)]] : [['MULTI'], ...writes, ['EXEC']]
  const calls = requests.map((words) => redis.call(words))
  // If the disk stays full, one error replaces all pending replies, and the server closes the connection.
  const settled = await Promise.allSettled(calls)
  const replies = settled.flatMap((call) => (call.status === 'fulfilled' ? call.value : []))
  const error = replies.map(errorOf).find(Boolean)
  if (error === undefined) await Promise.all(calls)
  return error
}

/** Returns every contradiction between the rounds and the data of a node, which must also take one more round. */
export function checkRounds(register: RedisPlace, { sent, acknowledged }: RedisRounds): Promise<string[]> {
  return withRedis(register, async (redis) => {
    const count = Number(await redis.must('GET rounds'))
    const problems: string[] = []
    if (count < acknowledged) problems.push(`lost: Redis has ${count} of ${acknowledged} acknowledged rounds`)
    if (count > sent) problems.push(`Redis has ${count} rounds, but ${sent} were sent`)
    for (const [read, wanted] of readsOf(count)) {
      const found = await redis.must(read)
      if (isDeepStrictEqual(found, wanted)) continue
      problems.push(`after ${count} rounds, ${read.slice(0, 40)} is ${JSON.stringify(found).slice(0, 120)}`)
    }
    const error = await writeRound(redis, count + 1)
    return error === undefined
      ? problems
      : [...problems, `a Redis write after the restart is rejected: ${error}`]
  })
}
