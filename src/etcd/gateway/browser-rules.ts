import type { IncomingMessage, ServerResponse } from 'node:http'
import type { TLSSocket } from 'node:tls'

/** The origins and hosts that may send HTTP requests. "*" stands for all. */
export interface BrowserRules {
  /** Origins of web pages that may call the API, such as `https://console.example.com`. */
  readonly origins: ReadonlySet<string>
  /** Names of this server in the header `Host`. Only checked without TLS. None: all. */
  readonly hosts: ReadonlySet<string>
}

/**
 * Responds to the requests that the rules refuse, and to CORS preflight requests. Returns false for a
 * request that is still to be served.
 *
 * Browsers name the page that sends a POST in `Origin`. This server has no pages, so every origin is another site. Without the
 * check, any page could write: a body of plain text needs no permission from the server. The check of `Host` stops a site whose
 * name resolves to this server (DNS rebinding).
 */
export function refuseForbidden(
  { origins, hosts }: BrowserRules,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const host = hostnameOf(request.headers.host ?? '')
  const isSecure = (request.socket as Partial<TLSSocket>).encrypted === true
  if (!isSecure && hosts.size > 0 && !hosts.has('*') && !isListed(hosts, host)) {
    refuse(response, 421, `--host-whitelist of this server does not contain ${JSON.stringify(host)}`)
    return true
  }
  const { origin } = request.headers
  const isAllowed = origins.has('*') || (origin !== undefined && origins.has(origin))
  if (isAllowed) {
    response.setHeader('access-control-allow-origin', origins.has('*') ? '*' : (origin ?? ''))
    response.setHeader('access-control-allow-methods', 'POST, GET, OPTIONS, PUT, DELETE')
    response.setHeader('access-control-allow-headers', 'accept, content-type, authorization')
  }
  if (request.method === 'OPTIONS') {
    response.end()
    return true
  }
  if (isAllowed || origin === undefined || request.method === 'GET' || request.method === 'HEAD') return false
  refuse(response, 403, `--cors of this server does not contain ${JSON.stringify(origin)}`)
  return true
}

/** The header `Host` without its port, in lower case, and an IPv6 address without brackets. */
export function hostnameOf(host: string): string {
  return (/^\[(.*)\](?::[0-9]*)?$/.exec(host)?.[1] ?? host.replace(/:[0-9]*$/, '')).toLowerCase()
}

/** Whether `--host-whitelist` has a result of `hostnameOf`, in any case. */
export function isListed(hosts: BrowserRules['hosts'], name: string): boolean {
  return [...hosts].some((listed) => listed.toLowerCase() === name)
}

function refuse(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status
  response.setHeader('content-type', 'text/plain; charset=utf-8')
  response.setHeader('x-content-type-options', 'nosniff')
  response.end(`${text}\n`)
}
