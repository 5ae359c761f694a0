import assert from 'node:assert/strict'
import test from 'node:test'
import { concatBytes, hexFromBytes, utf8Encode } from '../../base/util/index.ts'
import { wholeResponse } from './framing.ts'
import { createHealthServices, HealthState } from './health.ts'
import {
  GrpcError,
  type GrpcStream,
  type GrpcStreamHandlers,
  type GrpcUnaryCall,
  grpcStatus,
} from './service.ts'

const request = (service: string): Uint8Array =>
  concatBytes([Uint8Array.of(0x0a, service.length), utf8Encode(service)])

/** A stream that records its events. `send` returns false after `capacity` messages. */
function recordedStream(capacity = 100) {
  const events: string[] = []
  let handlers: GrpcStreamHandlers | undefined
  let isClosed = false
  const close = (): void => {
    isClosed = true
    handlers?.onClose()
  }
  const stream: GrpcStream = {
    path: '/grpc.health.v1.Health/Watch',
    metadata: new Map(),
    peer: 'test',
    timeoutMs: undefined,
    isCancelled: false,
    bufferedBytes: 0,
    onCancel: () => undefined,
    setTrailer: () => undefined,
    setHandlers(given) {
      handlers = given
    },
    send(message) {
      assert.ok(!isClosed, 'sent after the close')
      events.push(hexFromBytes(wholeResponse(message)))
      capacity--
      return capacity > 0
    },
    end: () => undefined,
    fail(error) {
      events.push(`fail ${error.status}`)
      close()
    },
    pauseReading: () => undefined,
    resumeReading: () => undefined,
  }
  return {
    stream,
    events,
    close,
    get handlers(): GrpcStreamHandlers {
      assert.ok(handlers !== undefined)
      return handlers
    },
    drain() {
      capacity = 100
      handlers?.onDrain()
    },
  }
}

const { stream: plain } = recordedStream()
const checkCall: GrpcUnaryCall = { ...plain, hasSendCapacity: true, onSendCapacity: (callback) => callback() }

function services(state: HealthState) {
  const all = createHealthServices(state)
  const check = all.get('/grpc.health.v1.Health/Check')
  const watch = all.get('/grpc.health.v1.Health/Watch')
  assert.ok(check?.kind === 'unary' && watch?.kind === 'stream')
  return { check: (bytes: Uint8Array) => check.handle(bytes, checkCall), watch: watch.handle }
}

test('Check returns the status of a service, and NotFound for an unknown service', () => {
  const state = new HealthState()
  const { check } = services(state)
  state.set('', 'serving')
  assert.deepEqual(check(new Uint8Array(0)), Uint8Array.of(8, 1))
  assert.deepEqual(check(request('')), Uint8Array.of(8, 1))
  state.set('', 'not-serving')
  assert.deepEqual(check(request('')), Uint8Array.of(8, 2))
  assert.throws(
    () => check(request('nobody')),
    (error) => error instanceof GrpcError && error.status === grpcStatus.notFound,
  )
})

test('Check skips unknown fields and refuses an invalid message', () => {
  const state = new HealthState()
  const { check } = services(state)
  state.set('a', 'serving')
  const unknownFields = Uint8Array.of(
    0x10,
    0xff,
    0x01,
    0x19,
    1,
    2,
    3,
    4,
    5,
    6,
    7,
    8,
    0x22,
    1,
    0,
    0x2d,
    1,
    2,
    3,
    4,
  )
  assert.deepEqual(check(concatBytes([unknownFields, request('a'), unknownFields])), Uint8Array.of(8, 1))
  for (const broken of [[0x0a, 5, 1], [0x0a], [0x0b], [0x10, 0xff], [0x0a, 1, 0xff]]) {
    assert.throws(
      () => check(Uint8Array.from(broken)),
      (error) => error instanceof GrpcError && error.status === grpcStatus.internal,
      `${broken}`,
    )
  }
})

test('Watch sends the current status and each change until the stream closes', () => {
  const state = new HealthState()
  const { watch } = services(state)
  const { stream, events, handlers, close } = start(watch)
  handlers.onMessage(request('db'))
  state.set('db', 'serving')
  state.set('other', 'serving')
  state.set('db', 'serving')
  state.set('db', 'not-serving')
  assert.deepEqual(events, ['0803', '0801', '0802'])
  handlers.onHalfClose()
  close()
  state.set('db', 'serving')
  assert.equal(events.length, 3)
  assert.equal(stream.path, '/grpc.health.v1.Health/Watch')
})

test('a server that shuts down reports not-serving and ends all watches', () => {
  const state = new HealthState()
  state.set('', 'serving')
  const { watch, check } = services(state)
  const { events, handlers } = start(watch)
  handlers.onMessage(request(''))
  state.close()
  assert.deepEqual(events, ['0801', '0802', `fail ${grpcStatus.unavailable}`])
  assert.deepEqual(check(request('')), Uint8Array.of(8, 2))
})

test('a slow client gets only the latest status once it reads again', () => {
  const state = new HealthState()
  state.set('', 'serving')
  const recorded = start(services(state).watch, 1)
  recorded.handlers.onMessage(request(''))
  state.set('', 'not-serving')
  state.set('', 'serving')
  state.set('', 'not-serving')
  assert.deepEqual(recorded.events, ['0801'])
  recorded.drain()
  assert.deepEqual(recorded.events, ['0801', '0802'])
})

test('a Watch without a request, or with an invalid one, fails', () => {
  const { watch } = services(new HealthState())
  const silent = start(watch)
  silent.handlers.onHalfClose()
  assert.deepEqual(silent.events, [`fail ${grpcStatus.invalidArgument}`])
  const broken = start(watch)
  broken.handlers.onMessage(Uint8Array.of(0x0a, 9))
  assert.deepEqual(broken.events, [`fail ${grpcStatus.internal}`])
})

function start(watch: (stream: GrpcStream) => void, capacity?: number) {
  const recorded = recordedStream(capacity)
  watch(recorded.stream)
  return recorded
}
