// When many clients disconnect at once, the work is spread over many event-loop turns.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import test from 'node:test'
import { startServer } from '../../../test/support/grpc-server.ts'
import type { GrpcServices } from '../grpc/index.ts'
import { FrameWriter } from '../http2/frame.ts'
import { clientPreface, HpackEncoder, headerList } from '../http2/index.ts'

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))
const clientCount = 400
const endedPerTurnMax = clientCount / 4
/** A safe upper limit: what has not ended by then never will. */
const turnsMax = 10_000

/** Waits until `count` is 0, and fails if one turn ends too many. */
async function requireEndOverTurns(count: () => number): Promise<void> {
  for (let turns = 0; turns < turnsMax && count() > 0; turns++) {
    const before = count()
    await turn()
    const ended = before - count()
    assert.ok(ended <= endedPerTurnMax, `${ended} in one turn`)
  }
  assert.equal(count(), 0)
}

test('closing the connections of disconnected clients is spread over turns', async (t) => {
  const { server, listener } = await startServer(t, new Map())
  const sockets = Array.from({ length: clientCount }, () => connect(listener.address.port, '127.0.0.1'))
  t.after(() => {
    for (const socket of sockets) socket.destroy()
  })
  for (const socket of sockets) {
    socket.write(clientPreface)
    // The server's SETTINGS show that it has accepted the connection.
    await once(socket, 'data')
  }
  assert.equal(server.gauges.connectionCount, clientCount)
  for (const socket of sockets) socket.destroy()
  await requireEndOverTurns(() => server.gauges.connectionCount)
})

const endless: GrpcServices = new Map([
  [
    '/test.Endless/Watch',
    {
      kind: 'stream',
      handle: (stream) => {
        stream.setHandlers({ onMessage() {}, onHalfClose() {}, onDrain() {}, onClose() {} })
      },
    },
  ],
])

/** The preface and a call that stays open. */
function openingOfCall(): Uint8Array {
  const frames = new FrameWriter()
  frames.settings([])
  const fields = [':method', 'POST', ':scheme', 'http', ':path', '/test.Endless/Watch']
  const headers = headerList([...fields, 'content-type', 'application/grpc', 'te', 'trailers'])
  frames.headers(1, new HpackEncoder().encode(headers), false)
  return Buffer.concat([clientPreface, ...frames.take()])
}

test('cancelling the calls of disconnected clients is spread over turns', async (t) => {
  const { server, listener } = await startServer(t, endless)
  const sockets = Array.from({ length: clientCount }, () => connect(listener.address.port, '127.0.0.1'))
  t.after(() => {
    for (const socket of sockets) socket.destroy()
  })
  for (const socket of sockets) {
    socket.write(openingOfCall())
    await once(socket, 'data')
  }
  assert.equal(server.gauges.openCallCount, clientCount)
  for (const socket of sockets) socket.resetAndDestroy()
  await requireEndOverTurns(() => server.gauges.openCallCount)
})
