import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime, settle } from '../../../test/support/etcd-api.ts'
import { utf8Encode } from '../../base/util/index.ts'
import { type CallContext, CallCounts } from './call.ts'
import { Calls } from './calls.ts'
import { type LocalCall, type LocalCallOptions, startLocalCall } from './local-call.ts'
import {
  GrpcError,
  type GrpcMethod,
  type GrpcServices,
  type GrpcStream,
  type GrpcStreamHandlers,
  grpcStatus,
} from './service.ts'

interface Server {
  readonly calls: Calls
  readonly context: CallContext
  readonly time: ManualTime
  start(options: LocalCallOptions): LocalCall
}

function startServer(services: Record<string, GrpcMethod>): Server {
  const time = new ManualTime()
  const methods: GrpcServices = new Map(Object.entries(services))
  const calls = new Calls({
    services: methods,
    counts: new CallCounts(),
    time,
    logger: { log: (_level, event) => assert.fail(event) },
    defer: setImmediate,
    gunzip: (bytes) => bytes,
    messageBytesMax: 1_000,
    headerBytesMax: 1_000,
    bufferedRequestBytesMax: 1_000,
    sendBufferBytesMax: 100,
    unreadResponseBytesMax: 100,
  })
  const context = calls.context('local')
  return { calls, context, time, start: (options) => startLocalCall(calls, context, options) }
}

const nothing = (): void => undefined
function streaming(start: (stream: GrpcStream) => Partial<GrpcStreamHandlers>): GrpcMethod {
  const idle = { onMessage: nothing, onHalfClose: nothing, onDrain: nothing, onClose: nothing }
  return { kind: 'stream', handle: (stream) => stream.setHandlers({ ...idle, ...start(stream) }) }
}

async function readAll(call: LocalCall): Promise<string[]> {
  const messages: string[] = []
  for (let one = await call.next(); one !== undefined; one = await call.next()) {
    messages.push(Buffer.from(one).toString())
  }
  return messages
}

test('a local unary call has metadata, a response of one or several pieces, and trailers', async () => {
  const { start, calls } = startServer({
    '/test.Echo/Get': {
      kind: 'unary',
      handle(request, call) {
        call.setTrailer('seen', call.metadata.get('token') ?? '')
        return [request, new Uint8Array(0), utf8Encode('!')]
      },
    },
    '/test.Echo/Nothing': { kind: 'unary', handle: async () => new Uint8Array(0) },
  })
  const call = start({ path: '/test.Echo/Get', metadata: new Map([['token', 'secret']]) })
  call.send(utf8Encode('hello'))
  assert.deepEqual(await readAll(call), ['hello!'])
  assert.deepEqual(call.ending, { status: grpcStatus.ok, text: '', trailers: new Map([['seen', 'secret']]) })
  const empty = start({ path: '/test.Echo/Nothing' })
  empty.send(new Uint8Array(0))
  assert.deepEqual(await readAll(empty), [''])
  await settle()
  assert.equal(calls.openCount, 0)
})

test('refusals and errors of a local call are those of gRPC', async () => {
  const { start } = startServer({
    '/test.Echo/Fail': {
      kind: 'unary',
      handle() {
        throw new GrpcError(grpcStatus.notFound, '100 % gone', new Map([['detail', 'x']]))
      },
    },
  })
  const answer = async (path: string, size: number) => {
    const call = start({ path })
    call.send(new Uint8Array(size))
    assert.deepEqual(await readAll(call), [])
    return [call.ending?.status, call.ending?.text, call.ending?.trailers.get('detail')]
  }
  assert.deepEqual(await answer('/test.Echo/Fail', 1), [grpcStatus.notFound, '100 % gone', 'x'])
  const tooLarge = 'grpc: received message larger than max (1001 vs. 1000)'
  assert.deepEqual(await answer('/test.Echo/Fail', 1_001), [
    grpcStatus.resourceExhausted,
    tooLarge,
    undefined,
  ])
  const unknown = 'unknown method Other for service test.Echo'
  assert.deepEqual(await answer('/test.Echo/Other', 1), [grpcStatus.unimplemented, unknown, undefined])
})

test('a local call ends at its deadline, and a cancelled one tells its handler', async () => {
  const events: string[] = []
  const { start, time, calls } = startServer({
    '/test.Slow/Get': {
      kind: 'unary',
      handle(_request, call) {
        call.onCancel(() => events.push(`cancelled ${call.timeoutMs}`))
        return new Promise(nothing)
      },
    },
    '/test.Slow/Watch': streaming(() => ({ onClose: (status) => events.push(`closed ${status}`) })),
  })
  const late = start({ path: '/test.Slow/Get', timeoutMs: 50 })
  late.send(new Uint8Array(0))
  const messages = readAll(late)
  await time.advance(60)
  assert.deepEqual(await messages, [])
  assert.equal(late.ending?.status, grpcStatus.deadlineExceeded)
  const stream = start({ path: '/test.Slow/Watch' })
  const waiting = stream.next()
  stream.cancel()
  assert.equal(await waiting, undefined)
  assert.equal(stream.ending?.status, grpcStatus.cancelled)
  await settle()
  assert.deepEqual(events, ['cancelled 50', 'closed undefined'])
  assert.equal(calls.openCount, 0)
})

test('a caller that does not read stops the service, and a paused service stops the caller', async () => {
  let sent = 0
  let stream: GrpcStream | undefined
  const received: number[] = []
  const { start } = startServer({
    '/test.Flow/Run': streaming((opened) => {
      stream = opened
      const fill = (): void => {
        while (sent < 100 && opened.send(new Uint8Array(20).fill(sent++)));
        if (sent === 100) opened.end()
      }
      return { onMessage: (message) => void received.push(message.length), onHalfClose: fill, onDrain: fill }
    }),
  })
  const call = start({ path: '/test.Flow/Run' })
  stream?.pauseReading()
  call.send(new Uint8Array(3))
  let isReady = false
  const ready = call.ready().then(() => {
    isReady = true
  })
  await settle()
  assert.deepEqual([received, isReady], [[], false])
  stream?.resumeReading()
  await ready
  assert.deepEqual(received, [3])
  call.halfClose()
  await settle()
  assert.equal(sent, 6, 'more than 100 bytes wait')
  const messages = await readAll(call)
  assert.equal(messages.length, 100)
  assert.equal(call.ending?.status, grpcStatus.ok)
})

test('a large response that is not read holds back the next one of its connection', async () => {
  const capacity: boolean[] = []
  const { start } = startServer({
    '/test.Large/Get': {
      kind: 'unary',
      handle(_request, call) {
        capacity.push(call.hasSendCapacity)
        return new Uint8Array(200)
      },
    },
  })
  const run = (): LocalCall => {
    const call = start({ path: '/test.Large/Get' })
    call.send(new Uint8Array(0))
    return call
  }
  const first = run()
  const second = run()
  for (const call of [first, second]) await readAll(call)
  await settle()
  await readAll(run())
  assert.deepEqual(capacity, [true, false, true])
})
