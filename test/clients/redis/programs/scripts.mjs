// Libraries that do their work in Lua scripts.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import test, { after } from 'node:test'
import Bottleneck from 'bottleneck'
import { Redis } from 'ioredis'
import Redlock from 'redlock'
import { newName, url } from './connection.mjs'

const redis = new Redis(url)
// The node has ended by then, so nobody would reply to QUIT.
after(() => redis.disconnect())

test('redlock: one holder at a time, who can extend and return the lock', async () => {
  const key = newName('lock')
  const locks = new Redlock([redis], { retryCount: 0 })
  const lock = await locks.lock(key, 60_000)
  await assert.rejects(locks.lock(key, 60_000), { name: 'LockError' })
  await lock.extend(120_000)
  assert.ok((await redis.pttl(key)) > 60_000)
  await lock.unlock()
  assert.equal(await redis.exists(key), 0)
})

test('bottleneck: several programs share one limit', async () => {
  const id = newName('jobs')
  const { hostname: host, port } = new URL(url)
  const open = () =>
    new Bottleneck({ id, datastore: 'ioredis', clientOptions: { host, port }, Redis, maxConcurrent: 1 })
  const limiters = [open(), open()]
  let [running, most] = [0, 0]
  const work = async () => {
    most = Math.max(most, ++running)
    await redis.ping()
    running--
  }
  await Promise.all(limiters.flatMap((limiter) => [1, 2, 3].map(() => limiter.schedule(work))))
  assert.equal(most, 1)
  for (const limiter of limiters) await limiter.disconnect()
})

/** All scripts of BullMQ, by their names. */
function scriptsOfBullMq() {
  const require = createRequire(import.meta.url)
  const folder = join(dirname(require.resolve('bullmq')), 'scripts')
  const files = readdirSync(folder).filter((name) => /-[0-9]+\.js$/.test(name))
  return new Map(
    files.flatMap((name) => Object.values(require(join(folder, name)))).map((one) => [one.name, one]),
  )
}

test('BullMQ: all of its scripts are accepted, and workers hold locks on jobs', async () => {
  const scripts = scriptsOfBullMq()
  assert.ok(scripts.size > 50, `${scripts.size} scripts`)
  for (const { content } of scripts.values())
    assert.equal(await redis.script('LOAD', content), createHash('sha1').update(content).digest('hex'))
  const [lock, stalled] = [newName('lock'), newName('stalled')]
  const extend = (token) =>
    redis.eval(scripts.get('extendLock').content, 2, lock, stalled, token, 60_000, 'job')
  await redis.set(lock, 'worker', 'PX', 1_000)
  await redis.sadd(stalled, 'job')
  assert.deepEqual([await extend('other'), await extend('worker')], [0, 1])
  assert.deepEqual([await redis.scard(stalled), (await redis.pttl(lock)) > 1_000], [0, true])
})
