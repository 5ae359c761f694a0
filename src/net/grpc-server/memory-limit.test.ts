// The own HTTP/2 limits the memory of all connections together, and closes the connection that holds most.
import assert from 'node:assert/strict'
import test from 'node:test'
import { callUnary, openCall } from '../../../test/support/grpc-client.ts'
import { startServer } from '../../../test/support/grpc-server.ts'
import { frameMessage, type GrpcServices } from '../grpc/index.ts'

const responseBytes = 1_000_000
const totalBufferedBytesMax = 8_000_000

const services: GrpcServices = new Map([
  ['/test.Big/Get', { kind: 'unary', handle: async () => new Uint8Array(responseBytes) } as const],
  ['/test.Echo/Get', { kind: 'unary', handle: (request: Uint8Array) => request } as const],
])

for (const kind of ['unread responses', 'unfinished requests'] as const) {
  test(`too many ${kind} close only the connection that holds most`, async (t) => {
    const server = await startServer(t, services, { totalBufferedBytesMax })
    const [good, smaller, largest] = [await server.connect(), await server.connect(), await server.connect()]
    const closed = new Promise((resolve) => largest.once('close', resolve))
    const hold = (session: typeof largest, count: number): void => {
      for (let i = 0; i < count; i++) {
        const isAsking = kind === 'unread responses'
        // The test does not read the stream, so its window stays closed.
        const stream = openCall(session, isAsking ? '/test.Big/Get' : '/test.Echo/Get')
        if (isAsking) stream.end(frameMessage(new Uint8Array(1)))
        else stream.write(frameMessage(new Uint8Array(responseBytes)).subarray(0, responseBytes))
      }
    }
    hold(smaller, 3)
    hold(largest, 20)
    await closed
    assert.equal((await callUnary(good, '/test.Echo/Get', Uint8Array.of(1))).status, 0)
    assert.equal((await callUnary(smaller, '/test.Echo/Get', Uint8Array.of(1))).status, 0)
    const drops = server.logger.lines.filter((line) => line.event === 'grpc-connection-dropped')
    assert.deepEqual(
      drops.map((line) => line.fields?.reason),
      ['holds-most'],
    )
  })
}
