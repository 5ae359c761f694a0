/**
 * net/grpc: runs gRPC calls on HTTP/2 streams. Services implement methods over message bytes (service.ts). Transports own the
 * connections and pass in each stream (`CallStream`), so the same calls run on the http2 module and on node:http2.
 *
 * Terms
 * - A *method* has a full path ("/package.Service/Method"). A *unary* call has one message each way. A *streaming* call has any
 *   number of messages in both directions.
 * - *Trailers* follow the last message and carry the *status*.
 * - A call is *cancelled* when the client cancels it or disconnects, or when its deadline passes.
 * - The *plan* of a call is everything that its headers determine: method, timeout, limits or a refusal.
 *
 * Invariants
 * 1. Every call ends once, with a status or cancelled. Later events, such as a late response or a passed deadline, are ignored.
 * 2. No handler starts after the deadline of its call, and a unary handler starts only with a complete message.
 * 3. An error thrown by a handler ends only its own call. Anything but a GrpcError is logged, and the client sees no details.
 * 4. A mistake in one call, such as headers that are too large, ends that call. Other calls of its connection continue.
 * 5. Memory is limited per connection. The size in a message's prefix is checked before the body is read. The call that
 *    exceeds the limit for stored request bytes is refused. A paused stream makes the client wait, and `send` returns false
 *    when the client reads too slowly.
 * 6. While a client has too many unread unary responses, `hasSendCapacity` is false, and services start nothing large for it.
 * 7. A message owns its bytes: it does not keep a larger read in memory.
 *
 * Files in reading order: service (the interface for services), calls (from the headers of a request to its call), call (also
 * unary calls, and what the metrics count), stream-call, framing (messages), wire-text (header values); local-call (calls from
 * within the process); call-guard; health.
 *
 * Sources: grpc/doc/PROTOCOL-HTTP2.md, health-checking.md. Error texts equal those of grpc-go,
 * because clients compare them.
 *
 * Not implemented: compressed responses (optional, and responses are small), server reflection.
 */

export { type CallContext, CallCounts, type CallStream, callMsBounds } from './call.ts'
export { guardOf } from './call-guard.ts'
export { Calls } from './calls.ts'
export { type Decompress, frameMessage, MessageDecoder, wholeResponse } from './framing.ts'
export { createHealthServices, HealthState } from './health.ts'
export { type LocalCall, type LocalCallOptions, startLocalCall } from './local-call.ts'
export {
  type CallMetadata,
  type GrpcCall,
  GrpcError,
  type GrpcMethod,
  type GrpcServices,
  type GrpcStatus,
  type GrpcStream,
  type GrpcStreamHandlers,
  type GrpcUnaryCall,
  grpcStatus,
  type Metadata,
  noMetadata,
  type UnaryHandler,
  type UnaryResponse,
} from './service.ts'
export { decodeGrpcMessage, parseTimeout } from './wire-text.ts'
