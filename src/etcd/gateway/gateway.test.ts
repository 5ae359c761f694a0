import assert from 'node:assert/strict'
import { once } from 'node:events'
import http from 'node:http'
import test from 'node:test'
import { startTestGateway } from '../../../test/support/gateway-server.ts'
import {
  GrpcError,
  type GrpcMethod,
  type GrpcServices,
  type GrpcStream,
  grpcStatus,
} from '../../net/grpc/index.ts'
import { decodeRangeRequest, encodeRangeResponse, encodeWatchResponse } from '../codec/index.ts'

const header = { clusterId: 1n, memberId: 2n, revision: 3, raftTerm: 4 }
const blank = { header: undefined, compactRevision: 0, cancelReason: '', created: false, canceled: false }

function rangeService(handle: Extract<GrpcMethod, { kind: 'unary' }>['handle']): GrpcServices {
  return new Map<string, GrpcMethod>([['/etcdserverpb.KV/Range', { kind: 'unary', handle }]])
}

function watchService(start: (stream: GrpcStream) => void, closed: (status?: number) => void): GrpcServices {
  const handle = (stream: GrpcStream): void => {
    const next = (): void => start(stream)
    stream.setHandlers({ onMessage: next, onHalfClose: () => undefined, onDrain: next, onClose: closed })
  }
  return new Map<string, GrpcMethod>([['/etcdserverpb.Watch/Watch', { kind: 'stream', handle }]])
}

/** Sends a request whose body stays open. Resolves when the response begins. */
function openWatch(url: string): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = http.request(`${url}/v3/watch`, { method: 'POST', agent: false }, resolve)
    request.on('error', reject)
    request.write('{}')
  })
}

test('headers become metadata and a deadline, and trailers become headers', async (t) => {
  const seen: unknown[] = []
  const { url } = await startTestGateway(
    t,
    rangeService((request, call) => {
      const names = ['authorization', 'quorate-session', 'content-type', 'grpc-encoding', 'user-agent']
      seen.push(call.timeoutMs, ...names.map((name) => call.metadata.get(name)))
      call.setTrailer('quorate-detail', String(decodeRangeRequest(request).limit))
      return encodeRangeResponse({ header, kvs: [], more: false, count: 0 })
    }),
  )
  const headers = {
    authorization: 'token.1',
    'grpc-timeout': '5S',
    'grpc-metadata-quorate-session': 's',
    'grpc-metadata-grpc-encoding': 'br',
    'grpc-metadata-content-type': 'text/plain',
  }
  const response = await fetch(`${url}/v3beta/kv/range?x=1`, {
    method: 'POST',
    headers,
    body: '{"limit": 7}',
  })
  assert.deepEqual(seen, [5_000, 'token.1', 's', 'application/grpc', undefined, undefined])
  assert.equal(response.headers.get('grpc-trailer-quorate-detail'), '7')
  assert.equal(response.headers.get('content-type'), 'application/json')
  const text = '{"header":{"cluster_id":"1","member_id":"2","revision":"3","raft_term":"4"}}'
  assert.equal(await response.text(), text)
  assert.equal(response.headers.get('content-length'), String(text.length))
})

test('errors have the HTTP status of their gRPC status, and limits are those of gRPC', async (t) => {
  const { url } = await startTestGateway(
    t,
    rangeService(() => {
      throw new GrpcError(
        grpcStatus.unauthenticated,
        'etcdserver: invalid auth token',
        new Map([['quorate-outcome', 'none']]),
      )
    }),
  )
  const post = (body: string): Promise<Response> => fetch(`${url}/v3/kv/range`, { method: 'POST', body })
  const refused = await post('{}')
  assert.deepEqual([refused.status, refused.headers.get('grpc-trailer-quorate-outcome')], [401, 'none'])
  const message = 'etcdserver: invalid auth token'
  assert.deepEqual(await refused.json(), { error: message, message, code: 16 })
  const large = await post(JSON.stringify({ key: Buffer.alloc(2_100_000).toString('base64') }))
  assert.equal(large.status, 429)
  assert.match(await large.text(), /received message larger than max \(2100005 vs\. 2097152\)/)
  const larger = await post(JSON.stringify({ key: 'A'.repeat(8_000_000) }))
  assert.equal(larger.status, 429)
  assert.match(await larger.text(), /the JSON of a request is larger than max/)
})

test('a client that disconnects ends its call', async (t) => {
  const closed = Promise.withResolvers<number | undefined>()
  const send = (stream: GrpcStream): void => {
    stream.send(encodeWatchResponse({ ...blank, created: true, watchId: 0, fragment: false, events: [] }))
  }
  const { url, calls } = await startTestGateway(t, watchService(send, closed.resolve))
  const response = await openWatch(url)
  response.on('error', () => undefined)
  response.destroy()
  assert.equal(await closed.promise, undefined)
  assert.equal(calls.openCount, 0)
})

test('a client that does not read stops the service, and gets everything later', async (t) => {
  const blob = { ...blank, watchId: 0, fragment: false, events: [], cancelReason: 'x'.repeat(50_000) }
  const [count, blocked] = [500, Promise.withResolvers<void>()]
  let sent = 0
  const send = (stream: GrpcStream): void => {
    while (sent < count) {
      sent++
      if (stream.send(encodeWatchResponse(blob))) continue
      blocked.resolve()
      return
    }
    stream.end()
  }
  const { url } = await startTestGateway(
    t,
    watchService(send, () => undefined),
  )
  const response = await openWatch(url)
  await blocked.promise
  // What waits is limited by the buffers of the stream and of the sockets.
  assert.ok(sent < count, `${sent} messages`)
  let lines = 0
  for await (const chunk of response) lines += String(chunk).split('\n').length - 1
  assert.equal(lines, count)
})

test('open streams end when the server shuts down, also if the client has sent all its requests', async (t) => {
  const send = (stream: GrpcStream): void => {
    stream.send(encodeWatchResponse({ ...blank, created: true, watchId: 0, fragment: false, events: [] }))
  }
  const { url, gateway } = await startTestGateway(
    t,
    watchService(send, () => undefined),
  )
  const response = await fetch(`${url}/v3/watch`, { method: 'POST', body: '{}' })
  gateway.close()
  const lines = (await response.text()).trim().split('\n')
  assert.equal(lines[0], '{"result":{"created":true}}')
  const message = 'the server is shutting down'
  const error = { grpc_code: 14, http_code: 503, message, http_status: 'Service Unavailable', code: 14 }
  assert.deepEqual(JSON.parse(lines[1] ?? ''), { error })
})

test('calls that wait for other clients end when the server shuts down', async (t) => {
  let waiting = 0
  const bothWait = Promise.withResolvers<void>()
  const wait = (): void => {
    waiting++
    if (waiting === 2) bothWait.resolve()
  }
  const [observe] = watchService(wait, () => undefined).values()
  assert.ok(observe)
  const lock = (): Promise<Uint8Array> => {
    wait()
    return new Promise(() => undefined)
  }
  const { url, gateway } = await startTestGateway(
    t,
    new Map<string, GrpcMethod>([
      ['/v3electionpb.Election/Observe', { ...observe, isEndless: true }],
      ['/v3lockpb.Lock/Lock', { kind: 'unary', handle: lock, isEndless: true }],
    ]),
  )
  const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(5_000) }
  const answers = ['election/observe', 'lock/lock'].map((path) => fetch(`${url}/v3/${path}`, request))
  await bothWait.promise
  gateway.close()
  const statuses = (await Promise.all(answers)).map(({ status }) => status)
  assert.deepEqual(statuses, [503, 503])
})

test('only the body of a stream may stay open longer than the time for a request', async (t) => {
  const send = (stream: GrpcStream): void => {
    stream.send(encodeWatchResponse({ ...blank, created: true, watchId: 0, fragment: false, events: [] }))
  }
  const services = new Map([...watchService(send, () => undefined), ...rangeService(() => new Uint8Array(0))])
  const { url } = await startTestGateway(t, services, { limits: { handshakeMs: 200 } })
  const watch = http.request(`${url}/v3/watch`, { method: 'POST', agent: false })
  const range = http.request(`${url}/v3/kv/range`, { method: 'POST', agent: false })
  const answers = [watch, range].map(
    (request) => once(request, 'response') as Promise<[http.IncomingMessage]>,
  )
  for (const request of [watch, range]) request.write('{}')
  const [[answer], [late]] = (await Promise.all(answers)) as [[http.IncomingMessage], [http.IncomingMessage]]
  assert.equal(late.statusCode, 408)
  const [first] = (await once(answer, 'data')) as [Buffer]
  watch.write('{}')
  assert.deepEqual((await once(answer, 'data'))[0], first)
})
