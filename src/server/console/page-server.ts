import type { IncomingMessage, ServerResponse } from 'node:http'
import type { TLSSocket } from 'node:tls'
import type { Time } from '../../base/io/index.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { callerOf, clientNameOf } from '../../base/platform/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { BrowserRules, Gateway } from '../../etcd/gateway/index.ts'
import { type Calls, GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import type { HistoryReport } from './history-data.ts'
import { askKafka, kafkaRoutes, type TopicSource } from './kafka-routes.ts'
import { searchKeys } from './key-search.ts'
import { readLevel } from './level-reader.ts'
import type { LockFinder } from './lock-finder.ts'
import { VisitorCalls } from './own-calls.ts'
import type { ClusterReport, ReplicasReport } from './page-data.ts'
import { isPageFile, sendFile } from './page-files.ts'
import { changeRefusalOf, refusalOf } from './page-rules.ts'
import { searchedText } from './query-values.ts'
import type { QueueRoutes } from './queue-routes.ts'
import type { RedisRoutes } from './redis-routes.ts'

export interface PageOptions {
  readonly rules: BrowserRules
  readonly time: Time
  readonly calls: Calls
  /** Undefined: the server has no JSON API, so the console shows no keys. */
  readonly gateway: Pick<Gateway, 'handle'> | undefined
  /** Undefined: this node has no copy of the leases. */
  readonly locks: LockFinder | undefined
  /** Whether access control is on. */
  hasUsers(): boolean
  report(): Promise<ClusterReport>
  replicas(): Promise<ReplicasReport>
  history(minutes: 1 | 60): Promise<HistoryReport>
  readonly redis: Pick<RedisRoutes, 'read'>
  readonly queues: Pick<QueueRoutes, 'has' | 'serve'>
  /** Undefined while the server starts. */
  topics(): TopicSource | undefined
}

type HttpHandler = (request: IncomingMessage, response: ServerResponse) => void

/** The calls of the JSON API that the console may make, below /page/v3/. */
const readingCalls: ReadonlySet<string> = new Set([
  '/v3/kv/range',
  '/v3/lease/timetolive',
  '/v3/auth/authenticate',
  '/v3/quorate/log',
])

/** The routes that write. Each such request must pass `changeRefusalOf` first. */
const changes: ReadonlySet<string> = new Set([
  ...['/page/v3/kv/txn', '/page/v3/lease/revoke'],
  ...['/page/groups/move', '/page/groups/delete'],
  ...['/page/queue/pause', '/page/queue/resume', '/page/queue/retry', '/page/queue/delete'],
])

/**
 * The browser loads scripts, styles and data only from this server, shows the console in no frame, and refuses to turn text into
 * markup or code.
 */
const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ')

/** The policy of the playground. Its simulated cluster computes checksums in WebAssembly, and loads no data. */
const patternsSecurityPolicy = contentSecurityPolicy
  .replace("script-src 'self'", "script-src 'self' 'wasm-unsafe-eval'")
  .replace("connect-src 'self'", "connect-src 'none'")

const headers: readonly (readonly [string, string])[] = [
  ['cross-origin-opener-policy', 'same-origin'],
  ['cross-origin-resource-policy', 'same-origin'],
  ['referrer-policy', 'no-referrer'],
  ['x-content-type-options', 'nosniff'],
  ['x-frame-options', 'DENY'],
]

const limitMax = 1_000
const separatorsMax = 8
const noKeysText = 'This server shows no keys, because it runs with --enable-grpc-gateway=false.'
const noLocksText = 'A data node cannot list locks. Open the console of a voter.'
const noKafkaText = 'This member is still starting.'

/**
 * Serves the console and its data, and everything else with `other`. `isReadOnly`: nobody can change anything through the
 * console.
 */
export function createPageHandler(
  options: PageOptions,
  other: HttpHandler,
  { isReadOnly }: { readonly isReadOnly: boolean },
): HttpHandler {
  return (request, response) => {
    const url = URL.parse(request.url ?? '/', 'http://localhost')
    if (url === null || !(isPageFile(url.pathname) || url.pathname.startsWith('/page/'))) {
      other(request, response)
      return
    }
    for (const [name, value] of headers) response.setHeader(name, value)
    const policy = url.pathname === '/patterns' ? patternsSecurityPolicy : contentSecurityPolicy
    response.setHeader('content-security-policy', policy)
    const { host = '', origin, authorization: token } = request.headers
    const isSecure = (request.socket as Partial<TLSSocket>).encrypted === true
    const source = { host, origin, isSecure }
    const refusal = refusalOf(options.rules, source)
    if (refusal !== undefined) {
      sendText(response, 421, refusal)
      return
    }
    const hasUsers = options.hasUsers()
    if (changes.has(url.pathname)) {
      const site = request.headers['sec-fetch-site'] as string | undefined
      const message = changeRefusalOf(options.rules, { ...source, site, token, isReadOnly, hasUsers })
      if (message !== undefined) {
        sendJson(response, 403, { code: grpcStatus.permissionDenied, message })
        return
      }
    }
    const allowed = isReadOnly ? 'never' : hasUsers ? 'allowed' : 'no-users'
    serve(options, allowed, url, request, response).catch((error: unknown) => sendError(response, error))
  }
}

async function serve(
  { time, calls, gateway, locks, report, replicas, history, redis, queues, topics }: PageOptions,
  allowed: NonNullable<ClusterReport['changes']>,
  url: URL,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { pathname, searchParams } = url
  const apiPath = pathname.replace(/^\/page(?=\/v3\/)/, '')
  if (gateway !== undefined && apiPath !== pathname && (readingCalls.has(apiPath) || changes.has(pathname))) {
    gateway.handle(apiPath, request, response)
    return
  }
  const token = request.headers.authorization
  const proof = { token: token?.replace(/^Bearer +/i, ''), certificateName: clientNameOf(request.socket) }
  const kafkaRoute = kafkaRoutes.get(pathname)
  const method = changes.has(pathname) ? 'POST' : 'GET'
  const guard = method === 'POST' ? WriteGuard.ofCall(time, callerOf(request.socket)) : undefined
  if (request.method !== method && (method === 'POST' || request.method !== 'HEAD')) {
    response.setHeader('allow', method === 'POST' ? 'POST' : 'GET, HEAD')
    sendText(response, 405, `only ${method === 'POST' ? 'POST is' : 'GET and HEAD are'} allowed`)
  } else if (isPageFile(pathname)) await sendFile(pathname, request, response)
  else if (pathname === '/page/status') {
    const cluster = { ...(await report()), changes: allowed }
    const isUser = await new VisitorCalls(calls, request.socket, token).checkUser().then(
      () => true,
      () => false,
    )
    sendJson(response, 200, isUser ? cluster : publicPartOf(cluster))
  } else if (pathname === '/page/replicas') {
    await new VisitorCalls(calls, request.socket, token).checkUser()
    sendJson(response, 200, await replicas())
  } else if (pathname === '/page/history') {
    // These counters are for everybody, as at /metrics.
    sendJson(response, 200, await history(searchParams.has('recent') ? 1 : 60))
  } else if (pathname.startsWith('/page/redis/')) {
    sendJson(response, 200, await redis.read(pathname, searchParams, proof))
  } else if (queues.has(pathname)) {
    const visitor = new VisitorCalls(calls, request.socket, token, guard)
    const host = request.socket.remoteAddress ?? ''
    sendJson(response, 200, await queues.serve(url, { calls: visitor, proof, host }))
  } else if (kafkaRoute !== undefined) {
    const source = topics()
    if (source === undefined) throw new GrpcError(grpcStatus.notFound, noKafkaText)
    await guard?.admit()
    sendJson(response, 200, await askKafka(source, kafkaRoute, searchParams, response))
  } else if (gateway === undefined) {
    sendJson(response, 404, { code: grpcStatus.notFound, message: noKeysText })
  } else if (pathname === '/page/keys') {
    const levelRequest = {
      prefix: bytesOf(searchParams, 'prefix'),
      from: bytesOf(searchParams, 'from'),
      limit: Math.min(Math.max(Math.floor(Number(searchParams.get('limit'))) || 100, 1), limitMax),
      separators: Buffer.from(searchParams.get('separators') ?? '/').subarray(0, separatorsMax),
    }
    sendJson(response, 200, await readLevel(new VisitorCalls(calls, request.socket, token), levelRequest))
  } else if (pathname === '/page/keys/search') {
    const text = searchedText(searchParams, 'text')
    const search = { text, from: bytesOf(searchParams, 'from'), user: searchParams.get('user') ?? undefined }
    sendJson(response, 200, await searchKeys(new VisitorCalls(calls, request.socket, token), search))
  } else if (pathname === '/page/locks') {
    if (locks === undefined) throw new GrpcError(grpcStatus.notFound, noLocksText)
    const visitor = new VisitorCalls(calls, request.socket, token)
    sendJson(response, 200, await locks.read(visitor, bytesOf(searchParams, 'prefix')))
  } else sendText(response, 404, 'not found')
}

/** Returns the report without addresses and builds, which need a login. Health is public, as at /health and /metrics. */
function publicPartOf({ builds: _, ...cluster }: ClusterReport): ClusterReport {
  const members = cluster.members.map((member) => ({ ...member, peerUrls: [], clientUrls: [] }))
  return { ...cluster, members }
}

function bytesOf(query: URLSearchParams, name: string): Uint8Array {
  return Buffer.from(query.get(name) ?? '', 'base64url')
}

/** Errors have the fields and the words of the JSON API, also those of the Kafka client. */
function sendError(response: ServerResponse, error: unknown): void {
  const known = error instanceof GrpcError ? error : { status: grpcStatus.internal, message: String(error) }
  let { status, message } = known
  if (isQuorateError(error)) message = error.message
  if (isQuorateError(error, 'auth-failed')) {
    status = grpcStatus.unauthenticated
    message = 'invalid auth token'
  } else if (isQuorateError(error, 'permission-denied')) {
    status = grpcStatus.permissionDenied
    message = 'permission denied'
  }
  if (response.headersSent) response.destroy()
  else sendJson(response, 400, { code: status, message })
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' })
  response.end(`${text}\n`)
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  const text = JSON.stringify(body)
  response.writeHead(status, {
    'cache-control': 'no-store',
    'content-type': 'application/json',
    'content-length': Buffer.byteLength(text),
  })
  response.end(text)
}
