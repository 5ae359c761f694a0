import assert from 'node:assert/strict'
import { once } from 'node:events'
import test, { after } from 'node:test'
import { Redis } from 'ioredis'
import { newName, openLine, publishUntil, url } from './connection.mjs'

const redis = new Redis(url)
// It connects again by itself.
redis.on('error', () => undefined)
// The node has ended by then, so nobody would reply to QUIT.
after(() => redis.disconnect())

test('ioredis: a pipeline has the answer or the error of each command', async () => {
  const key = newName('visits')
  const results = await redis.pipeline().set(key, 1).incr(key).sadd(key, 'x').get(key).exec()
  assert.match(results[2][0].message, /^WRONGTYPE /)
  assert.deepEqual(
    results.map(([, answer]) => answer),
    ['OK', 2, undefined, '2'],
  )
})

test('ioredis: thousands of commands at the same time go through one connection', async () => {
  const key = newName('counter')
  const counts = await Promise.all(Array.from({ length: 5_000 }, () => redis.incr(key)))
  assert.deepEqual(
    counts,
    Array.from({ length: 5_000 }, (_, i) => i + 1),
  )
})

test('ioredis: a transaction does nothing when a watched key has changed', async () => {
  const [stock, sold] = [newName('stock'), newName('sold')]
  const buyer = redis.duplicate()
  await buyer.set(stock, 1)
  const buy = () => buyer.multi().decr(stock).incr(sold).exec()
  await buyer.watch(stock)
  await redis.set(stock, 0)
  assert.equal(await buy(), null)
  assert.deepEqual(await redis.mget(stock, sold), ['0', null])
  await buyer.watch(stock)
  assert.deepEqual(await buy(), [
    [null, -1],
    [null, 1],
  ])
  await buyer.quit()
})

test('ioredis: streams of a scan have each key, and each field of a hash', async () => {
  const prefix = newName('user')
  const keys = Array.from({ length: 1_000 }, (_, i) => `${prefix}:${i}`)
  const entries = keys.map((key, i) => [key, `${i}`])
  await redis.mset(new Map([...entries, [`${prefix}-other`, 'x']]))
  const found = new Set()
  for await (const some of redis.scanStream({ match: `${prefix}:*`, count: 100 }))
    for (const key of some) found.add(key)
  assert.deepEqual(found, new Set(keys))
  const hash = newName('users')
  await redis.hset(hash, new Map(entries))
  const fields = new Map()
  for await (const some of redis.hscanStream(hash))
    for (let i = 0; i < some.length; i += 2) fields.set(some[i], some[i + 1])
  assert.deepEqual(fields, new Map(entries))
  assert.equal(await redis.unlink(...keys, hash), 1_001)
})

test('ioredis: keys and values can have any bytes', async () => {
  const key = Buffer.concat([Buffer.from(newName('bytes')), Buffer.from([0, 13, 10, 255])])
  const value = Buffer.from(Array.from({ length: 256 }, (_, i) => i))
  await redis.set(key, value, 'PX', 60_000)
  assert.deepEqual(await redis.getBuffer(key), value)
  assert.equal(await redis.strlen(key), 256)
})

test('ioredis: a subscriber that loses its connection gets messages again', async () => {
  const channel = newName('news')
  const line = await openLine()
  const subscriber = new Redis(line.url, { retryStrategy: () => 10 })
  const messages = []
  subscriber.on('message', (_, text) => messages.push(text))
  assert.equal(await subscriber.subscribe(channel), 1)
  const received = once(subscriber, 'message')
  assert.equal(await redis.publish(channel, 'before'), 1)
  await received
  line.cut()
  await once(subscriber, 'close')
  const again = once(subscriber, 'message')
  await publishUntil(again, () => redis.publish(channel, 'after'))
  assert.deepEqual(messages.slice(0, 2), ['before', 'after'])
  subscriber.disconnect()
  line.close()
})

test('ioredis: a command that waits for its connection is sent later', async () => {
  const line = await openLine()
  const client = new Redis(line.url, { retryStrategy: () => 10 })
  const key = newName('queued')
  await client.set(key, 'before')
  line.cut()
  await once(client, 'close')
  assert.equal(await client.getset(key, 'after'), 'before')
  client.disconnect()
  line.close()
})

test('ioredis: each task of a list is done by one worker', async () => {
  const [tasks, done] = [newName('tasks'), newName('done')]
  await redis.rpush(tasks, ...Array.from({ length: 100 }, (_, i) => `task ${i}`))
  const workers = [redis.duplicate(), redis.duplicate()]
  const work = async (worker) => {
    while ((await worker.lmove(tasks, done, 'LEFT', 'RIGHT')) !== null);
  }
  await Promise.all(workers.map(work))
  assert.equal(new Set(await redis.lrange(done, 0, -1)).size, 100)
  assert.equal(await redis.llen(tasks), 0)
  const waiting = workers[0].blmove(tasks, done, 'LEFT', 'RIGHT', 10)
  await redis.rpush(tasks, 'late')
  assert.equal(await waiting, 'late')
  assert.equal(await workers[1].blpop(tasks, 0.01), null)
  for (const worker of workers) await worker.quit()
})

test('ioredis: a script releases a lock only for its owner', async () => {
  const lock = newName('lock')
  redis.defineCommand('release', {
    numberOfKeys: 1,
    lua: "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end",
  })
  assert.equal(await redis.set(lock, 'anna', 'PX', 60_000, 'NX'), 'OK')
  assert.equal(await redis.set(lock, 'ben', 'PX', 60_000, 'NX'), null)
  assert.equal(await redis.release(lock, 'ben'), 0)
  assert.equal(await redis.release(lock, 'anna'), 1)
  assert.equal(await redis.exists(lock), 0)
})
