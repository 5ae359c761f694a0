import type { IncomingMessage, ServerResponse } from 'node:http'
import { formatId } from '../../base/util/index.ts'
import type { PlacementView } from '../../cluster/controller/index.ts'
import { type DirectReport, directReportPath } from '../../cluster/liveness/index.ts'
import { etcdVersion, type ProbedMember } from '../wiring/index.ts'
import type { HttpHandler } from './http-listener.ts'
import { metricTextType } from './metric-text.ts'
import {
  chosenChecks,
  hasCheck,
  type ProbeCounts,
  type ProbeType,
  runChecks,
  unhealthyReason,
} from './probes.ts'
import type { ServerStatus } from './status.ts'

/** The data for the HTTP routes. */
export interface StatusSource {
  status(): ServerStatus
  directReport(): DirectReport
  placement(): Promise<PlacementView>
  /** Undefined: there are no role processes. */
  processStatuses?(): Promise<object | undefined>
  /** The text of /metrics. Only operators see all names of topics and groups while there is access control. */
  metrics(isForOperators: boolean): Promise<string>
  readonly health: ProbedMember
  readonly probes: ProbeCounts
}

const plainText = 'text/plain; charset=utf-8'

/** Serves etcd's HTTP routes. `isForOperators`: on the ports for metrics, which also have `/status`. */
export function createHttpHandler(source: StatusSource, isForOperators: boolean): HttpHandler {
  return (request, response) => {
    respond(source, isForOperators, request, response).catch((error: unknown) => {
      send(response, 500, plainText, error instanceof Error ? error.message : String(error))
    })
  }
}

async function respond(
  source: StatusSource,
  isForOperators: boolean,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = URL.parse(request.url ?? '/', 'http://localhost')
  if (url === null) {
    send(response, 400, plainText, 'invalid path\n')
    return
  }
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD')
    send(response, 405, plainText, 'only GET and HEAD are allowed\n')
    return
  }
  switch (url.pathname) {
    case '/version':
      sendJson(response, 200, {
        etcdserver: etcdVersion,
        etcdcluster: shortVersion(etcdVersion),
        storage: shortVersion(etcdVersion),
      })
      return
    case '/health':
      await sendHealth(source, url, response)
      return
    case '/metrics':
      send(response, 200, metricTextType, await source.metrics(isForOperators))
      return
    case directReportPath:
      sendJson(response, 200, source.directReport())
      return
    case '/status':
      if (!isForOperators) break
      sendJson(response, 200, plain(await statusWithPlacement(source)))
      return
  }
  const [, type = '', check, ...rest] = url.pathname.split('/')
  if (isProbeType(type) && rest.length === 0 && (check === undefined || hasCheck(type, check))) {
    await sendProbe(source, type, check, url.searchParams, response)
    return
  }
  send(response, 404, plainText, 'not found; see --listen-metrics-urls for /status\n')
}

async function statusWithPlacement(source: StatusSource): Promise<object> {
  // The status is read last, because these calls may take a moment.
  const [placement, processes] = await Promise.all([source.placement(), source.processStatuses?.()])
  return { ...source.status(), placement, ...(processes && { processes }) }
}

async function sendHealth(source: StatusSource, url: URL, response: ServerResponse): Promise<void> {
  const reason = await unhealthyReason(source.health, url.searchParams)
  const isHealthy = reason === ''
  source.probes.health[isHealthy ? 'success' : 'failure']++
  const text = JSON.stringify({ health: String(isHealthy), reason })
  // Byte for byte like etcd, which ends only the unhealthy response with a line feed.
  if (isHealthy) send(response, 200, 'application/json', text)
  else send(response, 503, 'application/json', `${text}\n`)
}

function isProbeType(text: string): text is ProbeType {
  return text === 'livez' || text === 'readyz'
}

/** Runs all checks of a type, or only `check`. Failures are always listed, successes only with `?verbose`. */
async function sendProbe(
  { health, probes }: StatusSource,
  type: ProbeType,
  check: string | undefined,
  query: URLSearchParams,
  response: ServerResponse,
): Promise<void> {
  const names = check === undefined ? chosenChecks(type, query) : [check]
  if (typeof names === 'string') {
    send(response, 400, plainText, `${names}\n`)
    return
  }
  const { isOk, text } = await runChecks(health, type, names, probes)
  if (isOk) send(response, 200, plainText, query.has('verbose') ? `${text}ok\n` : 'ok\n')
  else send(response, 503, plainText, `${text}\n`)
}

function shortVersion(version: string): string {
  return `${version.split('.').slice(0, 2).join('.')}.0`
}

/** Converts ids to text and maps to objects, for JSON. */
export function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return formatId(value)
  if (value instanceof Map) {
    return Object.fromEntries(
      [...value].map(([key, item]) => [typeof key === 'bigint' ? formatId(key) : key, plain(item)]),
    )
  }
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value === 'object' && value !== null) {
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, plain(item)]))
  }
  return value
}

function sendJson(response: ServerResponse, code: number, body: unknown): void {
  send(response, code, 'application/json', `${JSON.stringify(body)}\n`)
}

function send(response: ServerResponse, code: number, type: string, body: string): void {
  response.writeHead(code, {
    'content-type': type,
    'content-length': Buffer.byteLength(body),
    'x-content-type-options': 'nosniff',
  })
  response.end(body)
}
