import { ByteReader, ByteWriter, utf8Encode } from '../../base/util/index.ts'
import { objectOf } from '../../cluster/catalog/index.ts'
import type { GrpcStatus } from '../../net/grpc/index.ts'

/** Each step and each response is `sized JSON | sized gRPC message...`. */

type Pairs = readonly (readonly [string, string])[]

/** The call, as its client made it. */
export interface Opening {
  readonly path: string
  readonly metadata: Pairs
  readonly peer: string
  readonly clientName?: string | undefined
  readonly timeoutMs?: number | undefined
  /** The voter refuses the call without a leader, because another voter may have one. */
  readonly prefersLeader: boolean
  /** The data node understands `restBytes`. */
  readonly acceptsParts?: boolean
  /**
   * A unary call begins only with its first `read`. So an opening that has waited at a paused voter does nothing if the data node
   * has given up meanwhile. Builds without this field begin at once.
   */
  readonly isDeferred?: boolean
}

/** The opening of a unary call has its request. Unless it is deferred, it is also the first `read`. */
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
  /** The last message is incomplete: so many more of its bytes begin the next responses. */
  readonly restBytes?: number | undefined
  /** After `send`: the service has not taken all messages yet. */
  readonly isPaused?: boolean
}

export interface Parcel<Head> {
  readonly head: Head
  readonly messages: readonly Uint8Array[]
}

/** Begins the text of the error `unimplemented` if it is final. A voter that is starting has that code too. */
export const noMethodText = 'the voter has no method'
/** A voter holds a step for at most this long. */
export const stepWaitMs = 5_000
/** Beyond this, the sender of a stream's messages waits. */
export const bufferBytesMax: number = 256 * 1024
/** The messages of one response to a `read`. An RPC of this size travels whole. */
export const parcelBytesMax: number = 3 * 1024 * 1024

export function encodeParcel(head: Step | StepResponse, messages: readonly Uint8Array[] = []): Uint8Array {
  const parts = [utf8Encode(JSON.stringify(head)), ...messages]
  const writer = new ByteWriter(parts.reduce((bytes, { length }) => bytes + length + 8, 0))
  for (const part of parts) writer.sized(part)
  return writer.view()
}

/** The head comes from a node of this cluster, and is not checked further. */
export function decodeParcel<Head extends Step | StepResponse>(bytes: Uint8Array): Parcel<Head> {
  const reader = new ByteReader(bytes)
  const head = objectOf(reader.sized()) as Head
  const messages: Uint8Array[] = []
  while (reader.remaining > 0) messages.push(reader.sized())
  return { head, messages }
}
