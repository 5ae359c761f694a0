import assert from 'node:assert/strict'
import test from 'node:test'
import { type ScriptedStream, startServer } from '../../../test/support/scripted-server.ts'
import { http2Error } from '../http2/index.ts'
import { CallCounts } from './call.ts'
import { frameMessage } from './framing.ts'
import { GrpcError, type GrpcMethod, type GrpcStream, grpcStatus } from './service.ts'

const nothing = (): void => undefined

function serve(methods: Record<string, GrpcMethod>) {
  const counts = new CallCounts()
  const open = startServer(new Map(Object.entries(methods)), { log: nothing }, counts).connect()
  const summary = (path: string): string => {
    const { started, ended } = counts.methods.get(path) ?? { started: 0, ended: new Map() }
    return `${started} started, ${[...ended].map(([status, count]) => `${count} with ${status}`).join(', ')}`
  }
  const call = (path: string, message: Uint8Array): ScriptedStream => {
    const stream = open(path)
    stream.send(frameMessage(message))
    return stream
  }
  return { counts, open, call, summary }
}

test('unary calls are counted by status, whether the handler returns, throws or never finishes', async () => {
  const refused = new GrpcError(grpcStatus.notFound, 'no')
  let handles = 0
  const handle = (): Uint8Array | Promise<Uint8Array> => {
    handles++
    if (handles === 1) return new Uint8Array(7)
    if (handles === 2) return Promise.resolve(new Uint8Array(3))
    if (handles === 3) throw refused
    if (handles === 4) return Promise.reject(refused)
    return new Promise(() => undefined)
  }
  const { counts, call, summary } = serve({ '/a/b': { kind: 'unary', handle } })
  assert.equal(summary('/a/b'), '0 started, 0 with 0', 'a method is listed before its first call')
  for (let i = 0; i < 5; i++) call('/a/b', new Uint8Array(5))
  await new Promise((resolve) => setImmediate(resolve))
  assert.equal(summary('/a/b'), '5 started, 2 with 0, 2 with 5')
  assert.deepEqual([counts.receivedBytes, counts.sentBytes], [25, 10])
})

test('a stream is counted with the status of the service, or as cancelled by the client', () => {
  let served: GrpcStream | undefined
  const handle = (stream: GrpcStream): void => {
    served = stream
    stream.setHandlers({ onMessage: nothing, onHalfClose: nothing, onDrain: nothing, onClose: nothing })
  }
  const { counts, open, call, summary } = serve({ '/a/s': { kind: 'stream', handle } })
  const first = call('/a/s', new Uint8Array(4))
  served?.send(new Uint8Array(6))
  assert.deepEqual([counts.receivedBytes, counts.sentBytes], [4, 6])
  served?.end()
  first.reset(http2Error.noError)
  const second = open('/a/s')
  served?.fail(new GrpcError(grpcStatus.unavailable, 'no'))
  second.reset(http2Error.noError)
  open('/a/s').reset(http2Error.cancel)
  open('/a/s')
  assert.equal(summary('/a/s'), '4 started, 1 with 0, 1 with 14, 1 with 1')
})

test('a stream that the server ends because of an error is counted with the status that the client gets', () => {
  const bug = (): never => {
    throw new Error('bug')
  }
  const handle = (stream: GrpcStream): void =>
    stream.setHandlers({ onMessage: bug, onHalfClose: nothing, onDrain: nothing, onClose: nothing })
  const { open, summary } = serve({
    '/a/start': { kind: 'stream', handle: bug },
    '/a/message': { kind: 'stream', handle },
  })
  const statusOf = (path: string, request: Uint8Array): string | undefined => {
    const stream = open(path)
    stream.send(request)
    stream.reset(http2Error.noError)
    return stream.status
  }
  const request = frameMessage(Uint8Array.of(0))
  const tooLarge = Uint8Array.of(0, 0x7f, 0, 0, 0)
  assert.equal(statusOf('/a/start', request), '13')
  assert.equal(summary('/a/start'), '1 started, 0 with 0, 1 with 13')
  assert.equal(statusOf('/a/message', request), '13')
  assert.equal(statusOf('/a/message', tooLarge), '8')
  assert.equal(summary('/a/message'), '2 started, 0 with 0, 1 with 13, 1 with 8')
})
