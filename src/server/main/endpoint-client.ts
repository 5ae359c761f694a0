import { lookup, Resolver } from 'node:dns/promises'
import {
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingMessage,
  type RequestOptions,
} from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { isIP, isIPv6, type LookupFunction } from 'node:net'
import type { EndpointClient, EndpointRequest, EndpointResponse } from '../../kafka/webhooks/index.ts'
import { ownBuild } from './own-build.ts'

/** A response body is read and discarded, up to these limits. Beyond them, the connection is closed and not reused. */
const responseBytesMax = 64 * 1024
const responseMsMax = 5_000
/** A connection without requests is closed after this time. */
const idleMs = 15_000
const resolverOptions = { timeout: 2_000, tries: 2 }

/** Sends the requests of webhooks with Node's HTTP clients, and keeps connections for further ones. */
export class NodeEndpointClient implements EndpointClient {
  readonly #resolver = new Resolver(resolverOptions)
  readonly #http = new HttpAgent({ keepAlive: true, timeout: idleMs })
  readonly #https = new HttpsAgent({ keepAlive: true, timeout: idleMs })

  /**
   * Asks the name servers directly. The system's resolver occupies one of few threads while it waits, so a name that hangs would
   * delay other webhooks. That resolver is asked only for names that DNS does not know.
   */
  async resolve(host: string): Promise<readonly string[]> {
    // RFC 6761: never resolved through DNS.
    if (/(?:^|\.)localhost\.?$/i.test(host)) return ['127.0.0.1', '::1']
    const answers = await Promise.allSettled([this.#resolver.resolve4(host), this.#resolver.resolve6(host)])
    const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []))
    if (found.length > 0) return found
    const isUnknown = answers.every(
      (answer) => answer.status === 'rejected' && ['ENOTFOUND', 'ENODATA'].includes(answer.reason.code),
    )
    if (!isUnknown) throw new Error(`the name servers do not answer for ${host}`)
    const addresses = await lookup(host, { all: true }).catch(() => [])
    if (addresses.length === 0) throw new Error(`there is no host ${host}`)
    return addresses.map(({ address }) => address)
  }

  async post(request: EndpointRequest): Promise<EndpointResponse> {
    // `addresses` checks the target. Node calls `lookup` only for names, so it is called here for an IP address.
    if (isIP(new URL(request.url).hostname.replace(/^\[|\]$/g, '')) !== 0) await request.addresses()
    try {
      return await this.#postOnce(request)
    } catch (error) {
      // The endpoint has closed an idle connection at the same moment.
      if (!(error instanceof StaleConnection) || request.signal.aborted) throw error
      return await this.#postOnce(request)
    }
  }

  close(): void {
    this.#http.destroy()
    this.#https.destroy()
  }

  #postOnce({ url, headers, body, signal, addresses }: EndpointRequest): Promise<EndpointResponse> {
    const isSecure = new URL(url).protocol === 'https:'
    const options: RequestOptions = {
      method: 'POST',
      agent: isSecure ? this.#https : this.#http,
      headers: {
        ...headers,
        'content-length': body.length,
        'user-agent': `quorate/${ownBuild().version}`,
      },
      signal,
      lookup: lookupIn(addresses),
    }
    return new Promise((resolve, reject) => {
      const request = (isSecure ? httpsRequest : httpRequest)(url, options)
      request.on('response', (response) => {
        resolve({ status: response.statusCode ?? 0, retryAfter: response.headers['retry-after'] })
        discard(response)
      })
      request.on('error', (error: NodeJS.ErrnoException) => {
        reject(request.reusedSocket && error.code === 'ECONNRESET' ? new StaleConnection() : readable(error))
      })
      request.end(body)
    })
  }
}

class StaleConnection extends Error {
  override readonly message = 'the endpoint closed the connection'
}

/** Returns a `lookup` function that answers from `addresses`. Node calls it for each new connection to a host with a name. */
function lookupIn(addresses: EndpointRequest['addresses']): LookupFunction {
  return (_, { all }, callback) => {
    addresses().then(
      (found) => {
        const entries = found.map((address) => ({ address, family: isIPv6(address) ? 6 : 4 }))
        const [first] = entries
        if (all === true || first === undefined) callback(null, entries)
        else callback(null, first.address, first.family)
      },
      (error: Error) => callback(error, []),
    )
  }
}

function discard(response: IncomingMessage): void {
  let bytes = 0
  const timer = setTimeout(() => response.destroy(), responseMsMax)
  response.on('data', (chunk: Uint8Array) => {
    bytes += chunk.length
    if (bytes > responseBytesMax) response.destroy()
  })
  response.on('error', () => undefined)
  response.on('close', () => clearTimeout(timer))
}

/** Returns the first cause of an `AggregateError`, which Node throws when several addresses were tried. */
function readable(error: Error): Error {
  const first = error instanceof AggregateError ? error.errors[0] : undefined
  return first instanceof Error ? first : error
}
