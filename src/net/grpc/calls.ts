import type { Logger, Time } from '../../base/io/index.ts'
import type { Caller } from '../../base/outages/index.ts'
import { assert } from '../../base/util/index.ts'
import { fieldOf, type HeaderList } from '../http2/index.ts'
import {
  Call,
  type CallContext,
  type CallCounts,
  type CallPlan,
  type CallStream,
  type CountedMethod,
  MethodCounts,
  type Refusal,
  UnaryCall,
} from './call.ts'
import type { Decompress, MessageLimits } from './framing.ts'
import { type CallMetadata, type GrpcServices, type GrpcStatus, grpcStatus } from './service.ts'
import { StreamCall } from './stream-call.ts'
import { isGrpcContentType, parseTimeout, unknownMethodText } from './wire-text.ts'

export interface CallsOptions {
  readonly services: GrpcServices
  readonly counts: CallCounts
  readonly time: Time
  readonly logger: Logger
  /** Runs `run` after the current event-loop turn. */
  readonly defer: (run: () => void) => void
  readonly gunzip: Decompress
  readonly messageBytesMax: number
  /** Only for the error text of a larger request. The HTTP/2 side enforces the limit. */
  readonly headerBytesMax: number
  /** Request bytes that the calls of one connection may store. At least `messageBytesMax`. */
  readonly bufferedRequestBytesMax: number
  /** Unsent bytes of one stream above which `send` returns false. */
  readonly sendBufferBytesMax: number
  /** Unread bytes of unary responses, per connection, above which `hasSendCapacity` is false. */
  readonly unreadResponseBytesMax: number
}

/** Dispatches the requests of all connections to the methods of a server. */
export class Calls {
  readonly #options: CallsOptions
  readonly #planner: Planner
  #openCount = 0
  #startedCount = 0

  constructor(options: CallsOptions) {
    assert(
      options.bufferedRequestBytesMax >= options.messageBytesMax,
      'a connection can store the largest message',
    )
    this.#options = options
    this.#planner = new Planner(options)
  }

  get openCount(): number {
    return this.#openCount
  }

  get startedCount(): number {
    return this.#startedCount
  }

  /** Creates the state that the calls of one connection share. */
  context(peer: string, clientName?: string, connection?: Caller): CallContext {
    const { time, logger, defer, bufferedRequestBytesMax, unreadResponseBytesMax } = this.#options
    const bufferedRequests = { bytesMax: bufferedRequestBytesMax, bytes: 0 }
    const unreadResponses = { bytesMax: unreadResponseBytesMax, bytes: 0, waiting: new Set<Call>() }
    return {
      peer,
      clientName,
      connection,
      time,
      logger,
      defer,
      onCallClosed: () => this.#openCount--,
      bufferedRequests,
      unreadResponses,
      streams: new Set(),
    }
  }

  /** The connection accepts no further requests: end the streams that its client would keep open. */
  endStreams({ streams }: CallContext): void {
    for (const stream of [...streams]) stream.shutDown()
  }

  /** Starts the call of a new stream. */
  start(stream: CallStream, headers: HeaderList, context: CallContext): void {
    this.#openCount++
    this.#startedCount++
    const plan = this.#planner.plan(headers)
    const call = new Call(stream, plan, context)
    stream.listener = call
    const { refusal, method } = plan
    if (refusal !== undefined) {
      for (let i = 0; i < refusal.trailers.length; i += 2) {
        call.setTrailer(refusal.trailers[i] as string, refusal.trailers[i + 1] as string)
      }
      call.finish(refusal.status, refusal.text, refusal.httpStatus)
      return
    }
    const open = context.streams
    if (method?.kind === 'unary') call.reader = new UnaryCall(call, method, plan.limits, open)
    else if (method?.kind === 'stream') this.#startStream(call, method, plan.limits, open)
  }

  #startStream(
    call: Call,
    { handle, counts, isEndless = false }: Extract<CountedMethod, { kind: 'stream' }>,
    limits: MessageLimits,
    open: CallContext['streams'],
  ): void {
    const { sendBufferBytesMax } = this.#options
    const stream = new StreamCall({ call, limits, sendBufferBytesMax, open, counts, isEndless })
    counts.started++
    try {
      handle(stream)
    } catch (error) {
      call.fail(error)
      // A stream with handlers is counted when it closes.
      if (!stream.hasHandlers) counts.fail(error, call.ageMs)
    }
    if (stream.hasHandlers) call.reader = stream
    else if (!call.isFinished)
      call.fail(new Error('a stream handler must call setHandlers before it returns'))
  }
}

/**
 * Evaluates the headers of calls. Clients repeat their headers, and http2 then returns the same object, so plans are cached.
 */
class Planner {
  readonly #methods: ReadonlyMap<string, CountedMethod>
  readonly #serviceNames: ReadonlySet<string>
  readonly #plain: MessageLimits
  readonly #gzipped: MessageLimits
  readonly #headerBytesMax: number
  readonly #plans = new WeakMap<HeaderList, CallPlan>()

  constructor({ services, counts, messageBytesMax, headerBytesMax, gunzip }: CallsOptions) {
    this.#methods = countedMethods(services, counts)
    this.#serviceNames = new Set([...services.keys()].map((path) => path.slice(1, path.lastIndexOf('/'))))
    this.#plain = { messageBytesMax, decompress: undefined }
    this.#gzipped = { messageBytesMax, decompress: gunzip }
    this.#headerBytesMax = headerBytesMax
  }

  plan(headers: HeaderList): CallPlan {
    let plan = this.#plans.get(headers)
    if (plan === undefined) {
      plan = this.#read(headers)
      this.#plans.set(headers, plan)
    }
    return plan
  }

  #read(headers: HeaderList): CallPlan {
    const path = fieldOf(headers, ':path') ?? ''
    const timeout = fieldOf(headers, 'grpc-timeout')
    const timeoutMs = timeout === undefined ? undefined : parseTimeout(timeout)
    const encoding = fieldOf(headers, 'grpc-encoding')
    const limits = encoding === 'gzip' ? this.#gzipped : this.#plain
    const refusal = this.#refusal(headers, path, timeoutMs)
    const method = refusal === undefined ? this.#methods.get(path) : undefined
    return { path, metadata: new HeaderMetadata(headers), timeoutMs, limits, method, refusal }
  }

  /** Requests that are not gRPC get an HTTP status as well as a gRPC status, like in grpc-go. */
  #refusal(headers: HeaderList, path: string, timeoutMs: number | undefined): Refusal | undefined {
    const contentType = fieldOf(headers, 'content-type')
    if (headers.isTooLarge) {
      const text = `grpc: received metadata larger than max (${this.#headerBytesMax} bytes; each field counts 32 more)`
      const httpStatus = isGrpcContentType(contentType) ? 200 : 431
      return { httpStatus, status: grpcStatus.resourceExhausted, text, trailers: [] }
    }
    const method = fieldOf(headers, ':method')
    if (method !== 'POST') {
      const text = `the method is ${JSON.stringify(method)} and should be POST`
      return { httpStatus: 405, status: grpcStatus.internal, text, trailers: [] }
    }
    if (!isGrpcContentType(contentType)) {
      const text = `invalid gRPC request content-type ${JSON.stringify(contentType ?? '')}`
      return { httpStatus: 415, status: grpcStatus.invalidArgument, text, trailers: [] }
    }
    const refuse = (status: GrpcStatus, text: string, trailers: readonly string[] = []): Refusal => {
      return { httpStatus: 200, status, text, trailers }
    }
    const timeout = fieldOf(headers, 'grpc-timeout')
    if (timeout !== undefined && timeoutMs === undefined) {
      return refuse(grpcStatus.internal, `malformed grpc-timeout: ${JSON.stringify(timeout)}`)
    }
    if (timeoutMs === 0) return refuse(grpcStatus.deadlineExceeded, 'context deadline exceeded')
    if (!this.#methods.has(path)) {
      const text = unknownMethodText(path, (service) => this.#serviceNames.has(service))
      return refuse(grpcStatus.unimplemented, text)
    }
    const encoding = fieldOf(headers, 'grpc-encoding')
    if (encoding === undefined || encoding === 'identity' || encoding === 'gzip') return undefined
    const text = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`
    return refuse(grpcStatus.unimplemented, text, ['grpc-accept-encoding', 'identity,gzip'])
  }
}

/** Returns the methods, each with its own counts, and registers these counts in `all`. */
function countedMethods(services: GrpcServices, all: CallCounts): ReadonlyMap<string, CountedMethod> {
  const methods = new Map<string, CountedMethod>()
  for (const [path, method] of services) {
    const counts = new MethodCounts(method.kind, all)
    all.methods.set(path, counts)
    methods.set(path, { ...method, counts })
  }
  return methods
}

class HeaderMetadata implements CallMetadata {
  readonly #headers: HeaderList

  constructor(headers: HeaderList) {
    this.#headers = headers
  }

  /** Joins fields with equal names, as HTTP does, and trims the spaces that clients may send around values. */
  get(name: string): string | undefined {
    if (name.startsWith(':')) return undefined
    const { fields } = this.#headers
    let value: string | undefined
    for (let i = 0; i < fields.length; i += 2) {
      if (fields[i] !== name) continue
      const text = (fields[i + 1] as string).trim()
      value = value === undefined ? text : `${value}, ${text}`
    }
    return value
  }
}
