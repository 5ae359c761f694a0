import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import test, { type TestContext } from 'node:test'
import { startTestGateway } from '../../../test/support/gateway-server.ts'
import { outagesOf } from '../../base/outages/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { decodeRangeRequest, encodeRangeResponse } from '../../etcd/codec/index.ts'
import { GrpcError, type GrpcMethod, grpcStatus } from '../../net/grpc/index.ts'
import { createPageHandler, LockFinder, type TopicSource } from './index.ts'
import type { ClusterReport, Level, ReportedMember } from './page-data.ts'

/** The service `Range` over these keys. It counts its calls, and refuses the token "stranger". */
function rangeOver(keys: readonly string[], seen: { calls: number }): GrpcMethod {
  const sorted = keys.map((key) => Buffer.from(key, 'latin1')).sort(Buffer.compare)
  return {
    kind: 'unary',
    handle: (bytes, { metadata }) => {
      seen.calls++
      if (metadata.get('authorization') === 'stranger') {
        throw new GrpcError(grpcStatus.permissionDenied, 'etcdserver: permission denied')
      }
      const { key, rangeEnd, limit, countOnly } = decodeRangeRequest(bytes)
      const isEndless = rangeEnd.length === 1 && rangeEnd[0] === 0
      const found = sorted.filter(
        (one) => Buffer.compare(one, key) >= 0 && (isEndless || Buffer.compare(one, rangeEnd) < 0),
      )
      const kvs = (countOnly ? [] : found.slice(0, limit)).map((one) => ({
        key: one,
        value: new Uint8Array(0),
        createRevision: 1,
        modRevision: 2,
        version: 1,
        lease: one.includes('leased') ? 7n : 0n,
      }))
      return encodeRangeResponse({
        header: undefined,
        kvs,
        more: found.length > kvs.length,
        count: found.length,
      })
    },
  }
}

/** The service `Status`, which needs a token. */
const status: GrpcMethod = {
  kind: 'unary',
  handle: (_, { metadata }) => {
    if (metadata.get('authorization') !== undefined) return new Uint8Array(0)
    throw new GrpcError(grpcStatus.invalidArgument, 'etcdserver: user name is empty')
  },
}

const noLeases = new LockFinder({
  ids: () => [],
  keysOf: () => [],
  secondsLeft: async () => [],
  monotonicMs: () => 0,
  yieldTurn: async () => undefined,
})

interface PageSettings {
  readonly members?: readonly ReportedMember[]
  readonly hasUsers?: boolean
  readonly isReadOnly?: boolean
  readonly topics?: TopicSource
}

async function startPage(t: TestContext, keys: readonly string[], settings: PageSettings = {}) {
  const { members = [], hasUsers = false, isReadOnly = false, topics } = settings
  const time = createNodeTime({ monotonicMs: () => 0 })
  const seen = { calls: 0 }
  const { gateway, calls } = await startTestGateway(
    t,
    new Map([
      ['/etcdserverpb.KV/Range', rangeOver(keys, seen)],
      ['/etcdserverpb.KV/Txn', { kind: 'unary', handle: () => new Uint8Array(0) }],
      ['/etcdserverpb.Maintenance/Status', status],
    ]),
  )
  const rules = { hosts: new Set<string>(), origins: new Set<string>(), ownNames: new Set<string>() }
  const report = async () => ({ clusterId: 'c', memberId: 'm', members, builds: [] })
  const services = { time, calls, gateway, locks: noLeases, topics: () => topics }
  const replicas = async () => ({
    isActive: false,
    isMeasured: false,
    settings: { isPaused: false },
    nodes: [],
    groups: [],
    moves: [],
  })
  const unused = {
    history: async () => ({ nodes: [] }),
    redis: { read: async () => null },
    queues: { has: () => false, serve: async () => null },
  }
  const options = { rules, ...services, ...unused, report, replicas, hasUsers: () => hasUsers }
  const server = createServer(
    createPageHandler(options, (_, response) => response.writeHead(404).end('other'), { isReadOnly }),
  )
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => server.close())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  /** One page of a level in words: "a/ 2" is a folder with two keys. */
  const level = async (
    prefix: string,
    from = '',
    limit = 100,
  ): Promise<{ names: string[]; next: string | undefined }> => {
    const place = `prefix=${Buffer.from(prefix, 'latin1').toString('base64url')}&from=${from}&limit=${limit}`
    const { entries, next } = (await (await fetch(`${url}/page/keys?${place}`)).json()) as Level
    const text = (base64: string): string => Buffer.from(base64, 'base64').toString('latin1')
    const names = entries.map((entry) =>
      'folder' in entry
        ? `${text(entry.folder)} ${entry.count}`
        : `${text(entry.key)}${entry.hasLease ? ' leased' : ''}`,
    )
    return { names, next: next && Buffer.from(next, 'base64').toString('base64url') }
  }
  return { url, level, seen, time }
}

test('a level has the keys and folders directly below a prefix, and joins folders with nothing else inside', async (t) => {
  const { level } = await startPage(t, [
    ...[
      'a',
      'a/1',
      'a/2',
      'b/c/d/1',
      'b/c/d/2',
      'b/leased',
      '/services/web/1',
      '//',
      'x/',
      'x/y',
      '\xff/\x00',
    ],
  ])
  assert.deepEqual((await level('')).names, [
    '// 1',
    '/services/web/ 1',
    'a',
    'a/ 2',
    'b/ 3',
    'x/ 2',
    '\xff/ 1',
  ])
  assert.deepEqual((await level('b/')).names, ['b/c/d/ 2', 'b/leased leased'])
  assert.deepEqual((await level('x/')).names, ['x/', 'x/y'])
  assert.deepEqual((await level('/ser')).names, ['/services/web/ 1'])
  assert.deepEqual((await level('none')).names, [])
})

test('a page of a level costs calls for its entries and not for the keys in its folders', async (t) => {
  const keys = Array.from({ length: 5_000 }, (_, i) => `${String(i % 50).padStart(2, '0')}/${i}`)
  const { level, seen } = await startPage(t, [...keys, 'z'])
  const first = await level('', '', 20)
  assert.deepEqual([first.names.length, first.names[0], first.names.at(-1)], [20, '00/ 100', '19/ 100'])
  assert.ok(seen.calls <= 3 * 21, `${seen.calls} calls`)
  assert.equal((await level('', '', 2.5)).names.length, 2)
  const rest = await level('', first.next)
  assert.deepEqual(
    [rest.names.length, rest.names[0], rest.names.at(-1), rest.next],
    [31, '20/ 100', 'z', undefined],
  )
})

test('a user without permission gets the error of the API', async (t) => {
  const { url } = await startPage(t, ['a/b'])
  const answer = await fetch(`${url}/page/keys`, { headers: { authorization: 'stranger' } })
  assert.deepEqual(
    [answer.status, await answer.json()],
    [400, { code: 7, message: 'etcdserver: permission denied' }],
  )
})

test('only the page itself may send changes, for a user, and never at an address for reading', async (t) => {
  const path = '/page/v3/kv/txn'
  const send = async (url: string, headers: Record<string, string>, to = path): Promise<number> =>
    (await fetch(`${url}${to}`, { method: 'POST', body: '{}', headers })).status
  const { url } = await startPage(t, ['a'], { hasUsers: true })
  const own = { origin: url, authorization: 'token' }
  assert.equal(await send(url, own), 200)
  assert.equal(await send(url, { ...own, origin: 'http://evil.example' }), 421)
  assert.equal(await send(url, { authorization: 'token' }), 403)
  assert.equal(await send(url, { origin: url }), 403)
  assert.equal(await send(url, { ...own, 'sec-fetch-site': 'same-site' }), 403)
  for (const other of ['/page/v3/kv/put', '/page/v3/../v3/kv/put', '/page/v3/kv/compaction', '/page/status'])
    assert.ok([404, 405].includes(await send(url, own, other)), other)
  const { url: readOnly } = await startPage(t, ['a'], { hasUsers: true, isReadOnly: true })
  const { url: withoutUsers } = await startPage(t, ['a'])
  const ofQueues = ['pause', 'resume', 'retry', 'delete'].map((verb) => `/page/queue/${verb}`)
  for (const one of [readOnly, withoutUsers]) {
    for (const change of [
      path,
      '/page/v3/lease/revoke',
      '/page/groups/move',
      '/page/groups/delete',
      ...ofQueues,
    ])
      assert.equal(await send(one, { ...own, origin: one }, change), 403, change)
    assert.equal(await send(one, { origin: one }, '/page/v3/kv/range'), 200)
  }
})

test('after a stall, a change does not start if its browser has given up', async (t) => {
  let startedCount = 0
  const topics = { connect: () => assert.fail(`change ${++startedCount}`) } as unknown as TopicSource
  const { url, time } = await startPage(t, [], { hasUsers: true, topics })
  Object.assign(outagesOf(time), { isAlone: false }).ticked(-1_000, 100)
  const { host, port } = new URL(url)
  const path = '/page/groups/delete?group=g'
  const socket = connect(Number(port), '127.0.0.1').resume()
  socket.end(`POST ${path} HTTP/1.1\r\nhost: ${host}\r\norigin: ${url}\r\nauthorization: token\r\n\r\n`)
  await once(socket, 'close')
  const patient = await fetch(url + path, {
    method: 'POST',
    headers: { origin: url, authorization: 'token' },
  })
  assert.match(await patient.text(), /change 1/)
})

test('other sites can neither read nor show the page', async (t) => {
  const { url } = await startPage(t, ['a'])
  const { headers } = await fetch(`${url}/page/status`)
  assert.match(headers.get('content-security-policy') ?? '', /default-src 'none'.*frame-ancestors 'none'/)
  assert.equal(headers.get('access-control-allow-origin'), null)
  assert.equal(await (await fetch(`${url}/metrics`)).text(), 'other')
})

test('the cluster to play with may run its checksums, but loads no data', async (t) => {
  const { url } = await startPage(t, [])
  const policyOf = async (path: string): Promise<string> =>
    (await fetch(`${url}${path}`)).headers.get('content-security-policy') ?? ''
  assert.match(await policyOf('/patterns'), /script-src 'self' 'wasm-unsafe-eval'.*connect-src 'none'/)
  assert.match(await policyOf('/'), /script-src 'self';.*connect-src 'self'/)
  assert.equal(await (await fetch(`${url}/patterns/other`)).text(), 'other')
})

test('only users see the nodes and their replicas', async (t) => {
  const { url } = await startPage(t, [])
  const statusFor = async (headers: Record<string, string>): Promise<number> =>
    (await fetch(`${url}/page/replicas`, { headers })).status
  assert.deepEqual([await statusFor({ authorization: 'token' }), await statusFor({})], [200, 400])
})

test('only users see the builds of the nodes', async (t) => {
  const { url } = await startPage(t, [])
  const builds = async (headers: Record<string, string>): Promise<ClusterReport['builds']> =>
    ((await (await fetch(`${url}/page/status`, { headers })).json()) as ClusterReport).builds
  assert.deepEqual([await builds({ authorization: 'token' }), await builds({})], [[], undefined])
})

test('only users see the addresses of the members', async (t) => {
  const urls = { peerUrls: ['http://n1:2380'], clientUrls: ['http://n1:2379'] }
  const { url } = await startPage(t, [], { members: [{ id: 'm', name: 'n1', isLearner: false, ...urls }] })
  const members = async (headers: Record<string, string>): Promise<readonly ReportedMember[]> =>
    ((await (await fetch(`${url}/page/status`, { headers })).json()) as ClusterReport).members
  assert.deepEqual((await members({ authorization: 'token' }))[0]?.peerUrls, urls.peerUrls)
  assert.deepEqual(await members({}), [
    { id: 'm', name: 'n1', isLearner: false, peerUrls: [], clientUrls: [] },
  ])
})
