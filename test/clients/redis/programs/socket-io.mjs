// Two servers of socket.io, whose clients reach each other through the adapter for Redis.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import test from 'node:test'
import { createAdapter } from '@socket.io/redis-adapter'
import { Redis } from 'ioredis'
import { Server } from 'socket.io'
import { io as connect } from 'socket.io-client'
import { newName, nextUrl } from './connection.mjs'

async function startServer(key) {
  const [publisher, subscriber] = [new Redis(nextUrl()), new Redis(nextUrl())]
  const http = createServer()
  const io = new Server(http, { adapter: createAdapter(publisher, subscriber, { key }) })
  io.on('connection', (socket) => {
    socket.on('join', async (room, done) => {
      await socket.join(room)
      done()
    })
    socket.on('say', (room, text) => io.to(room).emit('said', text))
  })
  // The reply follows those to the adapter's subscriptions.
  await subscriber.ping()
  http.listen(0, '127.0.0.1')
  await once(http, 'listening')
  const close = async () => {
    await io.close()
    publisher.disconnect()
    subscriber.disconnect()
  }
  return { io, address: `http://127.0.0.1:${http.address().port}`, close }
}

async function openClient({ address }) {
  const client = connect(address, { transports: ['websocket'] })
  await new Promise((resolve) => client.once('connect', resolve))
  return client
}

const next = (client, event) => new Promise((resolve) => client.once(event, resolve))

test('socket.io: clients of different servers are in the same room', async () => {
  const key = newName('chat')
  const servers = [await startServer(key), await startServer(key)]
  const [first, second] = servers
  const [anna, ben, carl] = [await openClient(first), await openClient(second), await openClient(second)]
  await anna.emitWithAck('join', 'garden')
  await ben.emitWithAck('join', 'garden')
  // It asks the other server, so both have subscribed.
  const found = await first.io.in('garden').fetchSockets()
  assert.deepEqual(new Set(found.map(({ id }) => id)), new Set([anna.id, ben.id]))
  const heard = []
  carl.on('said', (text) => heard.push(text))
  const texts = Promise.all([next(anna, 'said'), next(ben, 'said')])
  anna.emit('say', 'garden', 'hello')
  assert.deepEqual(await texts, ['hello', 'hello'])
  const all = Promise.all([anna, ben, carl].map((client) => next(client, 'news')))
  second.io.emit('news', { bytes: Buffer.from([0, 255]) })
  for (const { bytes } of await all) assert.deepEqual([...bytes], [0, 255])
  assert.deepEqual(heard, [])
  const gone = next(ben, 'disconnect')
  first.io.in('garden').disconnectSockets()
  await gone
  carl.disconnect()
  for (const server of servers) await server.close()
})
