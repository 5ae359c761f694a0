import type { IncomingMessage, ServerResponse } from 'node:http'
import { type BrowserRules, refuseForbidden } from './browser-rules.ts'
import type { Gateway } from './gateway.ts'

type HttpHandler = (request: IncomingMessage, response: ServerResponse) => void

/** Serves the gateway below /v3/ and /v3beta/, and everything else with `other`. The rules hold for both. */
export function createClientHandler(
  rules: BrowserRules,
  gateway: Pick<Gateway, 'handle'> | undefined,
  other: HttpHandler,
): HttpHandler {
  return (request, response) => {
    if (refuseForbidden(rules, request, response)) return
    // An endpoint that ends with a slash gives paths such as //v3/kv/put. etcd redirects them. `//` alone stays malformed.
    request.url = (request.url ?? '').replace(/^\/*[^/?][^?]*/, (path) => path.replaceAll(/\/{2,}/g, '/'))
    const [path = ''] = request.url.split('?', 1)
    const name = /^\/v3(?:beta)?\/(.*)$/.exec(path)?.[1]
    if (gateway === undefined || name === undefined) other(request, response)
    else gateway.handle(`/v3/${name}`, request, response)
  }
}
