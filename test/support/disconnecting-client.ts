// A client disconnects while it has a unary call and a stream that the server writes to in every event-loop turn. The program
// exits with 0 when both calls have been cancelled.
//
// It runs in its own process, because the bug that it looks for is an endless loop in native code. The argument selects the
// HTTP/2 implementation: own or node.
import { once } from 'node:events'
import http2 from 'node:http2'
import { connect } from 'node:net'
import { createNodeTime } from '../../src/base/platform/index.ts'
import { frameMessage, type GrpcMethod } from '../../src/net/grpc/index.ts'
import { createGrpcServer } from '../../src/net/grpc-server/index.ts'

const message = Uint8Array.of(1)
let openCallCount = 0
const allEnded = Promise.withResolvers<void>()

function onCallEnd(): void {
  if (--openCallCount === 0) allEnded.resolve()
}

const services = new Map<string, GrpcMethod>([
  [
    '/test.Leaving/Stream',
    {
      kind: 'stream',
      handle(stream) {
        openCallCount++
        let isEnded = false
        const onClose = (): void => {
          isEnded = true
          onCallEnd()
        }
        stream.setHandlers({
          onMessage: () => undefined,
          onHalfClose: () => undefined,
          onDrain: () => undefined,
          onClose,
        })
        // This runs after the socket writes of a turn and before its close events. So in the last turn, HTTP/2 still holds
        // this message when the connection is gone.
        const sendInEachTurn = (): void => {
          if (isEnded) return
          stream.send(message)
          setImmediate(sendInEachTurn)
        }
        sendInEachTurn()
      },
    },
  ],
  [
    '/test.Leaving/Unary',
    {
      kind: 'unary',
      handle(_, call) {
        openCallCount++
        call.onCancel(onCallEnd)
        return new Promise(() => undefined)
      },
    },
  ],
])

const http2Library = process.argv[2] === 'node' ? 'node' : 'own'
const server = createGrpcServer({
  services,
  http2Library,
  time: createNodeTime(),
  logger: { log: () => undefined },
})
const listener = await server.listen({ host: '127.0.0.1', port: 0 })
const socket = connect(listener.address.port, '127.0.0.1')
const session = http2.connect('http://127.0.0.1', { createConnection: () => socket })
session.on('error', () => undefined)
const open = (path: string): http2.ClientHttp2Stream => {
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
  stream.on('error', () => undefined)
  stream.write(frameMessage(message))
  return stream
}
const answers = open('/test.Leaving/Stream')
open('/test.Leaving/Unary').end()
await once(answers, 'data')
while (openCallCount < 2) await once(answers, 'data')
socket.end()
await allEnded.promise
await listener.close()
