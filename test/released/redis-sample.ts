// Redis data of every type, with TTLs, tombstones, a consumer group and a lock.
import assert from 'node:assert/strict'
import type { Reply } from '../../src/redis/codec/index.ts'
import { type RedisClient, withRedis } from '../support/redis-client.ts'
import type { Sample } from './sample.ts'

/** The data is written twice under different names: snapshots hold the first half, and only the log has the second. */
const writesOf = (name: string): readonly string[] =>
  [
    'SET @string \x00\xff\r\n',
    'APPEND @string more',
    `SET @large ${'x'.repeat(100_000)}`,
    'SET @session ann EX 36000',
    'SET @lock owner NX PX 36000000',
    'SET @deleted 1',
    'DEL @deleted',
    'SET @renamed-from 1',
    'RENAME @renamed-from @renamed',
    'INCRBY @counter 41',
    'INCRBYFLOAT @float 1.5',
    'SETBIT @bits 100 1',
    'HSET @hash a 1 b 2 c 3',
    'HINCRBY @hash a 5',
    'HDEL @hash c',
    'EXPIRE @hash 36000',
    'SADD @set a b c',
    'SREM @set b',
    'ZADD @sorted 1 a 2.5 b -inf c 4 d',
    'ZINCRBY @sorted 2 a',
    'ZREM @sorted d',
    'RPUSH @list a b c d',
    'LPOP @list',
    'LINSERT @list BEFORE c x',
    'PFADD @unique a b c',
    ...[1, 2, 3, 4].map((id) => `XADD @stream ${id}-0 field ${id}`),
    'XDEL @stream 4-0',
    'XGROUP CREATE @stream workers 0',
    'XREADGROUP GROUP workers ann COUNT 2 STREAMS @stream >',
    'XACK @stream workers 1-0',
  ].map((command) => command.replaceAll('@', `${name}:`))

export const redis: Sample = {
  write: (server) =>
    withRedis(server, async (client) => {
      for (const command of writesOf('early')) await client.must(command)
      for (let i = 0; i < 200; i++) await client.must(`SET many:${i} ${'v'.repeat(10 * i + 1)}`)
      for (const command of writesOf('late')) await client.must(command)
    }),

  read: (server) =>
    withRedis(server, async (client) => {
      const keys = sorted(await client.must('KEYS *'))
      assert.ok(keys.length > 200)
      const all = new Map<string, unknown>()
      for (const key of keys)
        all.set(key, [await contentsOf(client, key), await client.must(`PEXPIRETIME ${key}`)])
      return all
    }),

  resume: (server) =>
    withRedis(server, async (client) => {
      for (const name of ['early', 'late']) {
        const run = (command: string): Promise<Reply> => client.must(command.replaceAll('@', `${name}:`))
        assert.equal(await run('INCR @counter'), 42)
        assert.equal(await run('PFCOUNT @unique'), 3)
        assert.equal(await run('SET @lock other NX'), null)
        await assert.rejects(run('XADD @stream 4-0 field again'), /equal or smaller/)
        const delivered = await run('XREADGROUP GROUP workers bob STREAMS @stream >')
        assert.deepEqual(delivered, [[`${name}:stream`, [['3-0', ['field', '3']]]]])
      }
    }),
}

async function contentsOf(client: RedisClient, key: string): Promise<unknown> {
  const { status: type } = (await client.must(`TYPE ${key}`)) as { status: string }
  switch (type) {
    case 'string':
      return await client.must(`GET ${key}`)
    case 'hash': {
      const fields = sorted(await client.must(`HKEYS ${key}`))
      return [fields, await client.must(['HMGET', key, ...fields])]
    }
    case 'set':
      return sorted(await client.must(`SMEMBERS ${key}`))
    case 'zset':
      return await client.must(`ZRANGE ${key} 0 -1 WITHSCORES`)
    case 'list':
      return await client.must(`LRANGE ${key} 0 -1`)
    default:
      return [await client.must(`XRANGE ${key} - +`), await client.must(`XPENDING ${key} workers`)]
  }
}

function sorted(reply: Reply): string[] {
  return (reply as string[]).toSorted()
}
