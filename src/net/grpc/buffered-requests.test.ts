import assert from 'node:assert/strict'
import test from 'node:test'
import { startServer } from '../../../test/support/scripted-server.ts'
import { frameMessage } from './framing.ts'
import { type GrpcServices, type GrpcStream, grpcStatus } from './service.ts'

/** A server, and the streams and messages that its streaming method received. */
function startConnection() {
  const streams: GrpcStream[] = []
  const messages: number[] = []
  const services: GrpcServices = new Map([
    ['/test.Echo/Get', { kind: 'unary', handle: (request) => request }],
    [
      '/test.Echo/Stream',
      {
        kind: 'stream',
        handle(stream) {
          streams.push(stream)
          const nothing = (): void => undefined
          const onMessage = (message: Uint8Array): void => void messages.push(message.length)
          stream.setHandlers({ onMessage, onHalfClose: nothing, onDrain: nothing, onClose: nothing })
        },
      },
    ],
  ])
  return { ...startServer(services), streams, messages }
}

const message = frameMessage(new Uint8Array(80_000))
const [most, rest] = [message.subarray(0, 70_000), message.subarray(70_000)]
const refused = `${grpcStatus.resourceExhausted}`

for (const path of ['/test.Echo/Get', '/test.Echo/Stream']) {
  test(`the call that exceeds the limit for unfinished messages of a connection is refused: ${path}`, () => {
    const { connect, messages } = startConnection()
    const open = connect()
    const first = open(path)
    first.send(most)
    const second = open(path)
    second.send(most)
    assert.deepEqual([first.status, second.status], [undefined, refused])
    // The refused call stores nothing, whatever still arrives for it.
    second.send(rest)
    const small = open(path)
    small.send(message.subarray(0, 20_000))
    assert.equal(small.status, undefined)
    // Each connection has its own limit.
    const other = connect()(path)
    other.send(most)
    assert.equal(other.status, undefined)
    first.send(rest)
    if (path === '/test.Echo/Get') assert.equal(first.status, '0')
    else assert.deepEqual(messages, [80_000])
    const third = open(path)
    third.send(most)
    assert.equal(third.status, undefined, 'a complete message no longer counts')
  })

  test(`a cancelled call drops its unfinished message: ${path}`, () => {
    const open = startConnection().connect()
    for (let round = 0; round < 3; round++) {
      const stream = open(path)
      stream.send(most)
      assert.equal(stream.status, undefined)
      stream.reset(8)
    }
  })
}

test('messages for a paused stream count until it is resumed', () => {
  const { connect, streams, messages, runLater } = startConnection()
  const open = connect()
  const paused = open('/test.Echo/Stream')
  streams[0]?.pauseReading()
  paused.send(message)
  const late = open('/test.Echo/Get')
  late.send(most)
  assert.deepEqual([paused.status, late.status], [undefined, refused])
  streams[0]?.resumeReading()
  runLater()
  assert.deepEqual(messages, [80_000])
  const next = open('/test.Echo/Get')
  next.send(most)
  assert.equal(next.status, undefined)
})

test('a stored piece counts for more than its bytes', () => {
  const { connect, streams } = startConnection()
  const paused = connect()('/test.Echo/Stream')
  streams[0]?.pauseReading()
  let count = 0
  for (; paused.status === undefined && count < 1_000; count++) paused.send(Uint8Array.of(0))
  assert.equal(paused.status, refused, `${count} pieces of one byte were accepted`)
})
