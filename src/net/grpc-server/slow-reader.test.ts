// The own HTTP/2 stops reading requests from a client that does not read its responses.
import assert from 'node:assert/strict'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import test, { type TestContext } from 'node:test'
import { recordingLogger } from '../../../test/support/grpc-server.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { CallCounts, Calls, frameMessage, type GrpcServices } from '../grpc/index.ts'
import { FrameReader, FrameWriter, frameType } from '../http2/frame.ts'
import { clientPreface, HpackEncoder, headerList } from '../http2/index.ts'
import { AddressPenalties } from './address-penalties.ts'
import { gunzip } from './gunzip.ts'
import { defaultLimits } from './limits.ts'
import { ownSessionFactory } from './session-factories.ts'

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** A socket whose client reads nothing until `readAll` is called. */
class IdleReader extends Duplex {
  /** Copied when the client reads them, as the system does. */
  readonly received: Uint8Array[] = []
  #accept: (() => void) | undefined
  #readsAll = false

  override _read(): void {}

  override _write(bytes: Uint8Array, _encoding: string, taken: () => void): void {
    const accept = (): void => {
      this.received.push(Buffer.from(bytes))
      taken()
    }
    if (this.#readsAll) accept()
    else this.#accept = accept
  }

  readAll(): void {
    this.#readsAll = true
    this.#accept?.()
  }
}

const windowBytes = 2 ** 31 - 1

function opening(streamWindowBytes: number): Uint8Array {
  const frames = new FrameWriter()
  frames.settings([[4, streamWindowBytes]])
  frames.windowUpdate(0, windowBytes - 65_535)
  return Buffer.concat([clientPreface, ...frames.take()])
}

function call(streamId: number): Uint8Array {
  const fields = [':method', 'POST', ':scheme', 'http', ':path', '/test.Big/Get']
  const headers = headerList([...fields, 'content-type', 'application/grpc', 'te', 'trailers'])
  const frames = new FrameWriter()
  frames.headers(streamId, new HpackEncoder().encode(headers), false)
  frames.data(streamId, frameMessage(new Uint8Array(1)), true)
  return Buffer.concat(frames.take())
}

interface Taken {
  readonly socket: IdleReader
  begunCount: number
}

/** Connects to a service with responses of `responseBytes`. Each byte is the number of its call. */
function start(t: TestContext, responseBytes: number, streamWindowBytes = windowBytes): Taken {
  const socket = new IdleReader()
  const taken: Taken = { socket, begunCount: 0 }
  const handle = (): Uint8Array => {
    taken.begunCount++
    return new Uint8Array(responseBytes).fill(taken.begunCount)
  }
  const services: GrpcServices = new Map([['/test.Big/Get', { kind: 'unary', handle } as const]])
  const context = { time: createNodeTime(), logger: recordingLogger() }
  const calls = new Calls({
    services,
    counts: new CallCounts(),
    ...context,
    defer: setImmediate,
    gunzip,
    ...defaultLimits,
  })
  t.after(() => socket.destroy())
  const penalties = new AddressPenalties(context.time)
  ownSessionFactory({ calls, ...context, penalties }, defaultLimits)(
    socket as unknown as Socket,
    Buffer.from(opening(streamWindowBytes)),
    () => undefined,
  )
  return taken
}

async function allBegin(taken: Taken, count: number): Promise<void> {
  taken.socket.readAll()
  for (let turns = 0; turns < 1_000 && taken.begunCount < count; turns++) await turn()
  assert.equal(taken.begunCount, count)
}

test('requests of a client that reads no responses wait until it reads', async (t) => {
  const taken = start(t, 1_000_000)
  const counts: number[] = []
  for (let streamId = 1; streamId <= 13; streamId += 2) {
    taken.socket.push(call(streamId))
    for (let turns = 0; turns < 3; turns++) await turn()
    counts.push(taken.begunCount)
  }
  assert.deepEqual(counts, [1, 2, 2, 2, 2, 2, 2])
  await allBegin(taken, 7)
})

test('for a client that reads no responses, only one slice of a received batch is started', async (t) => {
  const taken = start(t, 100_000)
  taken.socket.push(Buffer.concat(Array.from({ length: 100 }, (_, i) => call(2 * i + 1))))
  for (let turns = 0; turns < 20; turns++) await turn()
  assert.equal(taken.begunCount, 16)
  await allBegin(taken, 100)
})

/** Makes three calls in separate turns, and only then reads the payloads of all DATA frames. */
async function dataOfThreeCalls({ socket }: Taken): Promise<number[][]> {
  for (const streamId of [1, 3, 5]) {
    socket.push(call(streamId))
    for (let turns = 0; turns < 3; turns++) await turn()
  }
  socket.readAll()
  await turn()
  const reader = new FrameReader()
  reader.push(Buffer.concat(socket.received))
  const payloads: number[][] = []
  while (reader.next()) if (reader.type === frameType.data) payloads.push([...reader.payload])
  return payloads
}

test('small responses that wait for the socket are not overwritten by later ones', async (t) => {
  const expected = [1, 2, 3].map((number) => [0, 0, 0, 0, 2, number, number])
  assert.deepEqual(await dataOfThreeCalls(start(t, 2)), expected)
})

test('a small response stops at the window of its stream', async (t) => {
  const expected = [1, 2, 3].map((number) => [0, 0, 0, 0, 2, number])
  assert.deepEqual(await dataOfThreeCalls(start(t, 2, 6)), expected)
})
