// After a protocol error, the own HTTP/2 keeps the connection open for a while, unread. So the client can read the reason.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import test from 'node:test'
import { callUnary } from '../../../test/support/grpc-client.ts'
import { startServer } from '../../../test/support/grpc-server.ts'
import type { GrpcServices } from '../grpc/index.ts'
import { FrameWriter } from '../http2/frame.ts'
import { clientPreface, HpackEncoder, headerList } from '../http2/index.ts'

const services: GrpcServices = new Map([
  ['/test.Echo/Get', { kind: 'unary', handle: (request: Uint8Array) => request } as const],
])

test('a client receives GOAWAY after a protocol error, and its open connection can be replaced', async (t) => {
  const server = await startServer(t, services, { connectionCountMax: 1 })
  const socket = connect(server.listener.address.port, '127.0.0.1')
  // The server closes the socket with unread bytes a second later, which ends in a reset.
  socket.on('error', () => undefined)
  const closed = new Promise((resolve) => socket.once('close', resolve))
  t.after(() => socket.destroy())
  const frames = new FrameWriter()
  frames.settings([])
  const fields = [':method', 'POST', ':scheme', 'http', ':path', '/test.Echo/Get']
  const headers = headerList([...fields, 'content-type', 'application/grpc', 'te', 'trailers'])
  frames.headers(1, new HpackEncoder().encode(headers), false)
  // More bytes after the error than the socket buffers hold. Closing at once would send a reset instead of GOAWAY.
  const flood = new Uint8Array(16 * 1024 * 1024).fill(0xff)
  socket.write(Buffer.concat([clientPreface, ...frames.take(), flood]))

  const received: Buffer[] = []
  const goAway = Buffer.from([7, 0, 0, 0, 0, 0])
  while (!Buffer.concat(received).includes(goAway)) {
    const [chunk] = await once(socket, 'data')
    received.push(chunk)
  }
  assert.equal(server.server.gauges.connectionCount, 1)
  assert.equal(socket.readyState, 'open')
  const good = await server.connect()
  assert.equal((await callUnary(good, '/test.Echo/Get', Uint8Array.of(1))).status, 0)
  await closed
  assert.equal(server.server.gauges.refusedConnectionCount, 0)
})

test('a connection is closed after a protocol error', async (t) => {
  const server = await startServer(t, services)
  const socket = connect(server.listener.address.port, '127.0.0.1')
  t.after(() => socket.destroy())
  socket.write(Buffer.concat([clientPreface, new Uint8Array(100).fill(0xff)]))
  socket.resume()
  await once(socket, 'close')
  const good = await server.connect()
  assert.equal((await callUnary(good, '/test.Echo/Get', Uint8Array.of(1))).status, 0)
  assert.equal(server.server.gauges.connectionCount, 1)
})

test('a closing server does not wait for connections with a protocol error', async (t) => {
  const server = await startServer(t, services)
  const socket = connect(server.listener.address.port, '127.0.0.1')
  socket.on('error', () => undefined)
  t.after(() => socket.destroy())
  socket.write(Buffer.concat([clientPreface, new Uint8Array(100).fill(0xff)]))
  await once(socket, 'data')
  const closed = server.listener.close()
  for (let turns = 0; turns < 100 && server.server.gauges.connectionCount > 0; turns++)
    await new Promise((resolve) => setImmediate(resolve))
  assert.equal(server.server.gauges.connectionCount, 0)
  await closed
})
