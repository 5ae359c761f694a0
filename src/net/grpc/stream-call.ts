import { assert } from '../../base/util/index.ts'
import type { Call, CallReader, MethodCounts, OpenStream } from './call.ts'
import { MessageDecoder, type MessageLimits, ownBytes, sizeOf } from './framing.ts'
import {
  type CallMetadata,
  type GrpcError,
  type GrpcStream,
  type GrpcStreamHandlers,
  grpcStatus,
  type UnaryResponse,
} from './service.ts'

/** Memory that a stored piece needs besides its bytes. A client may send single bytes. */
const pieceOverheadBytes = 256

interface StreamCallParts {
  readonly call: Call
  readonly limits: MessageLimits
  readonly sendBufferBytesMax: number
  /** The streaming calls of the connection. This call is in it from `setHandlers` until it closes. */
  readonly open: Set<OpenStream>
  readonly counts: MethodCounts
  readonly isEndless: boolean
}

/**
 * A streaming call. Its handlers run one at a time, and an error thrown by a handler ends the call with INTERNAL.
 *
 * While the stream is paused, decoded messages wait, and so does a half-close behind them.
 */
export class StreamCall implements GrpcStream, CallReader, OpenStream {
  readonly #call: Call
  readonly #open: Set<OpenStream>
  readonly #decoder: MessageDecoder
  readonly #sendBufferBytesMax: number
  readonly #counts: MethodCounts
  readonly #isEndless: boolean
  #handlers: GrpcStreamHandlers | undefined
  /** The chunks that were received while the stream is paused. The stream's flow-control window limits their size. */
  #received: Uint8Array[] = []
  #receivedBytes = 0
  #isPaused = false
  #isDelivering = false
  #hasEnded = false
  #isHalfCloseDelivered = false
  #isSendBlocked = false

  constructor({ call, limits, sendBufferBytesMax, open, counts, isEndless }: StreamCallParts) {
    this.#call = call
    this.#open = open
    this.#decoder = new MessageDecoder(limits)
    this.#sendBufferBytesMax = sendBufferBytesMax
    this.#counts = counts
    this.#isEndless = isEndless
  }

  get path(): string {
    return this.#call.path
  }

  get clientName(): string | undefined {
    return this.#call.clientName
  }

  get peer(): string {
    return this.#call.peer
  }

  get metadata(): CallMetadata {
    return this.#call.metadata
  }

  get timeoutMs(): number | undefined {
    return this.#call.timeoutMs
  }

  get isCancelled(): boolean {
    return this.#call.isCancelled
  }

  onCancel(callback: () => void): void {
    this.#call.onCancel(callback)
  }

  setTrailer(name: string, value: string): void {
    this.#call.setTrailer(name, value)
  }

  get hasHandlers(): boolean {
    return this.#handlers !== undefined
  }

  setHandlers(handlers: GrpcStreamHandlers): void {
    assert(this.#handlers === undefined, 'handlers of a stream are set once')
    this.#handlers = handlers
    this.#open.add(this)
  }

  send(message: UnaryResponse): boolean {
    this.#counts.all.sentBytes += sizeOf(message)
    if (this.#call.isFinished) return true
    this.#call.send(message)
    this.#isSendBlocked = this.bufferedBytes > this.#sendBufferBytesMax
    return !this.#isSendBlocked
  }

  get bufferedBytes(): number {
    return this.#call.stream.pendingBytes
  }

  end(): void {
    this.#call.finish(grpcStatus.ok, '')
  }

  fail(error: GrpcError): void {
    this.#call.fail(error)
  }

  pauseReading(): void {
    this.#isPaused = true
    this.#call.stream.pause()
  }

  resumeReading(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    // Deliver in a new turn, because the caller may be in the middle of a handler.
    this.#call.defer(() => {
      this.#deliver()
      if (!this.#isPaused) this.#call.stream.resume()
    })
  }

  // ---- from the call ------------------------------------------------------------------------------------------

  onData(bytes: Uint8Array): void {
    this.#received.push(this.#isPaused ? ownBytes(bytes) : bytes)
    this.#receivedBytes += pieceOverheadBytes + bytes.length
    this.#deliver()
  }

  onEnd(): void {
    this.#hasEnded = true
    this.#deliver()
  }

  onDrain(): void {
    if (!this.#isSendBlocked) return
    this.#isSendBlocked = false
    this.#guard((handlers) => handlers.onDrain())
  }

  drop(): void {
    this.#received = []
    this.#receivedBytes = 0
    this.#decoder.drop()
  }

  /**
   * Ends the call, unless its client has half-closed and its response is finite: that call may complete. Any other could stay
   * open for ever.
   */
  shutDown(): void {
    if (!this.#hasEnded || this.#isEndless) this.#call.shutDown()
  }

  onClose(): void {
    this.#open.delete(this)
    this.#counts.end(this.#call.status ?? grpcStatus.cancelled, this.#call.ageMs)
    try {
      this.#handlers?.onClose(this.#call.status)
    } catch (error) {
      this.#call.logError(error)
    }
  }

  #deliver(): void {
    if (this.#isDelivering) return
    this.#isDelivering = true
    while (!this.#isPaused && !this.#call.isFinished) {
      const message = this.#nextMessage()
      if (message !== undefined) {
        this.#counts.all.receivedBytes += message.length
        this.#guard((handlers) => handlers.onMessage(message))
        continue
      }
      const bytes = this.#received.shift()
      if (bytes === undefined) break
      this.#receivedBytes -= pieceOverheadBytes + bytes.length
      this.#decoder.push(bytes)
    }
    this.#isDelivering = false
    if (this.#call.isFinished) this.drop()
    else this.#call.setBufferedBytes(this.#receivedBytes + this.#decoder.bufferedBytes)
    if (this.#hasEnded && !this.#isPaused && !this.#isHalfCloseDelivered && !this.#call.isFinished) {
      this.#isHalfCloseDelivered = true
      this.#guard((handlers) => handlers.onHalfClose())
    }
  }

  #nextMessage(): Uint8Array | undefined {
    try {
      return this.#decoder.next()
    } catch (error) {
      this.#call.fail(error)
      return undefined
    }
  }

  #guard(run: (handlers: GrpcStreamHandlers) => void): void {
    assert(this.#handlers !== undefined, 'a stream has handlers before its first event')
    try {
      run(this.#handlers)
    } catch (error) {
      this.#call.fail(error)
    }
  }
}
