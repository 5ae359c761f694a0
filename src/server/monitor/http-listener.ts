import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Address } from '../../base/io/index.ts'
import { listenAt, type TlsServer } from '../../base/platform/index.ts'
import { assert } from '../../base/util/index.ts'

export type HttpHandler = (request: IncomingMessage, response: ServerResponse) => void

interface HttpLimits {
  /** The limit for one listener. Each connection takes a file descriptor, which the log needs too. */
  readonly connectionCountMax: number
  /** Time for the body of a request. */
  readonly bodyMs: number
}

const defaultLimits: HttpLimits = { connectionCountMax: 4_096, bodyMs: 60_000 }
const headersMs = 5_000

const openRequests = new WeakSet<IncomingMessage>()

/** Lifts the time limit for the body of a request, such as that of a watch. */
export function keepOpen(request: IncomingMessage): void {
  openRequests.add(request)
}

/** Listens for HTTP/1 requests, with `tls` for HTTPS. Errors: `address-in-use`, `address-invalid`. */
export async function listenHttp(
  handler: HttpHandler,
  address: Address,
  tls: TlsServer | undefined,
  { connectionCountMax, bodyMs }: HttpLimits = defaultLimits,
): Promise<{ stop(): Promise<void> }> {
  // The time limit is applied here, because Node's own `requestTimeout` allows no exceptions for `keepOpen`.
  const server = createServer({ requestTimeout: 0, headersTimeout: headersMs }, (request, response) => {
    const timer = setTimeout(() => {
      if (!request.complete && !openRequests.has(request)) request.socket.destroy()
    }, bodyMs).unref()
    request.once('close', () => clearTimeout(timer))
    handler(request, response)
  })
  server.on('clientError', (_error, socket) => socket.destroy())
  const [accept] = server.listeners('connection')
  assert(accept !== undefined, 'an HTTP server has a connection listener')
  server.removeAllListeners('connection')
  const sockets = new Set<Socket>()
  const isFull = (): boolean => {
    if (sockets.size < connectionCountMax) return false
    // Connections between two requests make room, so that probes still get through.
    server.closeIdleConnections()
    for (const socket of sockets) if (socket.destroyed) sockets.delete(socket)
    return sockets.size >= connectionCountMax
  }
  server.on('connection', (socket) => {
    // Without this listener, an error would end the process.
    socket.on('error', () => undefined)
    if (isFull()) {
      socket.destroy()
      return
    }
    sockets.add(socket)
    socket.once('close', () => sockets.delete(socket))
    if (tls === undefined) accept.call(server, socket)
    else tls.accept(socket, (secure) => accept.call(server, secure))
  })
  const listening = await listenAt(server, address, { allowHalfOpen: true })
  server.on('error', () => undefined)
  return {
    stop() {
      listening.close()
      server.closeAllConnections()
      return Promise.resolve()
    },
  }
}
