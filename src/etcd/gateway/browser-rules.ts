import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import { isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'

/** The origins and hosts that may send HTTP requests. "*" stands for all. */
export interface BrowserRules {
  /** Origins of web pages that may call the API, such as `https://console.example.com`. */
  readonly origins: ReadonlySet<string>
  /** The names that the header `Host` may have. Only checked without TLS. An empty set allows all. */
  readonly hosts: ReadonlySet<string>
  /** The host names in the URLs that this member advertises, in lower case. */
  readonly ownNames: ReadonlySet<string>
}

/**
 * Responds to the requests that the rules refuse, and to CORS preflight requests. Returns false for a
 * request that is still to be served.
 *
 * Browsers name the page that sends a POST in `Origin`. This server has no pages, so every origin is another site. Without the
 * check, any page could write: a body of plain text needs no permission from the server.
 */
export function refuseForbidden(
  rules: BrowserRules,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const { origins } = rules
  const unlisted = isSecure(request) ? undefined : whitelistRefusalOf(rules, request.headers.host ?? '')
  if (unlisted !== undefined) {
    refuse(response, 421, unlisted)
    return true
  }
  if (refuseRebound(rules, request, response)) return true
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

/**
 * Responds to a browser that calls this server by a name that `hostRefusalOf` refuses. Returns false for a request that is still
 * to be served. Other clients, such as Prometheus, may use any name.
 */
export function refuseRebound(
  rules: BrowserRules,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const { headers } = request
  if (isSecure(request) || !isFromBrowser(headers) || rules.origins.has(headers.origin ?? '')) return false
  const refusal = hostRefusalOf(rules, headers.host ?? '')
  if (refusal !== undefined) refuse(response, 421, refusal)
  return refusal !== undefined
}

/**
 * Returns why a browser without TLS gets nothing under this header `Host`, or undefined.
 *
 * The scripts of another site get no response from this server unless `--cors` names the site. But its owner can let the name of
 * the site resolve to this server (DNS rebinding). Then the browser takes both for one site. Only the header `Host` shows it:
 * this server does not know that name.
 */
export function hostRefusalOf(rules: BrowserRules, host: string): string | undefined {
  if (hasWhitelist(rules)) return whitelistRefusalOf(rules, host)
  const name = hostnameOf(host)
  if (isOwnName(rules, name) || rules.origins.has('*') || rules.origins.has(`http://${host}`))
    return undefined
  return (
    `This server does not know the name ${JSON.stringify(name)}. Open the page with an IP address or with a name from ` +
    `--advertise-client-urls, or start the server with --cors http://${host}`
  )
}

/**
 * Every browser sends `Accept-Language`, and a script can only change its value. Node's `fetch` sends it too, but with
 * `Sec-Fetch-Mode` and without `Sec-Fetch-Site`. A browser sends both of these or neither, and no script can set them.
 */
function isFromBrowser(headers: IncomingHttpHeaders): boolean {
  const isNode = 'sec-fetch-mode' in headers && !('sec-fetch-site' in headers)
  return 'accept-language' in headers && !isNode
}

function isSecure({ socket }: IncomingMessage): boolean {
  return (socket as Partial<TLSSocket>).encrypted === true
}

function hasWhitelist({ hosts }: BrowserRules): boolean {
  return hosts.size > 0 && !hosts.has('*')
}

function whitelistRefusalOf(rules: BrowserRules, host: string): string | undefined {
  const name = hostnameOf(host)
  if (!hasWhitelist(rules) || [...rules.hosts].some((listed) => listed.toLowerCase() === name))
    return undefined
  return `--host-whitelist of this server does not contain ${JSON.stringify(name)}`
}

/** Whether this name is safe from DNS rebinding, because no stranger controls it. Names without a dot cannot be registered. */
function isOwnName({ ownNames }: BrowserRules, name: string): boolean {
  if (name === '') return false
  return isIP(name) !== 0 || !name.includes('.') || name.endsWith('.localhost') || ownNames.has(name)
}

/** The header `Host` without its port, in lower case, and an IPv6 address without brackets. */
function hostnameOf(host: string): string {
  return (/^\[(.*)\](?::[0-9]*)?$/.exec(host)?.[1] ?? host.replace(/:[0-9]*$/, '')).toLowerCase()
}

function refuse(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status
  response.setHeader('content-type', 'text/plain; charset=utf-8')
  response.setHeader('x-content-type-options', 'nosniff')
  response.end(`${text}\n`)
}
