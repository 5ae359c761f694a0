// A client's mistake in one call ends only that call. Other calls of its connection, such as watches, continue.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import http2, { type ClientHttp2Stream } from 'node:http2'
import test from 'node:test'
import { openCall, responseOf } from '../../../test/support/grpc-client.ts'
import { startServer } from '../../../test/support/grpc-server.ts'
import {
  frameMessage,
  type GrpcMethod,
  type GrpcServices,
  type GrpcStatus,
  grpcStatus,
} from '../grpc/index.ts'

const services: GrpcServices = new Map<string, GrpcMethod>([
  ['/test.Echo/Get', { kind: 'unary', handle: (request) => request }],
  [
    '/test.Echo/Stream',
    {
      kind: 'stream',
      handle: (stream) =>
        stream.setHandlers({
          onMessage: (message) => void stream.send(message),
          onHalfClose: () => stream.end(),
          onDrain: () => undefined,
          onClose: () => undefined,
        }),
    },
  ],
])

const messageBytesMax = 1_000
const hello = frameMessage(Uint8Array.of(1, 2, 3))
const compressed = Uint8Array.of(1, 0, 0, 0, 3, 1, 2, 3)
const tooLarge = /^grpc: received metadata larger than max \(32768 bytes; each field counts 32 more\)$/

interface Mistake {
  readonly what: string
  readonly path?: string
  readonly headers?: Record<string, string>
  readonly body?: Uint8Array
  readonly status: GrpcStatus
  readonly text: RegExp
  readonly httpStatus?: number
}

const mistakes: readonly Mistake[] = [
  {
    what: 'metadata of 40 KB',
    headers: { token: 'x'.repeat(40_000) },
    status: grpcStatus.resourceExhausted,
    text: tooLarge,
  },
  {
    what: 'metadata of 900 KB',
    headers: { token: 'x'.repeat(900_000) },
    status: grpcStatus.resourceExhausted,
    text: tooLarge,
  },
  {
    what: 'a thousand names',
    headers: Object.fromEntries(Array.from({ length: 1_000 }, (_, i) => [`name-${i}`, 'value'])),
    status: grpcStatus.resourceExhausted,
    text: tooLarge,
  },
  {
    what: 'too many headers in a request that is not gRPC',
    headers: { 'content-type': 'text/plain', cookie: 'x'.repeat(40_000) },
    status: grpcStatus.resourceExhausted,
    text: tooLarge,
    httpStatus: 431,
  },
  {
    what: 'spaces around metadata, which are accepted',
    headers: { token: ' abc ' },
    status: grpcStatus.ok,
    text: /^$/,
  },
  {
    what: 'an unknown method',
    path: '/test.Echo/Got',
    status: grpcStatus.unimplemented,
    text: /^unknown method Got/,
  },
  {
    what: 'a message that is too large',
    body: frameMessage(new Uint8Array(3_000_000)),
    status: grpcStatus.resourceExhausted,
    text: /^grpc: received message larger than max \(3000000 vs\. 1000\)$/,
  },
  {
    what: 'a damaged compressed message',
    headers: { 'grpc-encoding': 'gzip' },
    body: compressed,
    status: grpcStatus.internal,
    text: /^grpc: failed to decompress/,
  },
  {
    what: 'a compressed message without an encoding',
    body: compressed,
    status: grpcStatus.internal,
    text: /^grpc: compressed flag set/,
  },
  {
    what: 'an unknown compression',
    headers: { 'grpc-encoding': 'snappy' },
    status: grpcStatus.unimplemented,
    text: /^grpc: Decompressor is not installed/,
  },
  {
    what: 'another content type',
    headers: { 'content-type': 'application/json' },
    status: grpcStatus.invalidArgument,
    text: /^invalid gRPC request content-type/,
    httpStatus: 415,
  },
  {
    what: 'a deadline that has passed',
    headers: { 'grpc-timeout': '0n' },
    status: grpcStatus.deadlineExceeded,
    text: /^context deadline exceeded$/,
  },
  {
    what: 'a malformed deadline',
    headers: { 'grpc-timeout': 'soon' },
    status: grpcStatus.internal,
    text: /^malformed grpc-timeout/,
  },
  {
    what: 'no message',
    body: new Uint8Array(0),
    status: grpcStatus.internal,
    text: /^grpc: received no request message/,
  },
]

test('mistakes in some calls do not affect other calls of the connection', async (t) => {
  const server = await startServer(t, services, { messageBytesMax })
  // By default, Node's client refuses to send more than 64 KiB of headers.
  const session = http2.connect(server.url, { maxSendHeaderBlockLength: 2 ** 24 })
  t.after(() => session.destroy())
  const watch = openCall(session, '/test.Echo/Stream')
  await echoed(watch, 0)
  for (const [i, mistake] of mistakes.entries()) {
    await t.test(mistake.what, async () => {
      const stream = openCall(session, mistake.path ?? '/test.Echo/Get', mistake.headers)
      stream.end(mistake.body ?? hello)
      const answer = await responseOf(stream)
      assert.deepEqual(
        [answer.status, answer.headers[':status']],
        [mistake.status, mistake.httpStatus ?? 200],
      )
      assert.match(answer.message, mistake.text)
      await echoed(watch, i + 1)
    })
  }
  for (let i = 0; i < 100; i++) openCall(session, '/test.Echo/Stream').close(http2.constants.NGHTTP2_CANCEL)
  await echoed(watch, 100)
  assert.equal(server.server.gauges.connectionCount, 1)
  assert.deepEqual(server.logger.lines, [])
})

async function echoed(stream: ClientHttp2Stream, byte: number): Promise<void> {
  const message = frameMessage(Uint8Array.of(byte))
  stream.write(message)
  const [answer] = await once(stream, 'data', { signal: AbortSignal.timeout(10_000) })
  assert.deepEqual(new Uint8Array(answer), message)
}
