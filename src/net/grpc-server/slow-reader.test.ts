// The own HTTP/2 stops reading requests from a client that does not read its responses.
import assert from 'node:assert/strict'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import test, { type TestContext } from 'node:test'
import { recordingLogger } from '../../../test/support/grpc-server.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { CallCounts, Calls, frameMessage, type GrpcServices } from '../grpc/index.ts'
import { FrameWriter } from '../http2/frame.ts'
import { clientPreface, HpackEncoder, headerList } from '../http2/index.ts'
import { AddressPenalties } from './address-penalties.ts'
import { gunzip } from './gunzip.ts'
import { defaultLimits } from './limits.ts'
import { ownSessionFactory } from './session-factories.ts'

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** A socket whose client reads nothing until `readAll` is called. */
class IdleReader extends Duplex {
  #accept: (() => void) | undefined
  #readsAll = false

  override _read(): void {}

  override _write(_bytes: Uint8Array, _encoding: string, taken: () => void): void {
    if (this.#readsAll) taken()
    else this.#accept = taken
  }

  readAll(): void {
    this.#readsAll = true
    this.#accept?.()
  }
}

function opening(): Uint8Array {
  const windowBytes = 2 ** 31 - 1
  const frames = new FrameWriter()
  frames.settings([[4, windowBytes]])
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

/** Connects to a service with responses of `responseBytes`. */
function start(t: TestContext, responseBytes: number): Taken {
  const socket = new IdleReader()
  const taken: Taken = { socket, begunCount: 0 }
  const handle = (): Uint8Array => {
    taken.begunCount++
    return new Uint8Array(responseBytes)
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
    Buffer.from(opening()),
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
