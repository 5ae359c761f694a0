// The work that one frame causes does not grow with the number of open streams.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { concatBytes } from '../../base/util/index.ts'
import { ServerConnection } from './connection.ts'
import { clientPreface, FrameWriter, initialWindowBytes } from './frame.ts'
import { HpackEncoder, headerList } from './hpack.ts'
import type { ServerStream } from './stream.ts'
import { Sender } from './stream.ts'

const streamCount = 320
const limits = {
  streamCountMax: streamCount,
  headerBytesMax: 1_000,
  streamWindowBytes: initialWindowBytes,
  connectionWindowBytes: initialWindowBytes,
  pendingBytesMax: 10_000_000,
  resetCountBurst: 10,
  resetCountPerSecond: 0,
  overheadFrameCountBurst: 60,
  overheadFrameCountPerSecond: 0,
}

test('a WINDOW_UPDATE of one stream visits no other stream while the window of the connection is closed', (t) => {
  const client = connect()
  const takePending = t.mock.method(client.streams[0]?.constructor.prototype, 'takePending')
  const drained = t.mock.method(client.streams[0]?.constructor.prototype, 'drained')
  for (const stream of client.streams) stream.write(new Uint8Array(1_000))
  takePending.mock.resetCalls()
  for (const { id } of client.streams) client.send((frames) => frames.windowUpdate(id, 1))
  assert.deepEqual([takePending.mock.callCount(), drained.mock.callCount()], [0, 0])
  // Once the window opens, all streams send what they have.
  client.send((frames) => frames.windowUpdate(0, 1_000_000))
  assert.equal(drained.mock.callCount() > 0, true)
  assert.deepEqual(
    client.streams.filter((stream) => stream.pendingBytes > 0),
    [],
  )
})

test('a SETTINGS frame changes the stream windows once, and counts as overhead by the number of streams', (t) => {
  const client = connect()
  const moved = countMoves(t)
  client.send((frames) => frames.settings(Array.from({ length: 100 }, (_, i) => [4, 60_000 + i])))
  assert.equal(moved(), 1)
  // Each frame counts 1 and 20 more for the 320 streams. The first SETTINGS of the connection counted 1.
  client.send((frames) => frames.settings([[4, 1]]))
  assert.equal(client.ended, undefined)
  client.send((frames) => frames.settings([[4, 2]]))
  assert.equal(client.ended, 'too many overhead frames')
  assert.equal(moved(), 2)
})

test('receive handles at most the given number of frames, and receiveMore handles the rest', () => {
  const client = connect()
  const frames = new FrameWriter()
  for (const { id } of client.streams.slice(0, 10)) frames.rstStream(id, 8)
  const bytes = concatBytes(frames.take())
  const { connection } = client
  assert.equal(connection.receive(bytes, 0, 4), true)
  assert.deepEqual([connection.openStreamCount, connection.unreadBytes], [streamCount - 4, 6 * 13])
  assert.equal(connection.receiveMore(0, 4), true)
  assert.deepEqual([connection.openStreamCount, connection.unreadBytes], [streamCount - 8, 2 * 13])
  assert.equal(connection.receiveMore(0, 4), false)
  assert.deepEqual([connection.openStreamCount, connection.unreadBytes], [streamCount - 10, 0])
  // Nothing is read after a connection error.
  const invalid = new FrameWriter()
  invalid.windowUpdate(0, 0)
  invalid.windowUpdate(0, 1)
  assert.equal(connection.receive(concatBytes(invalid.take()), 0, 1), false)
  assert.equal(connection.receiveMore(0, 1), false)
})

function countMoves(t: TestContext): () => number {
  const move = t.mock.method(Sender.prototype, 'moveStreamWindows')
  return () => move.mock.callCount()
}

/** Opens all streams of a client and sends the response headers of each. */
function connect() {
  const streams: ServerStream[] = []
  const connection = new ServerConnection(limits, {
    onRequest: (stream) => {
      stream.listener = { onData() {}, onEnd() {}, onDrain() {}, onLocalEnd() {}, onClose() {} }
      streams.push(stream)
    },
    onOutput: () => undefined,
    onEnd: (_code, text) => {
      client.ended = text
    },
  })
  const client: {
    readonly connection: ServerConnection
    readonly streams: ServerStream[]
    ended: string | undefined
    send: (write: (frames: FrameWriter) => void) => void
  } = { connection, streams, ended: undefined, send }
  function send(write: (frames: FrameWriter) => void): void {
    const frames = new FrameWriter()
    write(frames)
    connection.receive(concatBytes(frames.take()), 0)
    connection.take()
    connection.pump()
  }
  connection.receive(clientPreface, 0)
  send((frames) => frames.settings([]))
  const encoder = new HpackEncoder()
  const fields = headerList([':method', 'POST', ':scheme', 'http', ':path', '/a'])
  send((frames) => {
    for (let i = 0; i < streamCount; i++) frames.headers(2 * i + 1, encoder.encode(fields), true)
  })
  const status = headerList([':status', '200'])
  for (const stream of streams) stream.sendHeaders(status, true, false)
  connection.take()
  return client
}
