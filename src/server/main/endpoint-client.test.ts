// Requests to endpoints on the loopback address of this machine. No other address is ever used.
import assert from 'node:assert/strict'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import test, { type TestContext } from 'node:test'
import { utf8Encode } from '../../base/util/index.ts'
import type { EndpointRequest } from '../../kafka/webhooks/index.ts'
import { NodeEndpointClient } from './endpoint-client.ts'

async function startEndpoint(
  t: TestContext,
  answer: (request: IncomingMessage, response: ServerResponse) => void | Promise<void>,
) {
  const server = createServer((request, response) => void answer(request, response))
  let connections = 0
  server.on('connection', () => connections++)
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve)
  })
  const client = new NodeEndpointClient()
  t.after(() => {
    client.close()
    server.close()
    server.closeAllConnections()
  })
  const { port } = server.address() as AddressInfo
  const post = (request: Partial<EndpointRequest> = {}) =>
    client.post({
      url: `http://endpoint.example:${port}/events`,
      headers: { 'webhook-id': '1' },
      body: utf8Encode('text'),
      signal: new AbortController().signal,
      addresses: async () => ['127.0.0.1'],
      ...request,
    })
  return { client, server, port, post, connections: () => connections }
}

test('a request goes to the checked address, with the name of the host', async (t) => {
  const { post, port, connections } = await startEndpoint(t, async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString()
    const { host, 'webhook-id': id } = request.headers
    response.writeHead(host === `endpoint.example:${port}` && id === '1' && body === 'text' ? 204 : 400).end()
  })
  assert.deepEqual(await post(), { status: 204, retryAfter: undefined })
  assert.deepEqual(await post(), { status: 204, retryAfter: undefined })
  assert.equal(connections(), 1)
})

test('a refused address gets no connection, as a name and as an address', async (t) => {
  const { post, port, connections } = await startEndpoint(t, (_, response) => {
    response.end()
  })
  const addresses = () => Promise.reject(new Error('127.0.0.1 is refused'))
  await assert.rejects(post({ addresses }), { message: '127.0.0.1 is refused' })
  for (const host of ['127.0.0.1', '0x7f.1', '[::ffff:127.0.0.1]'])
    await assert.rejects(post({ addresses, url: `http://${host}:${port}/` }), {
      message: '127.0.0.1 is refused',
    })
  assert.equal(connections(), 0)
})

test('a redirect is an answer', async (t) => {
  let requests = 0
  const { post } = await startEndpoint(t, (_, response) => {
    requests++
    response.writeHead(307, { location: '/other', 'retry-after': '7' }).end()
  })
  assert.deepEqual(await post(), { status: 307, retryAfter: '7' })
  assert.equal(requests, 1)
})

test('an endless answer counts, and is cut off', async (t) => {
  const closed = Promise.withResolvers<void>()
  const { post } = await startEndpoint(t, (_, response) => {
    response.on('close', closed.resolve)
    const write = (): void => {
      while (!response.destroyed && response.write('x'.repeat(10_000)));
    }
    response.on('drain', write)
    write()
  })
  assert.equal((await post()).status, 200)
  await closed.promise
})

test('a request can be ended at any time', async (t) => {
  const controller = new AbortController()
  const { post } = await startEndpoint(t, () => controller.abort())
  await assert.rejects(post({ signal: controller.signal }), { name: 'AbortError' })
})

test('a connection that the endpoint closed while it was idle is replaced', async (t) => {
  let requests = 0
  const { post, connections } = await startEndpoint(t, (request, response) => {
    // The second request arrives on a connection that is just ending.
    if (++requests === 2) request.socket.resetAndDestroy()
    else response.end()
  })
  await post()
  assert.equal((await post()).status, 200)
  assert.deepEqual([requests, connections()], [3, 2])
})
