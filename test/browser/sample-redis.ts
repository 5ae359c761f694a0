// Redis data as people have it, for the page.
import { eventually, type ProcessCluster } from '../processes/harness.ts'
import { RedisClient } from '../support/redis-client.ts'

export const redisFlag = '--listen-redis-urls=redis://127.0.0.1:0'

/** A client of a node that was started with `redisFlag`. */
export async function redisAt(cluster: ProcessCluster, index: number): Promise<RedisClient> {
  const port = await eventually(
    'port for Redis',
    () => /"serving-redis".*"port":(\d+)/.exec(cluster.node(index).lastLogLines(1_000))?.[1],
  )
  return RedisClient.connect({ host: '127.0.0.1', redisPort: Number(port) })
}

/** 311 keys of all types in database 1, which stays selected. */
export async function fillRedis(redis: RedisClient): Promise<void> {
  const times = (count: number, command: (at: number) => string): string[] =>
    Array.from({ length: count }, (_, at) => command(at))
  const idOf = (at: number): string => ((at + 1) * 2_654_435_761).toString(16)
  const commands = [
    'SELECT 1',
    ...times(300, (at) => `SET session:${idOf(at)} {"user":${at % 3}} EX ${900 + at * 7}`),
    ...['Ada', 'Grace', 'Edsger'].flatMap((name, at) => [
      `HSET user:${at + 1}:profile name ${name} email ${name.toLowerCase()}@example.com plan team logins 17`,
      `SET user:${at + 1}:cart {"items":[{"sku":"A-17","count":2}]} EX 3600`,
    ]),
    ...times(150, (at) => `XADD events * order ${at} state ${at % 4 === 0 ? 'paid' : 'placed'}`),
    ...times(150, (at) => `ZADD leaderboard ${at * 12.5} player-${at}`),
    'XGROUP CREATE events mailer 0',
    'XREADGROUP GROUP mailer worker-1 COUNT 3 STREAMS events >',
    'RPUSH mail-queue welcome:1 welcome:2 invoice:7',
    'SADD online 1 3',
    'SET settings {"currency":"EUR","features":["express","gift-cards"]} EX 86400',
  ]
  await Promise.all(commands.map((command) => redis.must(command)))
}
