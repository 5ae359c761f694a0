import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import {
  type Address,
  type Listener,
  type Logger,
  type NodeBudget,
  type Time,
  unlimitedBudget,
} from '../../base/io/index.ts'
import { type ListenAt, listenAt, type TlsServer } from '../../base/platform/index.ts'
import { assert, stackOf } from '../../base/util/index.ts'
import { CallCounts, Calls, type GrpcServices } from '../grpc/index.ts'
import { ClientListener } from '../listener/index.ts'
import { AddressPenalties } from './address-penalties.ts'
import { ClientConnection, type ConnectionContext } from './client-connection.ts'
import { gunzip } from './gunzip.ts'
import { defaultLimits, type GrpcLimits } from './limits.ts'
import { nodeSessionFactory, ownSessionFactory } from './session-factories.ts'
import { SpareConnections } from './spare-connections.ts'
import { TurnQueue } from './turn-queue.ts'

/** Longest interval between two checks of the connections' time limits. */
const checkEveryMs = 1_000
/** Options of accepted sockets, as Node's HTTP/1 server expects them. */
const socketOptions = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 15_000,
}
/** Connections that are closed in one turn after their clients have disconnected. */
const closesPerTurn = 50
/** TLS handshakes that begin in one turn. The signature for one takes about a millisecond with an RSA key. */
const handshakesPerTurn = 1

export interface GrpcServerOptions {
  readonly services: GrpcServices
  /** Counts the calls for the metrics. */
  readonly callCounts?: CallCounts
  /** The HTTP/2 implementation: the http2 module (default) or Node's library. */
  readonly http2Library?: 'own' | 'node'
  readonly time: Time
  readonly logger: Logger
  readonly limits?: Partial<GrpcLimits>
  /** Lowers `totalBufferedBytesMax` while the node has little memory. */
  readonly budget?: NodeBudget | undefined
  /** Binds the ports. Default: `listenAt` of base/platform. */
  readonly listenAt?: ListenAt | undefined
  /** Handles HTTP/1 requests on the same port. Without it, such connections are closed. */
  readonly onHttp1Request?: (request: IncomingMessage, response: ServerResponse) => void
}

export interface GrpcServer {
  /**
   * Starts a listener at `address`; port 0 selects a free port. With `tls`, it serves clients that use TLS, and others only
   * if `isTlsOptional`.
   *
   * Closing the listener sends GOAWAY to all clients and ends streaming calls with UNAVAILABLE. Other open calls may finish
   * within `closeGraceMs`, and so may HTTP/1 requests. Throws `address-in-use` or `address-invalid`.
   */
  listen(address: Address, tls?: TlsServer, isTlsOptional?: boolean): Promise<Listener>
  /** For calls that do not come over HTTP/2. */
  readonly calls: Calls
  /** Lifts the time limit for the body of an HTTP/1 request. */
  keepOpen(request: IncomingMessage): void
  readonly gauges: GrpcGauges
}

/** Totals of all ports, for status and metrics. */
export interface GrpcGauges {
  readonly connectionCount: number
  readonly openCallCount: number
  readonly startedCallCount: number
  readonly refusedConnectionCount: number
}

/** Creates a gRPC server that also serves HTTP/1 on the same port. */
export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  const { services, callCounts = new CallCounts(), time, logger } = options
  const limits: GrpcLimits = { ...defaultLimits, ...options.limits }
  const counts = { refused: 0 }
  const calls = new Calls({ ...limits, services, counts: callCounts, time, logger, defer, gunzip })
  const sessionFactory = options.http2Library === 'node' ? nodeSessionFactory : ownSessionFactory
  const penalties = new AddressPenalties(time)
  const startSession = sessionFactory({ ...options, calls, penalties }, limits)
  const listener = new ClientListener<ClientConnection>(time, options.budget ?? unlimitedBudget, {
    connectionCountMax: limits.connectionCountMax,
    bufferedBytesMax: limits.totalBufferedBytesMax,
    stopGraceMs: limits.closeGraceMs,
    replace: closeReplaceable,
    bufferedBytes: (connection) => connection.bufferedBytes,
    evict: (connection) => connection.evict(),
    drain: (connection) => connection.close(),
    close: (connection) => connection.destroy(),
  })
  const openRequests = new WeakSet<IncomingMessage>()
  const onBuffered = enforceOncePerTurn(listener)
  const shared = { ...options, limits, startSession, penalties, counts, listener, onBuffered, openRequests }
  return {
    calls,
    keepOpen: (request) => void openRequests.add(request),
    listen: (address, tls, isTlsOptional = false) => startListening(address, { tls, isTlsOptional }, shared),
    gauges: {
      get connectionCount() {
        return listener.clientCount
      },
      get openCallCount() {
        return calls.openCount
      },
      get startedCallCount() {
        return calls.startedCount
      },
      get refusedConnectionCount() {
        return counts.refused
      },
    },
  }
}

function defer(run: () => void): void {
  setImmediate(run)
}

/** Closes the oldest replaceable connection, so that idle connections cannot lock out new clients. */
function closeReplaceable(connections: Iterable<ClientConnection>): ClientConnection | undefined {
  for (const connection of connections) {
    if (!connection.isReplaceable) continue
    connection.destroy()
    return connection
  }
  return undefined
}

/**
 * Returns a callback that enforces the memory budget once after the turn, because most large responses are sent within their
 * turn.
 */
function enforceOncePerTurn(listener: ClientListener<ClientConnection>): ConnectionContext['onBuffered'] {
  let isScheduled = false
  return (connection) => {
    listener.noteBuffered(connection)
    if (isScheduled) return
    isScheduled = true
    setImmediate(() => {
      isScheduled = false
      listener.enforceBudget()
    })
  }
}

interface Shared
  extends GrpcServerOptions,
    Pick<ConnectionContext, 'startSession' | 'penalties' | 'onBuffered'> {
  readonly limits: GrpcLimits
  readonly counts: { refused: number }
  readonly listener: ClientListener<ClientConnection>
  /** HTTP/1 requests whose bodies may stay open. */
  readonly openRequests: WeakSet<IncomingMessage>
}

async function startListening(
  address: Address,
  { tls, isTlsOptional }: { readonly tls: TlsServer | undefined; readonly isTlsOptional: boolean },
  shared: Shared,
): Promise<Listener> {
  const { limits, time, logger, counts, listener } = shared
  // Thousands of clients may disconnect at once, and each close costs as much as a call.
  const closeQueue = new TurnQueue<ClientConnection>(time, closesPerTurn, (connection) => {
    connection.endAfterClient()
    return true
  })
  const server = createHttp1Server(shared)
  const drainHttp1 = drainable(server)
  // The HTTP/1 server owns the port, so that it can enforce its own time limits. Its connection listener is removed here and
  // called only for connections that turn out to be HTTP/1.
  const [acceptHttp1, ...others] = server.listeners('connection')
  assert(acceptHttp1 !== undefined && others.length === 0, 'the HTTP/1 server has one connection listener')
  server.removeAllListeners('connection')

  const context: ConnectionContext = {
    ...shared,
    startTls: tls === undefined ? undefined : handshakeQueue(tls, time),
    isTlsOptional,
    onOtherProtocol(socket) {
      if (shared.onHttp1Request === undefined) {
        socket.destroy()
        return
      }
      acceptHttp1.call(server, socket)
      socket.resume()
    },
    onEnd: (connection) => closeQueue.add(connection),
  }
  const spare = new SpareConnections(server, context, () => counts.refused++)
  const port = await listener.listen<Socket>({
    async bind(accept) {
      server.on('connection', accept)
      const listening = await (shared.listenAt ?? listenAt)(server, address, socketOptions)
      return {
        address: { host: address.host, port: listening.port },
        async close() {
          listening.close()
          drainHttp1()
          spare.closeAll()
        },
      }
    },
    open: (socket, onClosed) => new ClientConnection(socket.on('close', onClosed), context),
    refuse(socket) {
      if (shared.onHttp1Request !== undefined) return spare.accept(socket)
      counts.refused++
      socket.on('error', () => undefined).destroy()
    },
  })
  server.on('error', (error) => logger.log('error', 'accept-failed', { ...address, error: error.message }))
  const sweep = setInterval(() => {
    const nowMs = time.monotonicMs()
    for (const connection of port.clients) connection.check(nowMs)
  }, checkInterval(limits)).unref()
  return { address: port.address, close: () => port.stop().finally(() => clearInterval(sweep)) }
}

/** Spreads the handshakes of clients that connect at once over turns. */
function handshakeQueue(tls: TlsServer, time: Time): ConnectionContext['startTls'] {
  const queue = new TurnQueue<() => void>(time, handshakesPerTurn, (begin) => {
    begin()
    return true
  })
  return (socket, onSecure) =>
    queue.add(() => {
      if (!socket.destroyed) tls.accept(socket, onSecure)
    })
}

function createHttp1Server(shared: Shared): Server {
  const { limits, time, logger, onHttp1Request, openRequests } = shared
  const options = {
    ...socketOptions,
    maxHeaderSize: limits.headerBytesMax,
    headersTimeout: limits.handshakeMs,
    // Node's own time limit cannot exempt a request, as `keepOpen` needs. The timer below replaces it.
    requestTimeout: 0,
    connectionsCheckingInterval: checkInterval(limits),
  }
  return createServer(options, (request, response) => {
    // Ignore errors of a client that disconnects before it has read the response.
    response.on('error', () => undefined)
    const timer = time.startTimer(6 * limits.handshakeMs, () => {
      if (request.complete || openRequests.has(request)) return
      if (response.headersSent) request.destroy()
      else response.writeHead(408, { connection: 'close' }).end()
    })
    request.on('close', () => timer.cancel())
    try {
      onHttp1Request?.(request, response)
    } catch (error) {
      logger.log('error', 'http-handler-failed', { path: request.url, error: stackOf(error) })
      request.socket.destroy()
    }
  })
}

/**
 * Returns a function that closes each connection after its open responses. Node closes only idle connections, and would go on to
 * serve the others.
 */
function drainable(server: Server): () => void {
  // The newest open response of each connection. Earlier ones of a pipeline must not close it.
  const newest = new Map<Socket, ServerResponse | undefined>()
  let isDraining = false
  const makeLast = (response: ServerResponse): void => {
    if (!response.headersSent) response.setHeader('connection', 'close')
    response.on('close', () => response.req.socket.destroySoon())
  }
  server.prependListener('request', ({ socket }, response) => {
    if (isDraining) makeLast(response)
    if (!newest.has(socket)) socket.on('close', () => newest.delete(socket))
    newest.set(socket, response)
    response.on('close', () => {
      if (newest.get(socket) === response) newest.set(socket, undefined)
    })
  })
  return () => {
    isDraining = true
    for (const response of newest.values()) if (response !== undefined) makeLast(response)
    server.closeIdleConnections()
  }
}

function checkInterval(limits: GrpcLimits): number {
  const shortest = Math.min(limits.handshakeMs, limits.pingAfterMs, limits.pingTimeoutMs, limits.idleMs)
  return Math.max(10, Math.min(checkEveryMs, shortest / 2))
}
