// After the server resets a stream, frames for it may still arrive. They are no error, however many streams were reset.
import assert from 'node:assert/strict'
import test from 'node:test'
import { concatBytes } from '../../base/util/index.ts'
import { ServerConnection } from './connection.ts'
import { clientPreface, FrameWriter, http2Error, initialWindowBytes } from './frame.ts'
import { HpackEncoder, headerList } from './hpack.ts'

const streamCount = 3_000

test('late frames for thousands of reset streams do not end the connection', () => {
  const ends: string[] = []
  const limits = {
    streamCountMax: streamCount,
    headerBytesMax: 1_000,
    streamWindowBytes: initialWindowBytes,
    connectionWindowBytes: initialWindowBytes,
    pendingBytesMax: 1_000,
    resetCountBurst: streamCount,
    resetCountPerSecond: 0,
    overheadFrameCountBurst: 10,
    overheadFrameCountPerSecond: 0,
  }
  const connection = new ServerConnection(limits, {
    onRequest: (stream) => stream.reset(http2Error.cancel),
    onOutput: () => undefined,
    onEnd: (_code, text) => ends.push(text),
  })
  const encoder = new HpackEncoder()
  const request = headerList([':method', 'POST', ':scheme', 'http', ':path', '/a'])
  const frames = new FrameWriter()
  frames.settings([])
  const ids = Array.from({ length: streamCount }, (_, i) => 2 * i + 1)
  for (const id of ids) frames.headers(id, encoder.encode(request), false)
  for (const id of ids) frames.data(id, Uint8Array.of(1), false)
  for (const id of ids) frames.headers(id, encoder.encode(headerList(['trailer', '1'])), true)
  connection.receive(concatBytes([clientPreface, ...frames.take()]), 0)
  assert.deepEqual(ends, [])
})
