// A handler can wait until its client has read earlier responses.
import assert from 'node:assert/strict'
import test from 'node:test'
import {
  type ScriptedStream,
  startServer,
  unreadResponseBytesMax,
} from '../../../test/support/scripted-server.ts'
import { http2Error } from '../http2/index.ts'
import { frameMessage } from './framing.ts'
import type { GrpcMethod, GrpcUnaryCall } from './service.ts'

const request = frameMessage(Uint8Array.of(0))

/** A connection, and the ids of the calls whose `onSendCapacity` callback ran, in order. */
function startConnection() {
  const begun: GrpcUnaryCall[] = []
  const resumed: number[] = []
  const services = new Map<string, GrpcMethod>([
    ['/test.Capacity/Respond', { kind: 'unary', handle: () => new Uint8Array(1) }],
    [
      '/test.Capacity/Wait',
      {
        kind: 'unary',
        handle(_, call) {
          begun.push(call)
          return new Promise(() => undefined)
        },
      },
    ],
  ])
  const { connect, runLater } = startServer(services)
  const open = connect()
  return {
    resumed,
    runLater,
    /** Starts a call whose response the client does not read. */
    fill(): ScriptedStream {
      const stream = open('/test.Capacity/Respond')
      stream.pendingBytes = unreadResponseBytesMax
      stream.send(request)
      return stream
    },
    /** Starts a call that waits for send capacity once `ask` is called. */
    begin(id: number): { stream: ScriptedStream; call: GrpcUnaryCall; ask: () => void } {
      const stream = open('/test.Capacity/Wait')
      stream.send(request)
      const call = begun.pop()
      assert.ok(call !== undefined)
      return { stream, call, ask: () => call.onSendCapacity(() => void resumed.push(id)) }
    },
  }
}

test('with capacity available, the callback runs once, after the current turn', () => {
  const { begin, resumed, runLater } = startConnection()
  const { stream, call, ask } = begin(1)
  assert.equal(call.hasSendCapacity, true)
  ask()
  assert.deepEqual(resumed, [])
  runLater()
  assert.deepEqual(resumed, [1])
  stream.reset(http2Error.cancel)
  runLater()
  assert.deepEqual(resumed, [1])
})

test('when a call ends and capacity is available, two waiting calls resume', () => {
  const { fill, begin, resumed, runLater } = startConnection()
  const untaken = fill()
  const [first] = [1, 2, 3].map((id) => {
    const one = begin(id)
    assert.equal(one.call.hasSendCapacity, false)
    one.ask()
    return one
  })
  begin(4).stream.reset(http2Error.cancel)
  runLater()
  assert.deepEqual(resumed, [], 'that call had no unread response')
  untaken.reset(http2Error.noError)
  assert.deepEqual(resumed, [1, 2])
  first?.stream.reset(http2Error.cancel)
  assert.deepEqual(resumed, [1, 2, 3])
})

test('a cancelled call no longer waits for capacity', () => {
  const { fill, begin, resumed, runLater } = startConnection()
  fill()
  const [waiting, late] = [begin(1), begin(2)]
  waiting.ask()
  waiting.stream.reset(http2Error.cancel)
  assert.deepEqual(resumed, [1])
  late.stream.reset(http2Error.cancel)
  late.ask()
  assert.deepEqual([late.call.hasSendCapacity, resumed], [false, [1]])
  runLater()
  assert.deepEqual(resumed, [1, 2])
})
