// While clients of other protocols are active, new calls get only a share of each turn.

import assert from 'node:assert/strict'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import test, { type TestContext } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { recordingLogger } from '../../../test/support/grpc-server.ts'
import { schedulerOf } from '../../base/io/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { CallCounts, Calls, frameMessage, type GrpcServices } from '../grpc/index.ts'
import { clientPreface, FrameWriter, HpackEncoder, headerList } from '../http2/index.ts'
import { AddressPenalties } from './address-penalties.ts'
import { gunzip } from './gunzip.ts'
import { defaultLimits } from './limits.ts'
import { ownSessionFactory } from './session-factories.ts'

/** It uses up a contended slice. */
const callMs = 0.125

function opening(): Uint8Array {
  const frames = new FrameWriter()
  frames.settings([])
  return Buffer.concat([clientPreface, ...frames.take()])
}

/** The frame that opens a call, and the one with its message. */
function request(): [Uint8Array, Uint8Array] {
  const fields = [':method', 'POST', ':scheme', 'http', ':path', '/test.Work/Do']
  const frames = new FrameWriter()
  frames.headers(
    1,
    new HpackEncoder().encode(headerList([...fields, 'content-type', 'application/grpc'])),
    false,
  )
  const headers = Buffer.concat(frames.take())
  frames.data(1, frameMessage(new Uint8Array(1)), true)
  return [headers, Buffer.concat(frames.take())]
}

interface Server {
  readonly sockets: readonly Duplex[]
  begunCount: number
  nowMs: number
}

/** Eight connections. Only calls and the test move the clock. */
async function startServer(t: TestContext, others: 'active' | 'idle'): Promise<Server> {
  const sockets = Array.from(
    { length: 8 },
    () => new Duplex({ read: () => undefined, write: (_bytes, _encoding, taken) => taken() }),
  )
  const server: Server = { sockets, begunCount: 0, nowMs: 0 }
  const handle = (): Uint8Array => {
    server.begunCount++
    server.nowMs += callMs
    return new Uint8Array(1)
  }
  const services: GrpcServices = new Map([['/test.Work/Do', { kind: 'unary', handle } as const]])
  const context = {
    time: { ...createNodeTime(), monotonicMs: () => server.nowMs },
    logger: recordingLogger(),
  }
  const calls = new Calls({
    ...defaultLimits,
    ...context,
    services,
    counts: new CallCounts(),
    defer: setImmediate,
    gunzip,
  })
  const start = ownSessionFactory(
    { ...context, calls, penalties: new AddressPenalties(context.time) },
    defaultLimits,
  )
  for (const socket of sockets) {
    t.after(() => socket.destroy())
    start(socket as unknown as Socket, Buffer.from(opening()), () => undefined)
  }
  await nextTurn()
  server.nowMs += 1_000
  if (others === 'active') schedulerOf(context.time).redis.noteRequest(server.nowMs)
  return server
}

/** Each connection has just received a call. */
async function serverWithCalls(t: TestContext, others: 'active' | 'idle'): Promise<Server> {
  const server = await startServer(t, others)
  for (const socket of server.sockets) socket.push(Buffer.concat(request()))
  return server
}

/** The calls that have begun after each of four turns. */
async function progressOf(server: Server): Promise<number[]> {
  const counts: number[] = []
  while (counts.length < 4) {
    await nextTurn()
    counts.push(server.begunCount)
  }
  return counts
}

test('without other clients, calls begin when they arrive', async (t) => {
  assert.equal((await serverWithCalls(t, 'idle')).begunCount, 8)
})

test('beside other clients, a short turn begins the calls of one connection', async (t) => {
  assert.deepEqual(await progressOf(await serverWithCalls(t, 'active')), [2, 3, 4, 5])
})

test('a call that waits is not lost when its client ends the connection', async (t) => {
  const server = await serverWithCalls(t, 'active')
  for (const socket of server.sockets) {
    socket.on('end', () => socket.destroy())
    // As a TCP socket does at the end of its input.
    socket.push(null)
    socket.read(0)
  }
  assert.equal((await progressOf(server)).at(-1), 8)
})

test('a small message on an open call, such as a lease renewal, passes the calls that wait', async (t) => {
  const server = await startServer(t, 'active')
  const [renewing, ...others] = server.sockets
  const [headers, message] = request()
  renewing?.push(headers)
  for (const socket of others) socket.push(Buffer.concat(request()))
  assert.equal(server.begunCount, 1)
  renewing?.push(message)
  assert.equal(server.begunCount, 2)
})
