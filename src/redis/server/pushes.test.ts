import assert from 'node:assert/strict'
import test from 'node:test'
import { type LineClient, serveRedis } from '../../../test/support/redis-lines.ts'

const invalidation = (key: string): string => `>2 $10 invalidate *1 $${key.length} ${key}`
const flush = '>2 $10 invalidate _'

async function modern(open: () => Promise<LineClient>, ...lines: readonly string[]): Promise<LineClient> {
  const client = await open()
  await client.run('HELLO 3', ...lines)
  return client
}

test('shard channels have their own names and counts', async (t) => {
  const client = await modern(await serveRedis(t), 'SUBSCRIBE a', 'PSUBSCRIBE *')
  assert.equal(await client.run('SSUBSCRIBE a'), '>3 $10 ssubscribe $1 a :1')
  assert.equal(await client.run('SPUBLISH a x'), ':1 >3 $8 smessage $1 a $1 x')
  assert.equal(await client.run('PUBSUB SHARDCHANNELS', 'PUBSUB SHARDNUMSUB a'), '*1 $1 a *2 $1 a :1')
  assert.equal(await client.run('SUNSUBSCRIBE', 'SPUBLISH a x'), '>3 $12 sunsubscribe $1 a :0 :0')
})

test('the events and messages of a script leave in their order, and not at all if it is rolled back', async (t) => {
  const open = await serveRedis(t)
  const [subscriber, client] = [await modern(open, 'SUBSCRIBE __keyspace@0__:a'), await open()]
  const heard = async (): Promise<unknown> =>
    [...(await subscriber.run()).matchAll(/:a \$\d+ (\w+)/g)].map(([, text]) => text)
  const script =
    "redis.call('set', 'a', 1) redis.call('publish', '__keyspace@0__:a', 'between') redis.call('del', 'a')"
  await client.run('SET a 0', 'CONFIG SET notify-keyspace-events KA', `EVAL "${script}" 0`)
  assert.deepEqual(await heard(), ['set', 'between', 'del'])
  assert.match(await client.run(`EVAL "${script} while true do end" 0`), /^-/)
  assert.deepEqual(await heard(), [])
})

test('an idle server notifies of an expiry, and invalidates the key', async (t) => {
  const client = await modern(
    await serveRedis(t),
    'CONFIG SET notify-keyspace-events Ex',
    'SUBSCRIBE __keyevent@0__:expired',
  )
  client.send('CLIENT TRACKING ON\r\nSET a 1 PX 1\r\nEXISTS a\r\n')
  assert.ok((await client.read('expired\r\n$1\r\na\r\n')).includes(invalidation('a')))
})

test('an invalidation follows the reply that it invalidates', async (t) => {
  const slowReply = Promise.withResolvers<void>()
  const hasRead = Promise.withResolvers<void>()
  const open = await serveRedis(t, {
    execute: (batch, executor) => {
      const replies = executor.execute(batch)
      if (batch.requests[0]?.command.name !== 'MGET') return replies
      hasRead.resolve()
      return slowReply.promise.then(() => replies)
    },
  })
  const [reader, writer] = [await modern(open, 'CLIENT TRACKING ON'), await open()]
  assert.equal(await reader.run('GET a', 'SET a 1'), `_ +OK ${invalidation('a')}`)
  const read = reader.run('MGET a')
  await hasRead.promise
  await writer.run('SET a 2')
  slowReply.resolve()
  assert.equal(await read, `*1 $1 1 ${invalidation('a')}`)
  reader.send('GET a\r\nBLPOP none 0\r\n')
  await reader.read('2\r\n')
  await writer.run('SET a 3')
  assert.equal(await reader.read('$1\r\na\r\n'), invalidation('a'), 'a blocked client need not wait')
})

test('the options of tracking choose the keys', async (t) => {
  const open = await serveRedis(t)
  const writer = await open()
  const toldAfter = async (...lines: readonly string[]): Promise<string> => {
    const client = await modern(open, ...lines)
    await writer.run('MSET a 1 b 1')
    return client.run()
  }
  assert.equal(
    await toldAfter('CLIENT TRACKING ON OPTIN', 'GET a', 'CLIENT CACHING YES', 'GET b'),
    invalidation('b'),
  )
  assert.equal(
    await toldAfter('CLIENT TRACKING ON OPTOUT', 'CLIENT CACHING NO', 'GET a', 'GET b'),
    invalidation('b'),
  )
  assert.equal(
    await toldAfter('CLIENT TRACKING ON OPTOUT', 'CLIENT CACHING NO', 'PING', 'GET a'),
    invalidation('a'),
  )
  assert.equal(await toldAfter('CLIENT TRACKING ON BCAST PREFIX b'), invalidation('b'))
  assert.equal(await toldAfter('CLIENT TRACKING ON NOLOOP', 'GET a', 'SET a 2'), invalidation('a'))
  assert.equal(
    await toldAfter('CLIENT TRACKING ON', `EVAL "return redis.call('get', 'b')" 0`),
    invalidation('b'),
  )
  assert.equal(await toldAfter('CLIENT TRACKING ON', 'GET a', 'RESET', 'HELLO 3'), '')
})

test('a flush, a full table and a late start of tracking invalidate too', async (t) => {
  const client = await modern(await serveRedis(t), 'SET a 1')
  assert.equal(
    await client.run('MULTI', 'CLIENT TRACKING ON', 'GET a', 'EXEC'),
    `+OK +QUEUED +QUEUED *2 +OK $1 1 ${flush}`,
  )
  assert.equal(await client.run('GET a', 'FLUSHALL'), `$1 1 +OK ${flush}`)
  await client.run('CONFIG SET tracking-table-max-keys 1')
  assert.equal(await client.run('GET a', 'GET b'), `_ _ ${invalidation('a')}`)
})

test('a redirection is described, and reported when its target has gone', async (t) => {
  const open = await serveRedis(t)
  const [client, target] = [await modern(open), await open()]
  const id = (await target.run('CLIENT ID')).slice(1)
  assert.match(
    await client.run('CLIENT TRACKING ON REDIRECT 0', 'CLIENT TRACKING ON PREFIX a'),
    /not exist .*requires BCAST/,
  )
  assert.equal(await client.run(`CLIENT TRACKING ON REDIRECT ${id}`, 'CLIENT GETREDIR'), `+OK :${id}`)
  target.send('QUIT\r\n')
  await target.closed()
  assert.equal(await client.run('GET a', 'SET a 1'), `_ +OK >2 $21 tracking-redir-broken :${id}`)
  assert.equal(
    await client.run('CLIENT TRACKINGINFO'),
    `%3 $5 flags ~2 $2 on $15 broken_redirect $8 redirect :${id} $8 prefixes *0`,
  )
})
