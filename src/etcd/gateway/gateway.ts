import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { type Logger, type NodeBudget, type Time, unlimitedBudget } from '../../base/io/index.ts'
import type { Caller } from '../../base/outages/index.ts'
import { callerOf, clientNameOf } from '../../base/platform/index.ts'
import {
  type CallContext,
  type Calls,
  GrpcError,
  type GrpcStatus,
  grpcStatus,
  type LocalCall,
  type LocalCallOptions,
  noMetadata,
  parseTimeout,
  startLocalCall,
} from '../../net/grpc/index.ts'
import { describeApi, type MessageDescriptor, type MethodDescriptor } from '../codec/index.ts'
import { grpcErrorOf, sendError, sendPieces, setHeaders, setStatus } from './http-response.ts'
import { requestFromJson } from './json-request.ts'
import { jsonPieces } from './json-response.ts'
import { type HeldBytes, JsonSplitter, readBody } from './request-body.ts'

/** JSON is larger than the message that it describes: base64 adds a third, and names need space. */
const jsonBytesPerMessageByte = 2
/** Limit for the bytes of requests and responses that all calls hold together. Above it, further calls are refused. */
const heldBytesMax = 256 * 1024 * 1024
/** Time for a client to end its request after the response has ended. */
const lingerMs = 1_000

export interface GatewayOptions {
  /** The calls of the gRPC server, so that its limits, deadlines and metrics include those of the gateway. */
  readonly calls: Calls
  readonly messageBytesMax: number
  /** Lowers the limit for held requests and responses on a small node, and while memory is short. */
  readonly budget?: NodeBudget | undefined
  readonly time: Time
  readonly logger: Logger
  /** Called for a request whose body may stay open, before it is read. */
  readonly keepOpen: (request: IncomingMessage) => void
  /** The route of a path outside the etcd API. */
  readonly routeOf?: (path: string) => JsonRoute | undefined
}

export interface JsonCall extends Caller {
  /** The body of the request. */
  readonly text: string
  readonly token: string | undefined
  /** The name in the client's certificate. */
  readonly clientName: string | undefined
  /** The client's IP address. */
  readonly host: string
  readonly timeoutMs: number | undefined
  /** Calls `listener` after the response, or when the client has left. */
  onClose(listener: () => void): void
}

export interface JsonResult {
  readonly status: GrpcStatus
  readonly pieces: Iterable<string>
  /** The memory that the pieces take until they are sent. */
  readonly heldBytes: number
}

/** Serves a path outside the etcd API. Errors: a GrpcError or a JsonError. */
export type JsonRoute = (call: JsonCall) => Promise<JsonResult>

/** A method with messages that Quorate knows. */
type KnownMethod = MethodDescriptor & {
  readonly request: MessageDescriptor
  readonly response: MessageDescriptor
}

/** Serves HTTP/1 requests with JSON by calling the methods of the gRPC server in this process. */
export class Gateway {
  readonly #options: GatewayOptions
  readonly #jsonBytesMax: number
  readonly #methods = new Map<string, MethodDescriptor>()
  /** The state of each open connection that its calls share, as in gRPC. */
  readonly #contexts = new Map<Socket, CallContext>()
  /** For each stream that its client could keep open, a function that ends it. */
  readonly #streams = new Set<(error: GrpcError) => void>()
  readonly #held: HeldBytes = {
    bytes: 0,
    admit: (ownBytes) => {
      const { budget = unlimitedBudget } = this.#options
      if (this.#held.bytes - ownBytes > budget.bufferBytesMax(heldBytesMax))
        throw new GrpcError(grpcStatus.resourceExhausted, 'etcdserver: too many requests')
    },
  }

  constructor(options: GatewayOptions) {
    this.#options = options
    this.#jsonBytesMax = jsonBytesPerMessageByte * options.messageBytesMax
    for (const method of describeApi()) for (const path of method.httpPaths) this.#methods.set(path, method)
  }

  /** Serves a request for a path that begins with /v3/. */
  handle(path: string, request: IncomingMessage, response: ServerResponse): void {
    const method = this.#methods.get(path)
    const fail = (error: unknown): void => {
      const known = grpcErrorOf(error)
      if (known === undefined) this.#log(path, error)
      sendError(
        response,
        known ?? new GrpcError(grpcStatus.internal, 'internal error'),
        method?.hasResponseStream,
      )
    }
    response.on('finish', () => this.#endRequest(request))
    const route = method === undefined ? this.#options.routeOf?.(path) : undefined
    if (route === undefined) this.#serve(method, request, response).catch(fail)
    else this.#serveRoute(route, request, response).catch(fail)
  }

  /** Ends the open streams, because the server is shutting down. Calls that end by themselves still get their responses. */
  close(): void {
    const error = new GrpcError(grpcStatus.unavailable, 'the server is shutting down')
    for (const end of [...this.#streams]) end(error)
    for (const context of this.#contexts.values()) this.#options.calls.endStreams(context)
  }

  async #serve(
    method: MethodDescriptor | undefined,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    if (method === undefined) throw new GrpcError(grpcStatus.notFound, 'Not Found')
    this.#admit(request)
    const path = `/${method.service}/${method.name}`
    if (!isKnown(method)) throw new GrpcError(grpcStatus.unimplemented, `quorate: ${path} is not implemented`)
    const options = { path, ...callOptionsOf(request.headers) }
    if (method.hasRequestStream) {
      const call = this.#start(options, request, response)
      await this.#serveOpenStream(method, call, request, response)
      return
    }
    const text = await readBody(request, this.#jsonBytesMax, this.#held)
    const message = requestFromJson(text, method.request)
    const call = this.#start(options, request, response)
    call.send(message)
    call.halfClose()
    if (method.hasResponseStream) await this.#sendStream(method, call, response)
    else await this.#sendResponse(method, call, response)
  }

  async #serveRoute(route: JsonRoute, request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.#admit(request)
    const { socket, headers } = request
    const caller = {
      token: headers.authorization?.replace(/^Bearer +/i, ''),
      clientName: clientNameOf(socket),
      host: socket.remoteAddress ?? '',
      timeoutMs: callOptionsOf(headers).timeoutMs,
      ...callerOf(socket),
      onClose: (listener: () => void) => void response.once('close', listener),
    }
    const text = await readBody(request, this.#jsonBytesMax, this.#held)
    const { status, pieces, heldBytes } = await this.#hold(text.length, route({ ...caller, text }))
    setStatus(response, status)
    setHeaders(response, noMetadata)
    await this.#hold(heldBytes, sendPieces(response, pieces, { time: this.#options.time, isLast: true }))
  }

  #admit(request: IncomingMessage): void {
    if (request.method !== 'POST') throw new GrpcError(grpcStatus.unimplemented, 'Method Not Allowed')
    this.#held.admit(0)
  }

  /** The bytes count as held until the work has ended. */
  async #hold<Result>(bytes: number, work: Promise<Result>): Promise<Result> {
    this.#held.bytes += bytes
    try {
      return await work
    } finally {
      this.#held.bytes -= bytes
    }
  }

  /** Starts a local call. It is cancelled when the HTTP response closes, also because the client has disconnected. */
  #start(options: LocalCallOptions, { socket }: IncomingMessage, response: ServerResponse): LocalCall {
    const { calls } = this.#options
    let context = this.#contexts.get(socket)
    if (context === undefined) {
      const peer = `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}`
      context = calls.context(peer, clientNameOf(socket), callerOf(socket))
      this.#contexts.set(socket, context)
      socket.once('close', () => this.#contexts.delete(socket))
    }
    const call = startLocalCall(calls, context, options)
    response.on('close', () => call.cancel())
    return call
  }

  async #sendResponse(
    { response: type }: KnownMethod,
    call: LocalCall,
    response: ServerResponse,
  ): Promise<void> {
    const message = await call.next()
    if (message === undefined) throw errorOf(call)
    setHeaders(response, call.ending?.trailers ?? noMetadata)
    const sent = sendPieces(response, jsonPieces(message, type), { time: this.#options.time, isLast: true })
    await this.#hold(message.length, sent)
  }

  /** Serves a method whose client may send further requests while it reads the responses. */
  async #serveOpenStream(
    method: KnownMethod,
    call: LocalCall,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    let failure: unknown
    const fail = (error: unknown): void => {
      failure ??= error
      call.cancel()
    }
    this.#streams.add(fail)
    this.#options.keepOpen(request)
    const splitter = new JsonSplitter(this.#jsonBytesMax, this.#held)
    forwardObjects(request, splitter, method.request, call, fail)
    try {
      await this.#sendStream(method, call, response)
    } catch (error) {
      throw failure ?? error
    } finally {
      this.#streams.delete(fail)
      splitter.close()
    }
  }

  async #sendStream(
    { response: type }: KnownMethod,
    call: LocalCall,
    response: ServerResponse,
  ): Promise<void> {
    const { time } = this.#options
    const frame = { before: '{"result":', after: '}\n' }
    for (let message = await call.next(); message !== undefined; message = await call.next()) {
      if (!response.headersSent) setHeaders(response, noMetadata)
      await sendPieces(response, jsonPieces(message, type, frame), { time, isLast: false })
    }
    if (call.ending?.status !== grpcStatus.ok) throw errorOf(call)
    if (!response.headersSent) setHeaders(response, noMetadata)
    response.end()
  }

  /** Gives the client a moment to end its request after the response, so that it can reuse the connection. Then destroys it. */
  #endRequest(request: IncomingMessage): void {
    if (request.complete) return
    const timer = this.#options.time.startTimer(lingerMs, () => request.destroy())
    request.once('close', () => timer.cancel())
    request.resume()
  }

  #log(path: string, error: unknown): void {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.#options.logger.log('error', 'gateway-failed', { path, error: text })
  }
}

/** Sends the objects of a body as they arrive, and only as fast as the service reads them. */
function forwardObjects(
  request: IncomingMessage,
  splitter: JsonSplitter,
  type: MessageDescriptor,
  call: LocalCall,
  fail: (error: unknown) => void,
): void {
  const send = async (chunk: Buffer): Promise<void> => {
    for (const text of splitter.push(chunk)) {
      await call.ready()
      call.send(requestFromJson(text, type))
    }
  }
  // The end of the body may arrive while an object waits for the service, so both go through one chain of promises.
  let sent = Promise.resolve()
  request.on('data', (chunk: Buffer) => {
    if (call.ending !== undefined) return
    request.pause()
    sent = sent
      .then(() => send(chunk))
      .catch(fail)
      .then(() => void request.resume())
  })
  request.on('end', () => {
    void sent
      .then(() => {
        splitter.end()
        call.halfClose()
      })
      .catch(fail)
  })
}

function isKnown(method: MethodDescriptor): method is KnownMethod {
  return method.request !== undefined && method.response !== undefined
}

function errorOf({ ending }: LocalCall): GrpcError {
  const { status = grpcStatus.internal, text = '', trailers } = ending ?? {}
  return new GrpcError(status, text, trailers)
}

/** Headers that gRPC itself uses. Clients cannot set them as metadata. */
const reservedName = /^(?:grpc-.*|content-type|te|user-agent)$/
const metadataPrefix = 'grpc-metadata-'

/** `Grpc-Metadata-X: 1` is the metadata `x: 1`. `Authorization` has no prefix, and `Grpc-Timeout` is the deadline. */
function callOptionsOf(headers: IncomingHttpHeaders): Pick<LocalCallOptions, 'metadata' | 'timeoutMs'> {
  const timeout = headers['grpc-timeout']
  const timeoutMs = timeout === undefined ? undefined : parseTimeout(String(timeout))
  if (timeout !== undefined && timeoutMs === undefined) {
    throw new GrpcError(grpcStatus.invalidArgument, `invalid grpc-timeout: ${timeout}`)
  }
  const metadata = new Map<string, string>()
  for (const [name, value] of Object.entries(headers)) {
    const own = name.startsWith(metadataPrefix) ? name.slice(metadataPrefix.length) : name
    const isMetadata = own !== name || name === 'authorization'
    if (isMetadata && own !== '' && !reservedName.test(own)) metadata.set(own, String(value))
  }
  return { metadata, timeoutMs }
}
