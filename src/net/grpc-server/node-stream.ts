import type { OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import type { CallStream } from '../grpc/index.ts'
import {
  type HeaderList,
  type Http2ErrorCode,
  http2Error,
  noHeaders,
  type StreamListener,
} from '../http2/index.ts'

/** gRPC clients ignore the date header. */
const responseOptions = { waitForTrailers: true, sendDate: false }
const trailersOnlyOptions = { endStream: true, sendDate: false }

/** Adapts a stream of node:http2 to the interface that calls use. */
export class NodeStream implements CallStream {
  readonly #stream: ServerHttp2Stream
  readonly #onSendError: (error: unknown) => void
  #listener: StreamListener | undefined
  #trailers: HeaderList = noHeaders

  /** `onSendError` is called when node:http2 refuses to send something. The stream is reset then. */
  constructor(stream: ServerHttp2Stream, onSendError: (error: unknown) => void) {
    this.#stream = stream
    this.#onSendError = onSendError
    // Resets and protocol errors of one stream also cause a close event, which the call handles.
    stream.on('error', () => undefined)
  }

  set listener(listener: StreamListener) {
    const stream = this.#stream
    this.#listener = listener
    stream.on('data', (bytes: Buffer) => listener.onData(bytes))
    stream.on('end', () => listener.onEnd())
    stream.on('drain', () => listener.onDrain())
    stream.on('close', () => {
      const code = stream.rstCode as Http2ErrorCode
      listener.onClose(code === http2Error.noError ? undefined : code)
    })
    // When a client resets a paused stream with NO_ERROR, the stream only closes after it was read to its end. So destroy it,
    // but in a later tick: node:http2 emits this event before it submits its own reset. A stream destroyed earlier stays open
    // for nghttp2, which then sends empty DATA frames in an endless loop as soon as another stream of the connection sends.
    stream.on('aborted', () => process.nextTick(() => stream.destroy()))
  }

  get isRemoteEnded(): boolean {
    return this.#stream.readableEnded
  }

  get hasHeaders(): boolean {
    return this.#stream.headersSent
  }

  get pendingBytes(): number {
    return this.#stream.writableLength
  }

  sendHeaders(headers: HeaderList, _isConstant: boolean, isEnd: boolean): void {
    this.#send((stream) => {
      if (!isEnd) stream.on('wantTrailers', () => this.#sendTrailers())
      stream.respond(objectOf(headers), isEnd ? trailersOnlyOptions : responseOptions)
      if (isEnd) this.#endLocal()
    })
  }

  write(bytes: Uint8Array): void {
    this.#send((stream) => stream.write(bytes))
  }

  end(trailers: HeaderList): void {
    this.#trailers = trailers
    this.#send((stream) => stream.end())
  }

  reset(code: Http2ErrorCode): void {
    if (this.#isOpen) this.#stream.close(code)
  }

  pause(): void {
    this.#stream.pause()
  }

  resume(): void {
    this.#stream.resume()
  }

  get #isOpen(): boolean {
    return !this.#stream.destroyed && !this.#stream.closed
  }

  #sendTrailers(): void {
    this.#send((stream) => {
      stream.sendTrailers(objectOf(this.#trailers))
      this.#endLocal()
    })
  }

  #endLocal(): void {
    if (this.isRemoteEnded) return
    // Read the rest of the request, or its end would never be reported.
    this.#stream.resume()
    this.#listener?.onLocalEnd()
  }

  #send(run: (stream: ServerHttp2Stream) => void): void {
    if (!this.#isOpen) return
    try {
      run(this.#stream)
    } catch (error) {
      this.#onSendError(error)
      this.reset(http2Error.internalError)
    }
  }
}

function objectOf({ fields }: HeaderList): OutgoingHttpHeaders {
  const object: OutgoingHttpHeaders = {}
  for (let i = 0; i < fields.length; i += 2) object[fields[i] as string] = fields[i + 1]
  return object
}
