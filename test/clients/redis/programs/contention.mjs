// Libraries whose instances compete for one key. Each has a connection of its own, and in a cluster another node.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import test from 'node:test'
import express from 'express'
import { rateLimit } from 'express-rate-limit'
import { Redis } from 'ioredis'
import { RedisStore } from 'rate-limit-redis'
import Redlock from 'redlock'
import { newName, nextUrl } from './connection.mjs'

function connectThree(t) {
  const clients = [1, 2, 3].map(() => new Redis(nextUrl()))
  t.after(() => Promise.all(clients.map((client) => client.quit())))
  return clients
}

test('redlock: three programs read and write a counter under a lock, and lose no update', async (t) => {
  const [key, counter] = [newName('lock'), newName('counter')]
  const clients = connectThree(t)
  const countTenTimes = async (redis) => {
    const locks = new Redlock([redis], { retryCount: -1, retryDelay: 5, retryJitter: 5 })
    for (let round = 0; round < 10; round++) {
      const lock = await locks.lock(key, 60_000)
      await redis.set(counter, Number(await redis.get(counter)) + 1)
      await lock.unlock()
    }
  }
  await Promise.all(clients.map(countTenTimes))
  assert.deepEqual(await Promise.all(clients.map((redis) => redis.get(counter))), ['30', '30', '30'])
})

test('express-rate-limit: three servers together let 20 of 60 requests through', async (t) => {
  const prefix = newName('limit')
  const serve = async (redis) => {
    const store = new RedisStore({ prefix, sendCommand: (...args) => redis.call(...args) })
    const app = express().use(rateLimit({ store, limit: 20, windowMs: 600_000 }))
    const server = app.get('/', (_, response) => response.end()).listen(0, '127.0.0.1')
    t.after(() => server.close())
    await once(server, 'listening')
    return `http://127.0.0.1:${server.address().port}/`
  }
  const addresses = await Promise.all(connectThree(t).map(serve))
  const responses = await Promise.all(Array.from({ length: 60 }, (_, i) => fetch(addresses[i % 3])))
  const count = (code) => responses.filter(({ status }) => status === code).length
  assert.deepEqual([count(200), count(429)], [20, 40])
})
