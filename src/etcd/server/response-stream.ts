import type { GrpcCall, GrpcStream, GrpcStreamHandlers, UnaryResponse } from '../../net/grpc/index.ts'
import type { StreamService } from './methods.ts'

type Serve = (request: Uint8Array, responses: ResponseStream) => Promise<void>

/** Serves a method with one request and many responses. The stream ends when the promise of `serve` does. */
export function serverStreaming(serve: Serve): StreamService {
  return (stream, fail) => new ResponseStream(stream, serve, fail)
}

/** The responses of one call. `send` waits for slow clients, so at most one response more than the send buffer is in memory. */
export class ResponseStream implements Partial<GrpcStreamHandlers> {
  readonly #stream: GrpcStream
  readonly #serve: Serve
  readonly #fail: (error: unknown) => void
  #isStarted = false
  #isClosed = false
  #resume: (() => void) | undefined
  #closeCallback: (() => void) | undefined

  constructor(stream: GrpcStream, serve: Serve, fail: (error: unknown) => void) {
    this.#stream = stream
    this.#serve = serve
    this.#fail = fail
  }

  get call(): GrpcCall {
    return this.#stream
  }

  /** True once the call has ended. `send` then does nothing. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Calls `callback` when the call ends, however it ends. */
  whenClosed(callback: () => void): void {
    this.#closeCallback = callback
  }

  /** Resolves when the client has read enough for the next response, or the call has ended. */
  async send(message: UnaryResponse): Promise<void> {
    if (this.#isClosed || this.#stream.send(message)) return
    await new Promise<void>((resolve) => {
      this.#resume = resolve
    })
  }

  /** Ends the call with an error. */
  fail(error: unknown): void {
    this.#fail(error)
  }

  onMessage(request: Uint8Array): void {
    if (this.#isStarted) return
    this.#isStarted = true
    this.#serve(request, this).then(() => {
      if (!this.#isClosed) this.#stream.end()
    }, this.#fail)
  }

  onDrain(): void {
    this.#resume?.()
    this.#resume = undefined
  }

  onClose(): void {
    this.#isClosed = true
    this.onDrain()
    this.#closeCallback?.()
  }
}
