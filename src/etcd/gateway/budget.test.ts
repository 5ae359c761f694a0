import assert from 'node:assert/strict'
import { once } from 'node:events'
import http from 'node:http'
import test from 'node:test'
import { startTestGateway } from '../../../test/support/gateway-server.ts'
import { unlimitedBudget } from '../../base/io/index.ts'
import type { GrpcMethod } from '../../net/grpc/index.ts'

test('requests are refused while unfinished ones hold the share of the memory budget', async (t) => {
  t.mock.method(unlimitedBudget, 'bufferBytesMax', () => 100)
  const range: GrpcMethod = { kind: 'unary', handle: () => new Uint8Array() }
  const { url } = await startTestGateway(t, new Map([['/etcdserverpb.KV/Range', range]]))
  const status = async (): Promise<number> => {
    const response = await fetch(`${url}/v3/kv/range`, { method: 'POST', body: '{}' })
    await response.text()
    return response.status
  }
  assert.equal(await status(), 200)
  const slow = http.request(`${url}/v3/kv/range`, { method: 'POST', agent: false })
  const responded = once(slow, 'response')
  await new Promise((resolve) => slow.write(`{${' '.repeat(200)}`, resolve))
  // The server may read the two connections in any order.
  let last = 200
  for (let tries = 0; tries < 100 && last === 200; tries++) last = await status()
  slow.end('}')
  ;(await responded)[0].resume()
  assert.equal(last, 429)
  assert.equal(await status(), 200)
})

for (const path of ['kv/range', 'watch']) {
  test(`requests to ${path} that have all begun are refused when they grow beyond the budget`, async (t) => {
    t.mock.method(unlimitedBudget, 'bufferBytesMax', () => 3_000)
    const ignored = (): void => undefined
    const handlers = { onMessage: ignored, onHalfClose: ignored, onDrain: ignored, onClose: ignored }
    const services = new Map<string, GrpcMethod>([
      ['/etcdserverpb.KV/Range', { kind: 'unary', handle: () => new Uint8Array() }],
      ['/etcdserverpb.Watch/Watch', { kind: 'stream', handle: (stream) => stream.setHandlers(handlers) }],
    ])
    const { url } = await startTestGateway(t, services)
    const options = { method: 'POST', agent: false, headers: { expect: '100-continue' } }
    const requests = [0, 1, 2].map(() => http.request(`${url}/v3/${path}`, options).on('error', ignored))
    await Promise.all(requests.map((request) => once(request, 'continue')))
    for (const request of requests) request.write(`{${' '.repeat(2_000)}`)
    const [refusal] = await Promise.race(requests.map((request) => once(request, 'response')))
    assert.equal(refusal.statusCode, 429)
    for (const request of requests) request.destroy()
    // They hold nothing once the server has seen them leave.
    const large = { method: 'POST', body: `{${' '.repeat(10_000)}}` }
    while ((await fetch(`${url}/v3/kv/range`, large)).status !== 200);
  })
}
