import assert from 'node:assert/strict'
import { once } from 'node:events'
import http from 'node:http'
import http2 from 'node:http2'
import https from 'node:https'
import { connect as connectSocket } from 'node:net'
import test, { type TestContext } from 'node:test'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import { callUnary } from '../../../test/support/grpc-client.ts'
import { recordingLogger, startServer as startRawServer } from '../../../test/support/grpc-server.ts'
import { createCertificate, createNodeTime, TlsServer } from '../../base/platform/index.ts'
import type { GrpcMethod } from '../grpc/index.ts'
import { createGrpcServer, type GrpcLimits } from './index.ts'

const dayMs = 86_400_000
const validFrom = new Date(Date.now() - dayMs)
const validUntil = new Date(Date.now() + dayMs)
const validity = { validFrom, validUntil }
const authority = {
  name: 'authority',
  ...createCertificate({ name: 'authority', hosts: [], use: 'authority', ...validity }),
}
const own = createCertificate({ name: 'server', hosts: ['127.0.0.1'], use: 'server', authority, ...validity })
const client = createCertificate({ name: 'client', hosts: [], use: 'client', authority, ...validity })
const stranger = createCertificate({ name: 'client', hosts: [], use: 'client', ...validity })
const expired = createCertificate({
  name: 'client',
  hosts: [],
  use: 'client',
  authority,
  validFrom,
  validUntil: new Date(Date.now() - 1_000),
})

const ca = authority.certificate
const identity = ({ certificate: cert, key }: typeof client) => ({ ca, cert, key })

interface ServerSettings {
  needsCertificate?: boolean
  usesClientNames?: boolean
  http2Library?: 'own' | 'node'
  isTlsOptional?: boolean
  limits?: Partial<GrpcLimits>
}

async function startServer(t: TestContext, settings: ServerSettings = {}) {
  const { needsCertificate = false, usesClientNames = false, isTlsOptional = false, limits = {} } = settings
  const logger = recordingLogger()
  const server = createGrpcServer({
    services: new Map<string, GrpcMethod>([
      ['/test.Echo/Get', { kind: 'unary', handle: (bytes) => bytes }],
      ['/test.Echo/Name', { kind: 'unary', handle: (_, call) => Buffer.from(call.clientName ?? 'nobody') }],
    ]),
    http2Library: settings.http2Library ?? 'own',
    time: createNodeTime(),
    logger,
    limits: { closeGraceMs: 50, ...limits },
    onHttp1Request: (request, response) => response.end(`HTTP/1 ${request.url}`),
  })
  const tlsSettings = {
    certificate: Buffer.from(own.certificate),
    key: Buffer.from(own.key),
    clientAuthorities: needsCertificate ? Buffer.from(ca) : undefined,
    refusalOf: () => undefined,
    usesClientNames,
    ciphers: undefined,
    minVersion: 'TLSv1.2' as const,
    maxVersion: 'TLSv1.3' as const,
  }
  const tls = new TlsServer({ settings: tlsSettings, renew: () => Promise.resolve(undefined), logger })
  const { address, close } = await server.listen({ host: '127.0.0.1', port: 0 }, tls, isTlsOptional)
  t.after(close)
  return { server, logger, port: address.port }
}

async function echo(t: TestContext, url: string, options: ConnectionOptions = {}): Promise<void> {
  const session = http2.connect(url, options)
  t.after(() => session.destroy())
  await once(session, 'connect')
  const large = new Uint8Array(300_000).fill(7)
  for (const message of [Uint8Array.of(1), large]) {
    assert.deepEqual((await callUnary(session, '/test.Echo/Get', message)).messages, [message])
  }
}

async function get(port: number, options: https.RequestOptions): Promise<string> {
  const request = https.get(`https://127.0.0.1:${port}/health`, { agent: false, ...options })
  const [response] = await once(request, 'response')
  return (await response.toArray()).join('')
}

test('gRPC and HTTP/1 share a port with TLS', async (t) => {
  const { port } = await startServer(t)
  await echo(t, `https://127.0.0.1:${port}`, { ca })
  assert.equal(await get(port, { ca }), 'HTTP/1 /health')
})

test('a client that knows HTTP/2 and HTTP/1 gets HTTP/1, which serves probes and metrics', async (t) => {
  const { port } = await startServer(t)
  const chosen = async (...ALPNProtocols: string[]) => {
    const socket = connectTls({ host: '127.0.0.1', port, ca, ALPNProtocols })
    await once(socket, 'secureConnect')
    socket.destroy()
    return socket.alpnProtocol
  }
  assert.deepEqual([await chosen('h2', 'http/1.1'), await chosen('h2')], ['http/1.1', 'h2'])
})

test('with an authority for clients, only its certificates are accepted', async (t) => {
  const { port, logger } = await startServer(t, { needsCertificate: true })
  await echo(t, `https://127.0.0.1:${port}`, identity(client))
  assert.equal(await get(port, identity(client)), 'HTTP/1 /health')
  for (const options of [{ ca }, identity(stranger), identity(expired), identity(own)]) {
    await assert.rejects(get(port, options), { code: 'ECONNRESET' })
  }
  const causes = logger.lines
    .filter(({ event }) => event === 'tls-handshake-failed')
    .map(({ fields }) => fields?.cause)
  assert.deepEqual(causes, [
    'client certificate: MISSING',
    'client certificate: DEPTH_ZERO_SELF_SIGNED_CERT',
    'client certificate: CERT_HAS_EXPIRED',
    'client certificate: INVALID_PURPOSE',
  ])
})

test('a client without TLS is told to use it, and one with TLS on a plain port gets a response', async (t) => {
  const secure = await startServer(t)
  const request = http.get(`http://127.0.0.1:${secure.port}/health`, { agent: false })
  const [response] = await once(request, 'response')
  assert.equal(response.statusCode, 400)
  assert.match((await response.toArray()).join(''), /needs TLS: the URL begins with https/)
  const plain = await startRawServer(t, new Map(), {}, (_request, response) => response.end())
  await assert.rejects(get(plain.listener.address.port, { ca }), /wrong version number/)
  const reasons = [...secure.logger.lines, ...plain.logger.lines].map(({ fields }) => fields?.reason)
  assert.deepEqual(reasons, ['no-tls', 'unexpected-tls'])
})

test('a port can serve clients with and without TLS', async (t) => {
  const { port } = await startServer(t, { isTlsOptional: true })
  await echo(t, `https://127.0.0.1:${port}`, { ca })
  await echo(t, `http://127.0.0.1:${port}`)
  assert.equal(await get(port, { ca }), 'HTTP/1 /health')
  const [response] = await once(http.get(`http://127.0.0.1:${port}/health`, { agent: false }), 'response')
  assert.equal((await response.toArray()).join(''), 'HTTP/1 /health')
})

test('a handshake that does not end is closed in time, and counts as a connection until then', async (t) => {
  const { port, server } = await startServer(t, { limits: { handshakeMs: 200 } })
  for (const opening of ['', '\x16\x03\x01\x02\x00\x01']) {
    const socket = connectSocket(port, '127.0.0.1')
    socket.write(opening, 'latin1')
    socket.resume()
    await once(socket, 'connect')
    await once(socket, 'close')
  }
  await echo(t, `https://127.0.0.1:${port}`, { ca })
  assert.ok(server.gauges.connectionCount <= 1)
})

test('many clients that connect at once are all served', async (t) => {
  const { port } = await startServer(t)
  await Promise.all(Array.from({ length: 20 }, () => get(port, { ca })))
})

test('services learn the name in the certificate of a client, if it is used', async (t) => {
  const nameOf = async (settings: ServerSettings, options: ConnectionOptions): Promise<string> => {
    const { port } = await startServer(t, settings)
    const session = http2.connect(`https://127.0.0.1:${port}`, { ca, ...options })
    t.after(() => session.destroy())
    const { messages } = await callUnary(session, '/test.Echo/Name', new Uint8Array(0))
    return Buffer.concat(messages).toString()
  }
  const used = { needsCertificate: true, usesClientNames: true }
  assert.equal(await nameOf(used, identity(client)), 'client')
  assert.equal(await nameOf({ ...used, http2Library: 'node' }, identity(client)), 'client')
  assert.equal(await nameOf({ needsCertificate: true }, identity(client)), 'nobody')
  assert.equal(
    await nameOf({ usesClientNames: true }, identity(stranger)),
    'nobody',
    'nobody has verified it',
  )
})
