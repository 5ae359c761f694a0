// Two servers of an application, each at another member: sessions, a rate limit, a cart, counters and a chat.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { createAdapter } from '@socket.io/redis-adapter'
import { RedisStore } from 'connect-redis'
import express from 'express'
import session from 'express-session'
import { Redis } from 'ioredis'
import { RateLimiterRedis } from 'rate-limiter-flexible'
import { createClient } from 'redis'
import { Server } from 'socket.io'
import { io as connect } from 'socket.io-client'

const settleMs = 60_000
const pages = Array.from({ length: 20 }, (_, index) => `page:${index}`)

async function startServer(url) {
  const [client, redis, subscriber] = [await createClient({ url }).connect(), new Redis(url), new Redis(url)]
  const shop = express()
  const options = {
    resave: false,
    saveUninitialized: false,
    secret: 'for a test',
    cookie: { maxAge: 600_000 },
  }
  shop.use(session({ store: new RedisStore({ client }), ...options }))
  shop.get('/login/:name', (request, response) => {
    request.session.name = request.params.name
    response.send('hello')
  })
  shop.get('/who', (request, response) => response.send(request.session.name ?? 'nobody'))
  const http = createServer(shop)
  const io = new Server(http, { adapter: createAdapter(redis, subscriber) })
  await once(http.listen(0, '127.0.0.1'), 'listening')
  const address = `http://127.0.0.1:${http.address().port}`
  const visitor = connect(address, { transports: ['websocket'] })
  await new Promise((resolve) => visitor.once('connect', resolve))
  return {
    ...{ redis, io, visitor },
    limiter: new RateLimiterRedis({ storeClient: redis, points: 100, duration: 600 }),
    login: async (name) => {
      const response = await fetch(`${address}/login/${name}`)
      // The answer ends when the session is stored.
      await response.text()
      return response.headers.get('set-cookie').split(';')[0]
    },
    who: async (cookie) => (await fetch(`${address}/who`, { headers: { cookie } })).text(),
    close: async () => {
      visitor.disconnect()
      http.closeAllConnections()
      await Promise.all([io.close(), client.close()])
      for (const one of [redis, subscriber]) one.disconnect()
    },
  }
}

/** Other members have a write a moment later. */
async function becomes(read, expected) {
  for (const endMs = Date.now() + settleMs; ; await sleep(50)) {
    try {
      return assert.deepEqual(await read(), expected)
    } catch (error) {
      if (Date.now() > endMs) throw error
    }
  }
}

export async function runThroughSplit({ urls, cut, heal, hasAllData }) {
  const servers = [await startServer(urls[0]), await startServer(urls[1])]
  const [left, right] = servers
  const cookies = { ann: await left.login('ann') }
  await becomes(() => right.who(cookies.ann), 'ann')
  await left.limiter.consume('ann')
  await becomes(async () => (await right.limiter.get('ann'))?.consumedPoints, 1)
  await becomes(async () => (await left.io.fetchSockets()).length, 2)
  const news = new Promise((resolve) => right.visitor.once('news', resolve))
  left.io.emit('news', 'open')
  assert.equal(await news, 'open')

  cut()
  // Then both have noticed, and no write is on its way to the other side.
  for (const { redis } of servers) await redis.pubsub('CHANNELS')
  for (const [server, name] of [
    [left, 'ben'],
    [right, 'cem'],
  ]) {
    cookies[name] = await server.login(name)
    assert.equal(await server.who(cookies[name]), name)
    if (hasAllData) assert.equal(await server.who(cookies.ann), 'ann')
    await server.redis.hset('cart', name, 1)
    for (const page of pages) await server.redis.incr(page)
  }
  assert.notEqual(await right.who(cookies.ben), 'ben')

  heal()
  for (const server of servers) {
    for (const [name, cookie] of Object.entries(cookies)) await becomes(() => server.who(cookie), name)
    await becomes(() => server.redis.hgetall('cart'), { ben: '1', cem: '1' })
    await becomes(
      () => server.redis.mget(pages),
      pages.map(() => '2'),
    )
    await becomes(async () => (await server.io.fetchSockets()).length, 2)
  }
  for (const server of servers) await server.close()
}
