/**
 * The interface between gRPC transports and services. A service maps method paths to handlers of message bytes. The transport
 * handles HTTP/2, message framing, deadlines and limits.
 */
import type { Caller } from '../../base/outages/index.ts'
import { ErrorWithoutStack } from '../../base/util/index.ts'

/** Status codes of gRPC. */
export const grpcStatus = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const
export type GrpcStatus = (typeof grpcStatus)[keyof typeof grpcStatus]

/** Header or trailer values by lower-case name. Binary values (-bin) stay base64. */
export type Metadata = ReadonlyMap<string, string>
export const noMetadata: Metadata = new Map()
/** The metadata of a call. It only offers `get`, because building a map per call would cost more than the few lookups. */
export type CallMetadata = Pick<Metadata, 'get'>

/** Throw it in a handler to refuse a call. The client receives the status, the text and the trailers. */
export class GrpcError extends ErrorWithoutStack {
  override readonly name = 'GrpcError'
  readonly status: GrpcStatus
  readonly trailers: Metadata

  constructor(status: GrpcStatus, message: string, trailers: Metadata = noMetadata) {
    super(message)
    this.status = status
    this.trailers = trailers
  }
}

export interface GrpcCall {
  readonly path: string
  readonly metadata: CallMetadata
  /** Address of the client, for log lines. */
  readonly peer: string
  /** The user name in the client's verified certificate (--client-cert-auth). */
  readonly clientName?: string | undefined
  /** The client's timeout in milliseconds, measured from the start of the call. Undefined without a deadline. */
  readonly timeoutMs: number | undefined
  /** Time since the call arrived. Default: 0. */
  readonly ageMs?: number
  /** The client's connection. Its end is known some turns before its calls are cancelled. */
  readonly connection?: Caller | undefined
  /** The client cancelled the call or disconnected, or the deadline passed. */
  readonly isCancelled: boolean
  /** Calls `callback` once if the call is cancelled before it has a response. */
  onCancel(callback: () => void): void
  /** Sets a trailer of the response, whatever its status. */
  setTrailer(name: string, value: string): void
}

export interface GrpcUnaryCall extends GrpcCall {
  /** False while the client has too many unread unary responses on this connection. Do not start large responses then. */
  readonly hasSendCapacity: boolean
  /**
   * Calls `callback` once, when `hasSendCapacity` becomes true or this call is cancelled. That may happen while another call
   * ends.
   */
  onSendCapacity(callback: () => void): void
}

/** One message, whole or as consecutive pieces. The bytes must not change afterwards. */
export type UnaryResponse = Uint8Array | readonly Uint8Array[]

/** Handles one request message. Throw a GrpcError to refuse it. Any other error is logged, and the client gets INTERNAL. */
export type UnaryHandler = (
  request: Uint8Array,
  call: GrpcUnaryCall,
) => UnaryResponse | Promise<UnaryResponse>

/** A call with streams of messages in both directions. In server streaming, the client sends one message and half-closes. */
export interface GrpcStream extends GrpcCall {
  /** Must be called once, before the handler returns. */
  setHandlers(handlers: GrpcStreamHandlers): void
  /** Queues a message. Returns false when the send buffer is full: wait for `onDrain` before sending more. */
  send(message: UnaryResponse): boolean
  /** Queued bytes that the socket has not accepted. */
  readonly bufferedBytes: number
  /** Ends the call with status OK. */
  end(): void
  fail(error: GrpcError): void
  /** Stops receiving messages, and applies back-pressure to the client. */
  pauseReading(): void
  resumeReading(): void
}
export interface GrpcStreamHandlers {
  onMessage(message: Uint8Array): void
  /** The client has sent its last message. It may still read. */
  onHalfClose(): void
  onDrain(): void
  /** Called exactly once, last, however the call ended. `status` is undefined if the client cancelled the call. */
  onClose(status?: GrpcStatus): void
}
export type StreamHandler = (stream: GrpcStream) => void

/** `isEndless`: its calls can last as long as their clients wish, so the server ends them when it shuts down. */
export type GrpcMethod = { readonly isEndless?: boolean } & (
  | { readonly kind: 'unary'; readonly handle: UnaryHandler }
  | { readonly kind: 'stream'; readonly handle: StreamHandler }
)
/** Methods by full path, such as "/etcdserverpb.KV/Range". */
export type GrpcServices = ReadonlyMap<string, GrpcMethod>
