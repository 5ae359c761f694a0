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
