import { assert, ErrorWithoutStack, emptyBytes } from '../../base/util/index.ts'
import {
  ConnectionError,
  copiedBytesMax,
  FrameWriter,
  frameBytesMax,
  type Http2ErrorCode,
  http2Error,
  initialWindowBytes,
  windowBytesMax,
} from './frame.ts'
import { type HeaderList, HpackEncoder } from './hpack.ts'

/** Events of a stream. They are called synchronously, from the method that causes them, and must not throw. */
export interface StreamListener {
  /** `bytes` is a view on the received memory: copy what you keep. */
  onData(bytes: Uint8Array): void
  /** The client has ended its request. It may still read the response. */
  onEnd(): void
  /** All written bytes have been sent. Only called after `write` returned false. */
  onDrain(): void
  /** The whole response has been sent, but the client has not ended its request. */
  onLocalEnd(): void
  /** Called exactly once, last. `code` is set if a side reset the stream, and is `cancel` if the connection ended. */
  onClose(code: Http2ErrorCode | undefined): void
}

/** The end of a response. It is sent after the data before it. */
interface Ending {
  readonly trailers: HeaderList
  readonly isConstant: boolean
}

/** One request and its response. Calls after the end of the stream have no effect. */
export class ServerStream {
  readonly id: number
  readonly #sender: Sender
  #listener: StreamListener | undefined
  /** Response bytes that wait for a window or the socket. Entries before `#pendingFirst` have been sent. */
  #pending: Uint8Array[] = []
  #pendingFirst = 0
  #pendingBytes = 0
  #ending: Ending | undefined
  #hasHeaders = false
  #wantsDrain = false
  #receiveWindow: number
  /** The DATA bytes received since the last WINDOW_UPDATE of this stream. */
  #consumedBytes = 0
  #isPaused = false
  /** The last frame of the request is being handled, or has been. */
  #hasLastFrame = false
  #isRemoteEnded = false
  #isLocalEnded = false
  #isClosed = false
  /** Bytes that may be sent. Negative after the client has made its initial window smaller. */
  sendWindow: number
  /** Bytes that `content-length` announces and that have not arrived. Undefined: there is no such header. */
  expectedBytes: number | undefined

  constructor(id: number, sender: Sender, receiveWindow: number) {
    this.id = id
    this.#sender = sender
    this.sendWindow = sender.streamWindowBytes
    this.#receiveWindow = receiveWindow
  }

  /** Must be set while `onRequest` runs. */
  set listener(listener: StreamListener) {
    this.#listener = listener
  }

  get isRemoteEnded(): boolean {
    return this.#isRemoteEnded
  }

  get isLocalEnded(): boolean {
    return this.#isLocalEnded
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  get hasHeaders(): boolean {
    return this.#hasHeaders
  }

  /** Response bytes that have not been sent. */
  get pendingBytes(): number {
    return this.#pendingBytes
  }

  /** `isConstant`: this object is sent repeatedly, so HPACK can refer to it by index. */
  sendHeaders(headers: HeaderList, isConstant: boolean, isEnd: boolean): void {
    if (this.#isClosed) return
    assert(!this.#hasHeaders, 'a response has headers once')
    this.#hasHeaders = true
    this.#sender.headers(this, headers, isConstant, isEnd)
  }

  /** Do not change `bytes` afterwards. Returns false if some of them wait; `onDrain` follows when all are sent. */
  write(bytes: Uint8Array): boolean {
    if (this.#isClosed || this.#ending !== undefined) return true
    assert(this.#hasHeaders, 'a response begins with its headers')
    if (bytes.length > 0) {
      this.#pending.push(bytes)
      this.#pendingBytes += bytes.length
      this.#sender.pending(this, bytes.length)
    }
    this.#wantsDrain = this.#pendingBytes > 0
    return !this.#wantsDrain
  }

  /** Sends a copy of both parts, if they are small and need not wait. Otherwise it returns false, and has sent nothing. */
  tryWrite(head: Uint8Array, body: Uint8Array): boolean {
    const isFree =
      !this.#isClosed && this.#hasHeaders && this.#ending === undefined && this.#pendingBytes === 0
    return isFree && this.#sender.tryData(this, head, body)
  }

  end(trailers: HeaderList, isConstant: boolean): void {
    if (this.#isClosed || this.#ending !== undefined) return
    assert(this.#hasHeaders, 'a response begins with its headers')
    this.#ending = { trailers, isConstant }
    this.#sender.pending(this, 0)
  }

  reset(code: Http2ErrorCode): void {
    if (!this.#isClosed) this.#sender.reset(this, code)
  }

  /** Stops updating the window. The client can still send what its window allows. */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#updateWindowIfDue()
  }

  // ---- for the connection -------------------------------------------------------------------------------------

  get ending(): Ending | undefined {
    return this.#ending
  }

  /** Removes and returns up to `bytesMax` pending bytes, all from one piece. */
  takePending(bytesMax: number): Uint8Array {
    const piece = this.#pending[this.#pendingFirst]
    assert(piece !== undefined, 'the stream has pending bytes')
    const taken = piece.length <= bytesMax ? piece : piece.subarray(0, bytesMax)
    if (taken === piece) {
      this.#pending[this.#pendingFirst++] = emptyBytes
      if (this.#pendingFirst === this.#pending.length) {
        this.#pending = []
        this.#pendingFirst = 0
      }
    } else {
      this.#pending[this.#pendingFirst] = piece.subarray(bytesMax)
    }
    this.#pendingBytes -= taken.length
    return taken
  }

  /** `frameBytes` includes the padding, which counts for the window. */
  receive(bytes: Uint8Array, frameBytes: number, isLast: boolean): void {
    if (frameBytes > this.#receiveWindow) {
      throw new StreamError(http2Error.flowControlError, this, 'more data than the window allows')
    }
    this.#receiveWindow -= frameBytes
    this.#consumedBytes += frameBytes
    if (this.expectedBytes !== undefined) {
      this.expectedBytes -= bytes.length
      if (this.expectedBytes < 0)
        throw new StreamError(http2Error.protocolError, this, 'more data than content-length')
    }
    this.#hasLastFrame = isLast
    if (bytes.length > 0) this.#listener?.onData(bytes)
    this.#updateWindowIfDue()
  }

  endRemote(): void {
    if (this.expectedBytes !== undefined && this.expectedBytes > 0) {
      throw new StreamError(http2Error.protocolError, this, 'less data than content-length')
    }
    this.#hasLastFrame = true
    this.#isRemoteEnded = true
    this.#listener?.onEnd()
  }

  endLocal(): void {
    this.#isLocalEnded = true
    if (!this.#hasLastFrame) this.#listener?.onLocalEnd()
  }

  drained(): void {
    if (!this.#wantsDrain || this.#pendingBytes > 0) return
    this.#wantsDrain = false
    this.#listener?.onDrain()
  }

  close(code: Http2ErrorCode | undefined): void {
    if (this.#isClosed) return
    this.#isClosed = true
    if (this.#pendingBytes > 0) this.#pending = []
    this.#pendingFirst = 0
    this.#pendingBytes = 0
    this.#listener?.onClose(code)
  }

  #updateWindowIfDue(): void {
    if (this.#isPaused || this.#isRemoteEnded || this.#isClosed) return
    // Wait until half of the window is used. Updates are rare then, and a client that sends continuously never waits.
    if (this.#consumedBytes === 0 || this.#consumedBytes < this.#receiveWindow) return
    const bytes = this.#consumedBytes
    this.#consumedBytes = 0
    this.#receiveWindow += bytes
    this.#sender.windowUpdate(this, bytes)
  }
}

/** Thrown when the client broke the rules of one stream. Only that stream is reset (section 5.4.2). */
export class StreamError extends ErrorWithoutStack {
  override readonly name = 'StreamError'
  readonly code: Http2ErrorCode
  readonly stream: ServerStream

  constructor(code: Http2ErrorCode, stream: ServerStream, message: string) {
    super(message)
    this.code = code
    this.stream = stream
  }
}

// ---- sending --------------------------------------------------------------------------------------------------

/** Encoded frames that may wait for the socket. Further response bytes wait in their streams. */
const outputBytesMax = 256 * 1024

export interface SenderEvents {
  /** There are bytes to take, or more bytes wait in the streams. */
  output(): void
  /** The last frame of a response is in the output. */
  localEnded(stream: ServerStream): void
  /** An RST_STREAM is in the output. */
  reset(stream: ServerStream, code: Http2ErrorCode): void
}

/** Created with the first response. */
interface ResponseState {
  readonly encoder: HpackEncoder
  /** Streams with bytes to send and an open window, in the order in which they send next. */
  readonly queue: Set<ServerStream>
  /** Streams that only have their trailers to send. */
  readonly ending: Set<ServerStream>
}

/**
 * Decides when response bytes are sent, given the windows of the client and the state of the socket.
 *
 * A write that fits is sent at once. The rest waits in its stream, and the waiting streams alternate: each sends one frame at
 * a time, so a large response does not block a small one.
 */
export class Sender {
  readonly output: FrameWriter = new FrameWriter()
  readonly #events: SenderEvents
  #responseState: ResponseState | undefined
  /** Sum of the pending bytes of all streams. */
  #pendingBytes = 0
  #window = initialWindowBytes
  #streamWindowBytes = initialWindowBytes
  #isBlocked = false
  #dataFrameCount = 0

  constructor(events: SenderEvents) {
    this.#events = events
  }

  /** Initial send window of a new stream. */
  get streamWindowBytes(): number {
    return this.#streamWindowBytes
  }

  allowTable(bytes: number): void {
    this.#responses.encoder.allowTable(bytes)
  }

  /** The socket accepts no more for now. */
  block(): void {
    this.#isBlocked = true
  }

  unblock(): void {
    this.#isBlocked = false
    this.pump()
  }

  headers(stream: ServerStream, headers: HeaderList, isConstant: boolean, isEnd: boolean): void {
    this.#writeHeaders(stream, headers, isConstant, isEnd)
    this.#events.output()
  }

  reset(stream: ServerStream, code: Http2ErrorCode): void {
    this.output.rstStream(stream.id, code)
    this.#events.reset(stream, code)
    this.#events.output()
  }

  /** Tells the client that it may send `bytes` more on this stream. */
  windowUpdate(stream: ServerStream, bytes: number): void {
    this.output.windowUpdate(stream.id, bytes)
    this.#events.output()
  }

  #writeHeaders(stream: ServerStream, headers: HeaderList, isConstant: boolean, isEnd: boolean): void {
    const { encoder } = this.#responses
    const block = isConstant ? encoder.encodeConstant(headers) : encoder.encode(headers)
    this.output.headers(stream.id, block, isEnd)
    if (isEnd) this.#events.localEnded(stream)
  }

  get pendingBytes(): number {
    return this.#pendingBytes
  }

  /** DATA frames sent so far. */
  get dataFrameCount(): number {
    return this.#dataFrameCount
  }

  /** Records that the stream has `bytes` more to send, or its end, and sends what fits. */
  pending(stream: ServerStream, bytes: number): void {
    this.#pendingBytes += bytes
    const { queue, ending } = this.#responses
    if (queue.size + ending.size === 0 || (!queue.has(stream) && !ending.has(stream))) {
      this.#writeFrames(stream, Number.POSITIVE_INFINITY)
      this.#enqueue(stream)
    }
    if (this.output.size > 0 || stream.pendingBytes > 0) this.#events.output()
  }

  /** See `ServerStream.tryWrite`. */
  tryData(stream: ServerStream, head: Uint8Array, body: Uint8Array): boolean {
    const size = head.length + body.length
    if (!this.#mayWrite || size > Math.min(stream.sendWindow, this.#window, copiedBytesMax)) return false
    stream.sendWindow -= size
    this.#window -= size
    this.output.copiedData(stream.id, head, body)
    this.#dataFrameCount++
    this.#events.output()
    return true
  }

  /** Sends as much as the windows and the socket allow. */
  pump(): void {
    if (this.#responseState !== undefined) {
      // Trailers need no window.
      this.#alternate(this.#responseState.ending, () => this.#mayWrite)
      // Each step sends a frame or removes a stream from the queue, so the loop ends. Skip it while the connection's window
      // is closed: the client could make it run for every WINDOW_UPDATE of a stream.
      this.#alternate(this.#responseState.queue, () => this.#mayWrite && this.#window > 0)
    }
    if (this.output.size > 0) this.#events.output()
  }

  /** Drops a closed stream and its pending bytes. */
  forget(stream: ServerStream): void {
    const state = this.#responseState
    // A Set would compute a hash for the stream even if it is empty.
    if (state !== undefined && state.queue.size + state.ending.size > 0) {
      state.queue.delete(stream)
      state.ending.delete(stream)
    }
    this.#pendingBytes -= stream.pendingBytes
  }

  /** Applies a WINDOW_UPDATE of the connection (section 6.9.1). */
  growWindow(increment: number): void {
    if (increment === 0) throw new ConnectionError(http2Error.protocolError, 'WINDOW_UPDATE of 0 bytes')
    this.#window += increment
    if (this.#window > windowBytesMax) throw windowTooLarge()
    this.pump()
  }

  growStreamWindow(stream: ServerStream, increment: number): void {
    if (increment === 0) throw new StreamError(http2Error.protocolError, stream, 'WINDOW_UPDATE of 0 bytes')
    stream.sendWindow += increment
    if (stream.sendWindow > windowBytesMax) {
      throw new StreamError(http2Error.flowControlError, stream, 'flow-control window above 2^31 - 1')
    }
    this.#enqueue(stream)
    this.pump()
  }

  /** The client's INITIAL_WINDOW_SIZE changes the windows of all open streams, even to below zero (section 6.9.2). */
  moveStreamWindows(bytes: number, streams: Iterable<ServerStream>): void {
    const difference = bytes - this.#streamWindowBytes
    this.#streamWindowBytes = bytes
    for (const stream of streams) {
      stream.sendWindow += difference
      if (stream.sendWindow > windowBytesMax) throw windowTooLarge()
      this.#enqueue(stream)
    }
  }

  #alternate(queue: Set<ServerStream>, mayContinue: () => boolean): void {
    while (mayContinue()) {
      const { value: stream } = queue.values().next()
      if (stream === undefined) return
      queue.delete(stream)
      this.#writeFrames(stream, 1)
      this.#enqueue(stream)
      stream.drained()
    }
  }

  get #responses(): ResponseState {
    this.#responseState ??= { encoder: new HpackEncoder(), queue: new Set(), ending: new Set() }
    return this.#responseState
  }

  get #mayWrite(): boolean {
    return !this.#isBlocked && this.output.size < outputBytesMax
  }

  #enqueue(stream: ServerStream): void {
    if (stream.isClosed) return
    const canSend = stream.pendingBytes > 0 && stream.sendWindow > 0
    const canEnd = stream.pendingBytes === 0 && stream.ending !== undefined && !stream.isLocalEnded
    if (canSend) this.#responses.queue.add(stream)
    else if (canEnd) this.#responses.ending.add(stream)
  }

  #writeFrames(stream: ServerStream, frameCountMax: number): void {
    if (stream.isClosed || !this.#mayWrite) return
    for (let count = 0; count < frameCountMax && stream.pendingBytes > 0; count++) {
      const room = Math.min(stream.sendWindow, this.#window, frameBytesMax)
      if (room <= 0 || !this.#mayWrite) return
      const piece = stream.takePending(room)
      this.#pendingBytes -= piece.length
      stream.sendWindow -= piece.length
      this.#window -= piece.length
      this.output.data(stream.id, piece, false)
      this.#dataFrameCount++
    }
    const { ending } = stream
    if (ending === undefined || stream.pendingBytes > 0 || stream.isLocalEnded) return
    this.#writeHeaders(stream, ending.trailers, ending.isConstant, true)
  }
}

function windowTooLarge(): ConnectionError {
  return new ConnectionError(http2Error.flowControlError, 'flow-control window above 2^31 - 1')
}
