/**
 * Calls gRPC services in the same process, without a transport. Messages reach the other side at once. The caller simulates
 * the network in between: delays, dead servers, clients that disconnect.
 */
import { assert } from '../../../base/util/index.ts'
import {
  type GrpcError,
  type GrpcServices,
  type GrpcStream,
  type GrpcStreamHandlers,
  type GrpcUnaryCall,
  grpcStatus,
  type Metadata,
  type UnaryResponse,
  wholeResponse,
} from '../../../net/grpc/index.ts'
import type { CallTerms } from '../cluster/index.ts'

/** Buffer limit for a client that does not read. Beyond it the server is asked to pause. */
const streamBufferBytesMax = 4_096

class Call implements GrpcUnaryCall {
  readonly path: string
  readonly metadata: Metadata
  readonly peer = 'simulated client'
  readonly timeoutMs: number | undefined
  /** The simulated client always reads its response. */
  readonly hasSendCapacity = true
  isCancelled = false
  #callbacks: (() => void)[] = []
  readonly #trailers: Map<string, string> | undefined

  constructor(
    path: string,
    metadata: Metadata,
    timeoutMs: number | undefined,
    trailers?: Map<string, string>,
  ) {
    this.#trailers = trailers
    this.path = path
    this.metadata = metadata
    this.timeoutMs = timeoutMs
  }

  onCancel(callback: () => void): void {
    this.#callbacks.push(callback)
  }

  onSendCapacity(callback: () => void): void {
    callback()
  }

  setTrailer(name: string, value: string): void {
    this.#trailers?.set(name, value)
  }

  cancelled(): void {
    if (this.isCancelled) return
    this.isCancelled = true
    for (const callback of this.#callbacks) callback()
  }
}

/** Makes a unary call, and adds the trailers of its success to `trailers`. Rejects with the handler's `GrpcError`. */
export async function callUnary(
  services: GrpcServices,
  path: string,
  message: Uint8Array,
  metadata: Metadata,
  terms: CallTerms,
  trailers?: Map<string, string>,
): Promise<Uint8Array> {
  const method = services.get(path)
  assert(method?.kind === 'unary', () => `${path} is a unary method`)
  const call = new Call(path, metadata, terms.timeoutMs, trailers)
  terms.onCancel(() => call.cancelled())
  return wholeResponse(await method.handle(message, call))
}

export interface StreamClient {
  onMessage(message: Uint8Array): void
  /** `error` is undefined if the server ended the stream without one. Not called after `cancel`. */
  onEnd(error: GrpcError | undefined): void
}

/** One bidirectional stream. `later` runs a callback as a separate event. */
export class InProcessStream implements GrpcStream {
  readonly path: string
  readonly metadata: Metadata
  readonly peer = 'simulated client'
  readonly timeoutMs: number | undefined
  readonly #call: Call
  readonly #client: StreamClient
  readonly #later: (callback: () => void) => void
  #handlers: GrpcStreamHandlers | undefined
  #isOver = false
  /** Messages that wait until the server, or the client, reads again. */
  #toServer: Uint8Array[] = []
  #toClient: Uint8Array[] = []
  #isServerReading = true
  #isClientReading = true
  #isDrainDue = false

  constructor(
    services: GrpcServices,
    {
      path,
      metadata,
      timeoutMs,
    }: { readonly path: string; readonly metadata: Metadata; readonly timeoutMs?: number },
    client: StreamClient,
    later: (callback: () => void) => void,
  ) {
    const method = services.get(path)
    assert(method?.kind === 'stream', () => `${path} is a streaming method`)
    this.path = path
    this.metadata = metadata
    this.timeoutMs = timeoutMs
    this.#call = new Call(path, metadata, timeoutMs)
    this.#client = client
    this.#later = later
    method.handle(this)
  }

  // ---- the client's side -----------------------------------------------------------------------------------------

  write(message: Uint8Array): void {
    if (this.#isOver) return
    if (this.#isServerReading && this.#toServer.length === 0) this.#handlers?.onMessage(message)
    else this.#toServer.push(message)
  }

  halfClose(): void {
    if (!this.#isOver) this.#handlers?.onHalfClose()
  }

  setReading(isReading: boolean): void {
    this.#isClientReading = isReading
    if (!isReading || this.#isOver) return
    for (const message of this.#toClient.splice(0)) this.#client.onMessage(message)
    if (!this.#isDrainDue) return
    this.#isDrainDue = false
    this.#later(() => {
      if (!this.#isOver) this.#handlers?.onDrain()
    })
  }

  cancel(): void {
    if (this.#isOver) return
    this.#call.cancelled()
    this.#close()
  }

  // ---- the server's side -----------------------------------------------------------------------------------------

  get isCancelled(): boolean {
    return this.#call.isCancelled
  }

  get bufferedBytes(): number {
    return this.#toClient.reduce((sum, message) => sum + message.length, 0)
  }

  onCancel(callback: () => void): void {
    this.#call.onCancel(callback)
  }

  setTrailer(): void {}

  setHandlers(handlers: GrpcStreamHandlers): void {
    this.#handlers = handlers
    if (this.#isOver) this.#close()
  }

  send(response: UnaryResponse): boolean {
    const message = wholeResponse(response)
    assert(!this.#isOver || this.isCancelled, 'the server sends nothing after it ended the stream')
    if (this.#isOver) return true
    if (this.#isClientReading) {
      this.#client.onMessage(message)
      return true
    }
    this.#toClient.push(message)
    this.#isDrainDue = this.bufferedBytes > streamBufferBytesMax
    return !this.#isDrainDue
  }

  end(): void {
    this.#finish(undefined)
  }

  fail(error: GrpcError): void {
    this.#finish(error)
  }

  pauseReading(): void {
    this.#isServerReading = false
  }

  resumeReading(): void {
    this.#isServerReading = true
    this.#later(() => {
      while (this.#isServerReading && !this.#isOver && this.#toServer.length > 0) {
        this.#handlers?.onMessage(this.#toServer.shift() as Uint8Array)
      }
    })
  }

  #finish(error: GrpcError | undefined): void {
    if (this.#isOver) return
    for (const message of this.#toClient.splice(0)) this.#client.onMessage(message)
    this.#close()
    this.#client.onEnd(error)
  }

  #close(): void {
    this.#isOver = true
    const handlers = this.#handlers
    this.#handlers = undefined
    handlers?.onClose()
  }
}

/** Describes why a stream ended. The client logs it when it opens the next one. */
export function endingText(error: GrpcError | undefined): string {
  if (error === undefined) return 'the server ended the stream'
  const status = Object.entries(grpcStatus).find(([, value]) => value === error.status)
  return `${status?.[0]}: ${error.message}`
}
