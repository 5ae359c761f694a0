// A client that breaks the HTTP/2 protocol can come back, but later and with smaller burst limits.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import test, { type TestContext } from 'node:test'
import { recordingLogger, startServer } from '../../../test/support/grpc-server.ts'
import type { Logger, Time } from '../../base/io/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { CallCounts, Calls } from '../grpc/index.ts'
import { FrameWriter } from '../http2/frame.ts'
import { clientPreface, HpackEncoder, headerList, http2Error } from '../http2/index.ts'
import { AddressPenalties } from './address-penalties.ts'
import { ClientConnection } from './client-connection.ts'
import { gunzip } from './gunzip.ts'
import { defaultLimits } from './limits.ts'
import type { Session } from './session.ts'
import { ownSessionFactory } from './session-factories.ts'

const emptySettings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0])
/** GOAWAY of the client. */
const goAway = Buffer.from([0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0])
const ping = Buffer.from([0, 0, 8, 6, 0, 0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8])
/** A frame of 2^24 - 1 bytes. */
const tooLong = Buffer.from([0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 1])

function createPenalties(): { penalties: AddressPenalties; pass: (ms: number) => void } {
  let nowMs = 0
  const penalties = new AddressPenalties({ ...createNodeTime(), monotonicMs: () => nowMs })
  return { penalties, pass: (ms) => (nowMs += ms) }
}

test('after a protocol error, connections from its address are read later for a second', () => {
  const { penalties, pass } = createPenalties()
  const [one, other] = [{ remoteAddress: '10.0.0.1' }, { remoteAddress: '10.0.0.2' }]
  assert.equal(penalties.readDelayMs(one), 0)
  assert.equal(penalties.addError('10.0.0.1'), 1_000, 'the failed connection stays open for a second')
  assert.equal(penalties.addError(undefined), 1_000)
  assert.deepEqual(
    [one, other, {}].map((peer) => penalties.readDelayMs(peer)),
    [100, 0, 0],
  )
  pass(400)
  assert.equal(penalties.readDelayMs(one), 60)
  pass(600)
  assert.equal(penalties.readDelayMs(one), 0)
  assert.equal(penalties.addError('10.0.0.1'), 1_000, 'the first error is forgiven')
})

test('each error adds a second for its connection and 100 ms for new ones, up to ten times', () => {
  const { penalties, pass } = createPenalties()
  const peer = { remoteAddress: '10.0.0.1' }
  const keptMs = Array.from({ length: 12 }, () => penalties.addError('10.0.0.1'))
  const seconds = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 10, 10]
  assert.deepEqual(
    keptMs,
    seconds.map((each) => each * 1_000),
  )
  assert.equal(penalties.readDelayMs(peer), 1_000)
  assert.equal(penalties.burstShare(peer), 1 / 11)
  pass(8_500)
  assert.equal(penalties.readDelayMs(peer), 150)
  assert.equal(penalties.burstShare(peer), 1 / 2.5)
  const others = [{ remoteAddress: '10.0.0.2' }, {}]
  assert.deepEqual(
    others.map((other) => penalties.burstShare(other)),
    [1, 1],
  )
  assert.equal(penalties.addError('10.0.0.1'), 2_500)
})

test('the thousand addresses with the latest errors are remembered', () => {
  const { penalties } = createPenalties()
  const address = (i: number): string => `10.0.${i >> 8}.${i & 255}`
  for (let i = 0; i < 1_001; i++) penalties.addError(address(i))
  const delayed = Array.from(
    { length: 1_001 },
    (_, i) => penalties.readDelayMs({ remoteAddress: address(i) }) > 0,
  )
  assert.deepEqual(delayed, [false, ...Array<boolean>(1_000).fill(true)])
})

/** A clock whose timers are run by the test. */
class ManualTime {
  readonly timers: { readonly delayMs: number; readonly run: () => void }[] = []
  readonly time: Time = {
    ...createNodeTime(),
    startTimer: (delayMs, run) => {
      const timer = { delayMs, run }
      this.timers.push(timer)
      return { cancel: () => void this.timers.splice(this.timers.indexOf(timer), 1) }
    },
  }
}

/** The server's socket of a client at `remoteAddress`. The test pushes what the client sends. */
function socketFrom(t: TestContext, remoteAddress: string, isClientReading = true): Socket {
  const socket = new Duplex({
    read() {},
    write: (_bytes, _encoding, taken) => isClientReading && taken(),
    writableHighWaterMark: isClientReading ? 65_536 : 1,
  })
  t.after(() => socket.destroy())
  return Object.assign(socket, { remoteAddress }) as unknown as Socket
}

async function someTurns(): Promise<void> {
  for (let turns = 0; turns < 3; turns++) await new Promise((resolve) => setImmediate(resolve))
}

/** Calls that the client cancels at once. */
function cancelledCalls(count: number): readonly Uint8Array[] {
  const frames = new FrameWriter()
  const encoder = new HpackEncoder()
  const headers = headerList([':method', 'POST', ':scheme', 'http', ':path', '/none'])
  for (let stream = 1; stream < 2 * count; stream += 2) {
    frames.headers(stream, encoder.encode(headers), false)
    frames.rstStream(stream, http2Error.cancel)
  }
  return frames.take()
}

function contextOf(time: Time, penalties: AddressPenalties, logger: Logger = recordingLogger()) {
  const context = { time, logger, penalties }
  const calls = new Calls({
    services: new Map(),
    counts: new CallCounts(),
    ...context,
    defer: setImmediate,
    gunzip,
    ...defaultLimits,
  })
  return { ...context, startSession: ownSessionFactory({ calls, ...context }, defaultLimits) }
}

test('a connection stays open after a protocol error, longer for each error of its address', async (t) => {
  const manual = new ManualTime()
  const { startSession } = contextOf(manual.time, createPenalties().penalties)
  const begin = async (address: string, last: Uint8Array): Promise<Socket> => {
    const socket = socketFrom(t, address)
    startSession(socket, Buffer.concat([clientPreface, emptySettings, last]), () => undefined)
    await someTurns()
    return socket
  }
  await begin('10.0.0.1', goAway)
  const once = await begin('10.0.0.1', tooLong)
  const twice = await begin('10.0.0.1', tooLong)
  await begin('10.0.0.2', tooLong)
  assert.deepEqual(
    manual.timers.map(({ delayMs }) => delayMs),
    [1_000, 2_000, 1_000],
  )
  twice.destroy()
  await someTurns()
  assert.equal(manual.timers.length, 2, 'the timer ends with the connection')
  assert.equal(once.destroyed, false)
  manual.timers[0]?.run()
  assert.equal(once.destroyed, true)
})

test('a client that reads nothing is disconnected at once after a protocol error, which counts', async (t) => {
  const { penalties } = createPenalties()
  const { startSession } = contextOf(new ManualTime().time, penalties)
  const socket = socketFrom(t, '10.0.0.1', false)
  startSession(socket, Buffer.concat([clientPreface, emptySettings, tooLong]), () => undefined)
  await someTurns()
  assert.equal(socket.destroyed, true)
  assert.equal(penalties.readDelayMs({ remoteAddress: '10.0.0.1' }), 100)
})

test('the first protocol error of an address is logged as info, further ones as debug', async (t) => {
  const lines: string[] = []
  const logger: Logger = {
    log: (level, event, fields) => lines.push(`${level} ${event} ${fields?.error}`),
  }
  const { startSession } = contextOf(new ManualTime().time, createPenalties().penalties, logger)
  for (const address of ['10.0.0.1', '10.0.0.1', '10.0.0.2']) {
    startSession(
      socketFrom(t, address),
      Buffer.concat([clientPreface, emptySettings, tooLong]),
      () => undefined,
    )
    await someTurns()
  }
  const text = 'grpc-session-failed frame of 16777215 bytes is too large'
  assert.deepEqual(lines, [`info ${text}`, `debug ${text}`, `info ${text}`])
})

test('a connection from an address with errors has smaller burst limits', async (t) => {
  const manual = new ManualTime()
  const { penalties } = createPenalties()
  for (let i = 0; i < 10; i++) penalties.addError('10.0.0.1')
  const { startSession } = contextOf({ ...manual.time, monotonicMs: () => 0 }, penalties)
  const isEnded = async (address: string, frames: readonly Uint8Array[]): Promise<boolean> => {
    const ended = manual.timers.length
    startSession(
      socketFrom(t, address),
      Buffer.concat([clientPreface, emptySettings, ...frames]),
      () => undefined,
    )
    for (const _ of frames) await new Promise((resolve) => setImmediate(resolve))
    return manual.timers.length > ended
  }
  const pings = (count: number): Buffer[] => Array<Buffer>(count).fill(ping)
  // Ten errors leave an eleventh of the burst of 2,000 overhead frames: 181, and SETTINGS is one of them.
  assert.equal(await isEnded('10.0.0.2', pings(1_999)), false)
  assert.equal(await isEnded('10.0.0.1', pings(180)), false)
  // An eleventh of 4,096 resets is 372. Each of these counts eight times, except for the few that two slices share.
  assert.equal(await isEnded('10.0.0.2', cancelledCalls(512)), false)
  assert.equal(await isEnded('10.0.0.1', cancelledCalls(46)), false)
  assert.equal(await isEnded('10.0.0.1', pings(181)), true)
  assert.equal(await isEnded('10.0.0.1', cancelledCalls(60)), true)
})

test('after a protocol error, the next connection from its address is read 100 ms later', async (t) => {
  const manual = new ManualTime()
  const { penalties } = createPenalties()
  penalties.addError('10.0.0.1')
  const started: string[] = []
  const context = {
    ...contextOf(manual.time, penalties),
    startTls: undefined,
    isTlsOptional: false,
    startSession: ({ remoteAddress = '' }: Socket) => {
      started.push(remoteAddress)
      return {} as Session
    },
    limits: defaultLimits,
    onOtherProtocol: () => undefined,
    onEnd: () => undefined,
    onBuffered: () => undefined,
  }
  const begin = async (address: string): Promise<Socket> => {
    const socket = socketFrom(t, address)
    new ClientConnection(socket, context)
    socket.push(clientPreface)
    await someTurns()
    return socket
  }
  await begin('10.0.0.1')
  const gone = await begin('10.0.0.1')
  await begin('10.0.0.2')
  assert.deepEqual(started, ['10.0.0.2'])
  gone.destroy()
  await someTurns()
  assert.deepEqual(
    manual.timers.map(({ delayMs }) => delayMs),
    [100],
    'the timer of a closed connection is cancelled',
  )
  manual.timers[0]?.run()
  await someTurns()
  assert.deepEqual(started, ['10.0.0.2', '10.0.0.1'])
})

test('a client is served again after a protocol error', async (t) => {
  const { listener } = await startServer(t, new Map())
  for (const isInvalid of [true, false]) {
    const socket = connect(listener.address.port, '127.0.0.1')
    t.after(() => socket.destroy())
    socket.write(clientPreface)
    if (isInvalid) socket.write(tooLong)
    const [greeting] = (await once(socket, 'data')) as [Buffer]
    assert.equal(greeting[3], 4, 'SETTINGS')
  }
})
