import { ByteReader, ByteWriter, utf8Encode } from '../../base/util/index.ts'
import { objectOf } from '../../cluster/catalog/index.ts'
import { type Method, rpcKinds } from '../../cluster/rpc/index.ts'
import type { GrpcStatus } from '../../net/grpc/index.ts'

/** Names and values of gRPC metadata. */

type Pairs = readonly (readonly [string, string])[]

/** The call, as its client made it. */
export interface Opening {
  readonly path: string
  readonly metadata: Pairs
  readonly peer: string
  readonly clientName?: string | undefined
  readonly timeoutMs?: number | undefined
  /** If true, a voter that knows no leader refuses the call, because another voter may know one. */
  readonly prefersLeader: boolean
  /** True if the data node understands `restBytes`, so that a large message may be sent in parts. */
  readonly acceptsParts?: boolean
  /**
   * If true, a unary call begins only with its first `read`. So an `open` that has waited at a paused voter does nothing if the
   * data node has given up meanwhile. Builds without this field begin at once.
   */
  readonly isDeferred?: boolean
}

/** One RPC of a forwarded call. The `open` of a unary call carries its request, and is also its first `read` unless deferred. */
export type Step = { readonly id: string } & (
  | ({ readonly kind: 'open' } & Opening)
  | { readonly kind: 'send'; readonly isLast: boolean }
  | { readonly kind: 'read' | 'cancel' }
)

export interface StepResponse {
  /** The call ends after the messages of this response. */
  readonly ending?:
    | { readonly status: GrpcStatus; readonly text: string; readonly trailers: Pairs }
    | undefined
  /** Set if the last message is incomplete: the number of its bytes that the next responses bring. */
  readonly restBytes?: number | undefined
  /** After `send`: the service has not taken all messages yet. */
  readonly isPaused?: boolean
}

/** A step or its response, with gRPC messages. On the wire: `sized JSON of the head | sized gRPC message...`. */
export interface Parcel<Head> {
  readonly head: Head
  readonly messages: readonly Uint8Array[]
}

/** Start of the text of an `unimplemented` error that is final. A voter that is still starting sends that code too. */
export const noMethodText = 'the voter has no method'
/** A voter responds to a step after at most this long, even if it has nothing to send. */
export const stepWaitMs = 5_000
/** When this many bytes of a stream's messages are buffered, their sender waits. */
export const bufferBytesMax: number = 256 * 1024
/** Limit for the messages in one response to a `read`. An RPC of this size travels in one piece. */
export const parcelBytesMax: number = 3 * 1024 * 1024

export const forwardStep: Method<'voter', Parcel<Step>, Parcel<StepResponse>> = {
  kind: rpcKinds.etcdCall,
  target: 'voter',
  idempotency: ({ head }) => (head.kind === 'open' ? 'perishable' : 'once'),
  request: { encode: encodeParcel, decode: decodeParcel },
  response: { encode: encodeParcel, decode: decodeParcel },
}

function encodeParcel({ head, messages }: Parcel<Step | StepResponse>): Uint8Array {
  const parts = [utf8Encode(JSON.stringify(head)), ...messages]
  const writer = new ByteWriter(parts.reduce((bytes, { length }) => bytes + length + 8, 0))
  for (const part of parts) writer.sized(part)
  return writer.view()
}

/** The head comes from a node of this cluster, and is not checked further. */
function decodeParcel<Head extends Step | StepResponse>(bytes: Uint8Array): Parcel<Head> {
  const reader = new ByteReader(bytes)
  const head = objectOf(reader.sized()) as Head
  const messages: Uint8Array[] = []
  while (reader.remaining > 0) messages.push(reader.sized())
  return { head, messages }
}
