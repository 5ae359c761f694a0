import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net'
import test, { type TestContext } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { encodeAuthenticateResponse } from '../../etcd/codec/index.ts'
import { frameMessage } from '../../net/grpc/index.ts'
import type { Login } from './credentials.ts'
import { MemberClient } from './member-client.ts'

const empty = new Uint8Array(0)

async function clientOf(t: TestContext, server: Server, login?: Login): Promise<MemberClient> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const at = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  const endpoint = { text: 'member', isSecure: false, at }
  const client = new MemberClient({
    endpoint,
    tls: undefined,
    login,
    timeoutMs: 30_000,
    timeoutText: 'silent',
  })
  t.after(() => {
    client.close()
    server.close()
  })
  return client
}

function serve(handle: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => unknown): Server {
  return createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.respond({ ':status': 200 }, { waitForTrailers: true })
    stream.on('error', () => undefined).resume()
    stream.on('wantTrailers', () =>
      stream.sendTrailers({ 'grpc-status': /\d+$|$/.exec(headers[':path'] ?? '')?.[0] || '0' }),
    )
    handle(stream, headers)
  })
}

test('calls carry the token of one login, and a status becomes an error code', async (t) => {
  const tokens: unknown[] = []
  const server = serve((stream, { token }) => {
    tokens.push(token)
    stream.end(frameMessage(encodeAuthenticateResponse({ header: undefined, token: 'ticket' })))
  })
  const client = await clientOf(t, server, { name: 'root', password: 'secret' })
  await client.call('/status/0', empty)
  await assert.rejects(client.call('/status/12', empty), {
    code: 'unimplemented',
    message: 'member: status 12',
  })
  await assert.rejects(client.call('/status/14', empty), { code: 'connection-lost' })
  await assert.rejects(client.call('/status/7', empty), { code: 'invalid-argument' })
  assert.deepEqual(tokens, [undefined, 'ticket', 'ticket', 'ticket', 'ticket'])
})

test('a slow reader holds the server back, and still gets every response', async (t) => {
  const count = 24
  let sent = 0
  const server = serve(async (stream, headers) => {
    const message = frameMessage(new Uint8Array(512 * 1024))
    for (; headers[':path'] === '/long' && sent < count; sent++)
      await new Promise((resolve) => stream.write(message, resolve))
    stream.end(frameMessage(empty))
  })
  const client = await clientOf(t, server)
  const responses = client.responses('/long', empty)
  await responses.next()
  // Each round trip would let the server send another window.
  for (let i = 0; i < 100; i++) await client.call('/short', empty)
  assert.ok(sent < count, 'the server has sent everything')
  let received = 1
  for await (const _ of responses) received++
  assert.equal(received, count + 1)
})

test('a call fails when the member does not acknowledge a ping for the time of the timeout', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] })
  const called = Promise.withResolvers<unknown>()
  const server = createTcpServer((socket) => socket.on('error', () => undefined).on('data', called.resolve))
  const client = await clientOf(t, server)
  const failure = client.call('/any', empty).catch((error: Error) => error.message)
  await called.promise
  t.mock.timers.tick(30_000)
  assert.equal(await Promise.race([failure, setImmediate('pending')]), 'pending')
  t.mock.timers.tick(10_000)
  assert.equal(await failure, 'member: silent')
})
