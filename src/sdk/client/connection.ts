import type { Socket } from 'node:net'
import { ErrorWithoutStack, utf8Decode } from '../../base/util/index.ts'
import { frameMessage, grpcStatus, MessageDecoder } from '../../net/grpc/index.ts'
import {
  ConnectionError,
  clientPreface,
  FrameReader,
  FrameWriter,
  frameBytesMax,
  frameFlag,
  frameType,
  type HeaderList,
  HpackDecoder,
  HpackEncoder,
  http2Error,
  initialWindowBytes,
  readU16,
  readU31,
  readU32,
  settingId,
  settingsAck,
  windowBytesMax,
} from '../../net/http2/index.ts'
import { type CallEnd, endOfTrailers, endWithoutTrailers, lost } from './call-end.ts'
import { Liveness, type PingPace } from './liveness.ts'

/** Bytes that the server may send ahead for one call. */
const streamWindowBytes = 1024 * 1024
/** The largest message that the client accepts. A list of all keys of a large store is one message. */
const messageBytesMax = 1024 * 1024 * 1024
const headerListBytesMax = 64 * 1024
/** The limit of calls per connection, including those that wait for a stream. */
const callCountMax = 100_000
const tooManyCalls: CallEnd = {
  kind: 'status',
  status: grpcStatus.resourceExhausted,
  text: 'etcdserver: too many requests',
  detail: `${callCountMax} calls of this client are pending`,
  outcome: 'none',
}
/** The connection takes no more calls after this stream id. The rest of the 31-bit ids is for calls that already wait. */
const streamIdMax = windowBytesMax - 2 * callCountMax
const messagePrefixBytes = 5

export interface CallHandlers {
  /** Gets each response. The bytes may be kept, but they are a view that keeps the whole socket chunk in memory. */
  onMessage(message: Uint8Array): void
  /** Called exactly once, as the last event, and never within `open`. */
  onEnd(end: CallEnd): void
}

export interface CallRequest {
  /** Equal calls should pass the same object, because the encoder caches its encoded form. */
  readonly headers: HeaderList
  readonly message: Uint8Array
  /** True for a streaming call that runs until the client cancels it. It ends as `lost` when the connection starts to close. */
  readonly isEndless: boolean
}

/** A call that is under way. */
export interface Call {
  /** Ends the call without another event. */
  cancel(): void
  /** Sends another request of an endless call. */
  send(message: Uint8Array): void
  /** While a call is paused, the server may send only the rest of its window. */
  setPaused(isPaused: boolean): void
}

/** The client side of one HTTP/2 connection with gRPC calls. Its socket never keeps the program alive. */
export class Connection {
  /** When the server last sent something. */
  receivedMs = 0
  readonly #socket: Socket
  readonly #closed: () => void
  readonly #reader = new FrameReader()
  readonly #output = new FrameWriter()
  readonly #encoder = new HpackEncoder()
  readonly #decoder = new HpackDecoder({ tableBytesMax: 4096, listBytesMax: headerListBytesMax })
  readonly #liveness: Liveness
  readonly #streams = new Map<number, Stream>()
  /** Calls that wait until the server allows another stream. */
  readonly #waiting = new Set<Stream>()
  /** Streams with bytes that wait for a window. */
  readonly #blocked = new Set<Stream>()
  #streamCountMax = Number.POSITIVE_INFINITY
  #nextStreamId = 1
  #sendWindow = initialWindowBytes
  #streamSendWindow = initialWindowBytes
  /** Bytes received since the last WINDOW_UPDATE of the connection. */
  #consumedBytes = 0
  /** The stream and flags of a header block that continues in the next frame. */
  #openBlock: { readonly streamId: number; readonly flags: number } | undefined
  readonly #ready = Promise.withResolvers<void>()
  #isReady = false
  #isFlushing = false
  #isLeaving = false
  #isClosed = false

  /** `socket` is connected. `closed` is called once, when no call can be started any more. */
  constructor(socket: Socket, closed: () => void, pace?: PingPace) {
    this.#socket = socket
    this.#closed = closed
    this.#liveness = new Liveness(
      (payload) => {
        this.#output.ping(payload, false)
        this.#flushLater()
      },
      (text) => this.#close(text),
      pace,
    )
    this.#output.constant(clientPreface)
    this.#output.settings([
      [settingId.enablePush, 0],
      [settingId.initialWindowSize, streamWindowBytes],
      [settingId.maxHeaderListSize, headerListBytesMax],
    ])
    this.#output.windowUpdate(0, windowBytesMax - initialWindowBytes)
    this.#flushLater()
    this.#ready.promise.catch(() => undefined)
    socket.on('data', (chunk: Buffer) => this.#receive(chunk))
    socket.on('error', (error) => this.#close(error.message))
    socket.on('end', () => this.#close('the server closed the connection'))
    socket.on('close', () => this.#close('the connection was closed'))
  }

  /** Resolves when the server has shown that it speaks HTTP/2. Otherwise the connection is closed. */
  async ready(timeoutMs: number): Promise<void> {
    const timer = setTimeout(() => this.#close(`no answer within ${timeoutMs} ms`), timeoutMs).unref()
    try {
      await this.#ready.promise
    } finally {
      clearTimeout(timer)
    }
  }

  /** False when the next call needs another connection. */
  get isUsable(): boolean {
    return !this.#isLeaving && !this.#isClosed
  }

  open(request: CallRequest, handlers: CallHandlers): Call {
    const stream = new Stream(request, handlers, {
      cancel: () => this.#cancel(stream),
      resume: () => this.#grant(stream),
      send: () => {
        if (!this.#streams.has(stream.id)) return
        this.#send(stream)
        this.#flushLater()
      },
    })
    if (this.#nextStreamId > streamIdMax) this.leave('all stream ids of the connection are used')
    const isFull = this.#streams.size + this.#waiting.size >= callCountMax
    if (isFull) process.nextTick(() => stream.end(tooManyCalls))
    else if (!this.isUsable) process.nextTick(() => stream.end(lost('the connection was closed', false)))
    else if (this.#streams.size < this.#streamCountMax) this.#start(stream)
    else this.#waiting.add(stream)
    return stream
  }

  /** Starts no more calls, and closes when those under way have ended. Endless calls end now. */
  leave(text: string): void {
    if (!this.isUsable) return
    this.#isLeaving = true
    this.#closed()
    for (const stream of this.#waiting) stream.end(lost(text, false))
    this.#waiting.clear()
    for (const stream of [...this.#streams.values()]) {
      if (stream.request.isEndless) this.#end(stream, lost(text, true))
    }
    this.#closeIfLeft()
  }

  close(): void {
    this.#close('the client was closed')
  }

  // ---- sending ---------------------------------------------------------------------------------------------------

  #start(stream: Stream): void {
    stream.id = this.#nextStreamId
    this.#nextStreamId += 2
    stream.sendWindow = this.#streamSendWindow
    this.#streams.set(stream.id, stream)
    const { headers, message, isEndless } = stream.request
    this.#liveness.started(isEndless)
    this.#output.headers(stream.id, this.#encoder.encodeConstant(headers), false)
    stream.unsent = frameMessage(message)
    this.#send(stream)
    this.#flushLater()
  }

  /** Sends as much as the windows allow. */
  #send(stream: Stream): void {
    while (stream.unsent !== undefined) {
      const { unsent } = stream
      const size = Math.min(unsent.length, frameBytesMax, this.#sendWindow, stream.sendWindow)
      if (size <= 0) {
        this.#blocked.add(stream)
        return
      }
      const isLast = size === unsent.length
      this.#output.data(
        stream.id,
        isLast ? unsent : unsent.subarray(0, size),
        isLast && !stream.request.isEndless,
      )
      this.#sendWindow -= size
      stream.sendWindow -= size
      stream.unsent = isLast ? stream.later?.shift() : unsent.subarray(size)
    }
    if (this.#blocked.size > 0) this.#blocked.delete(stream)
  }

  #sendBlocked(): void {
    for (const stream of this.#blocked) this.#send(stream)
    this.#flushLater()
  }

  /** Sends all frames of this turn with one write. The tick runs after the promises that the turn has settled. */
  #flushLater(): void {
    if (this.#isFlushing) return
    this.#isFlushing = true
    process.nextTick(() => {
      this.#isFlushing = false
      if (this.#isClosed) return
      const pieces = this.#output.take()
      if (pieces.length > 1) this.#socket.cork()
      for (const piece of pieces) this.#socket.write(piece)
      if (pieces.length > 1) this.#socket.uncork()
    })
  }

  #cancel(stream: Stream): void {
    this.#waiting.delete(stream)
    if (!this.#streams.has(stream.id)) return
    this.#output.rstStream(stream.id, http2Error.cancel)
    this.#flushLater()
    this.#remove(stream)
  }

  #remove(stream: Stream): void {
    this.#streams.delete(stream.id)
    this.#blocked.delete(stream)
    this.#liveness.ended(stream.request.isEndless)
    for (const waiting of this.#waiting) {
      if (this.#streams.size >= this.#streamCountMax) break
      this.#waiting.delete(waiting)
      this.#start(waiting)
    }
    this.#closeIfLeft()
  }

  #end(stream: Stream, end: CallEnd): void {
    this.#remove(stream)
    stream.end(end)
  }

  #closeIfLeft(): void {
    if (this.#isLeaving && this.#streams.size === 0) this.#close('the connection is no longer needed')
  }

  #close(text: string): void {
    if (this.#isClosed) return
    const wasUsable = this.isUsable
    this.#isClosed = true
    // With TLS 1.3, a server checks the client's certificate after the client has finished its handshake.
    const guess =
      'encrypted' in this.#socket
        ? 'need a client certificate that it trusts'
        : 'not speak HTTP/2, or only with TLS'
    this.#ready.reject(new Error(this.#isReady ? text : `${text}; it may ${guess}`))
    this.#liveness.stop()
    this.#socket.destroy()
    if (wasUsable) this.#closed()
    for (const stream of this.#waiting) stream.end(lost(text, false))
    for (const stream of this.#streams.values()) stream.end(lost(text, true))
    this.#waiting.clear()
    this.#streams.clear()
    this.#blocked.clear()
  }

  // ---- receiving -------------------------------------------------------------------------------------------------

  #receive(chunk: Buffer): void {
    this.#liveness.received()
    this.receivedMs = performance.now()
    // A plain Uint8Array: `slice` of a Buffer would not copy.
    this.#reader.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length))
    try {
      while (!this.#isClosed && this.#reader.next()) this.#frame()
    } catch (error) {
      if (!(error instanceof ErrorWithoutStack)) throw error
      this.#close(`the answer of the server is invalid: ${error.message}`)
    }
    if (this.#consumedBytes > windowBytesMax / 2) {
      this.#output.windowUpdate(0, this.#consumedBytes)
      this.#consumedBytes = 0
      this.#flushLater()
    }
  }

  #frame(): void {
    const { type, flags, streamId, payload } = this.#reader
    switch (type) {
      case frameType.data:
        this.#data(streamId, flags)
        break
      case frameType.headers:
        this.#headersFrame(streamId, flags)
        break
      case frameType.continuation:
        this.#continuation(flags, payload)
        break
      case frameType.rstStream:
        this.#reset(streamId, readU32(payload, 0))
        break
      case frameType.settings:
        if ((flags & frameFlag.ack) === 0) this.#settings(payload)
        break
      case frameType.ping:
        if ((flags & frameFlag.ack) !== 0) break
        this.#output.ping(payload, true)
        this.#flushLater()
        break
      case frameType.goAway:
        this.#goAway(payload)
        break
      case frameType.windowUpdate:
        this.#enlargeWindow(streamId, readU31(payload, 0))
    }
  }

  #headersFrame(streamId: number, flags: number): void {
    const block = this.#reader.unpaddedPayload()
    const fields = (flags & frameFlag.priority) === 0 ? block : block.subarray(5)
    if ((flags & frameFlag.endHeaders) !== 0) this.#headers(streamId, flags, this.#decoder.decode(fields))
    else {
      this.#openBlock = { streamId, flags }
      this.#decoder.decodePart(fields, false)
    }
  }

  #continuation(flags: number, payload: Uint8Array): void {
    const open = this.#openBlock
    if (open === undefined) {
      throw new ConnectionError(http2Error.protocolError, 'CONTINUATION without HEADERS')
    }
    const list = this.#decoder.decodePart(payload, (flags & frameFlag.endHeaders) !== 0)
    if (list === undefined) return
    this.#openBlock = undefined
    this.#headers(open.streamId, open.flags, list)
  }

  #reset(streamId: number, code: number): void {
    const stream = this.#streams.get(streamId)
    // A refused stream has not been processed (RFC 9113, section 8.7).
    const mayHaveRun = code !== http2Error.refusedStream
    if (stream !== undefined) this.#end(stream, lost(`the server reset the call (${code})`, mayHaveRun))
  }

  #enlargeWindow(streamId: number, bytes: number): void {
    if (streamId === 0) this.#sendWindow += bytes
    else {
      const stream = this.#streams.get(streamId)
      if (stream !== undefined) stream.sendWindow += bytes
    }
    if (this.#blocked.size > 0) this.#sendBlocked()
  }

  #data(streamId: number, flags: number): void {
    const size = this.#reader.payload.length
    this.#consumedBytes += size
    const stream = this.#streams.get(streamId)
    if (stream === undefined) return
    stream.consumedBytes += size
    stream.receive(this.#reader.unpaddedPayload())
    if ((flags & frameFlag.endStream) === 0) this.#grant(stream)
    else this.#end(stream, endWithoutTrailers(stream.responseHeaders))
  }

  /** Lets the server send more, unless the reader of the call is behind. */
  #grant(stream: Stream): void {
    const { consumedBytes } = stream
    if (consumedBytes < streamWindowBytes / 2 || stream.isPaused || !this.#streams.has(stream.id)) return
    stream.consumedBytes = 0
    this.#output.windowUpdate(stream.id, consumedBytes)
    this.#flushLater()
  }

  #headers(streamId: number, flags: number, list: HeaderList): void {
    const stream = this.#streams.get(streamId)
    if (stream === undefined) return
    const isLast = (flags & frameFlag.endStream) !== 0
    if (isLast) {
      // The server has ended the call while the client's half of the stream is open, so the client resets the stream.
      if (stream.request.isEndless || stream.unsent !== undefined) {
        this.#output.rstStream(streamId, http2Error.cancel)
        this.#flushLater()
      }
      this.#end(stream, endOfTrailers(list, stream.responseHeaders))
    } else stream.responseHeaders = list
  }

  #settings(payload: Uint8Array): void {
    for (let at = 0; at + 6 <= payload.length; at += 6) {
      const value = readU32(payload, at + 2)
      switch (readU16(payload, at)) {
        case settingId.headerTableSize:
          this.#encoder.allowTable(value)
          break
        case settingId.maxConcurrentStreams:
          this.#streamCountMax = value
          break
        case settingId.initialWindowSize:
          for (const stream of this.#streams.values()) stream.sendWindow += value - this.#streamSendWindow
          this.#streamSendWindow = value
      }
    }
    this.#output.constant(settingsAck)
    this.#isReady = true
    this.#ready.resolve()
    this.#sendBlocked()
  }

  #goAway(payload: Uint8Array): void {
    const lastStreamId = readU31(payload, 0)
    const reason = utf8Decode(payload.subarray(8)) || `code ${readU32(payload, 4)}`
    const text = `the server closes the connection: ${reason}`
    // `leave` comes first, so that ending a call below does not start a waiting call.
    this.leave(text)
    for (const stream of [...this.#streams.values()]) {
      if (stream.id > lastStreamId) this.#end(stream, lost(text, false))
    }
  }
}

interface StreamActions {
  cancel(): void
  resume(): void
  send(): void
}

/** One call and its HTTP/2 stream. */
class Stream implements Call {
  /** 0 while the call waits for a stream. */
  id = 0
  sendWindow = 0
  unsent: Uint8Array | undefined
  /** Further requests, which wait behind `unsent`. */
  later: Uint8Array[] | undefined
  /** Bytes received since the last WINDOW_UPDATE of this stream. */
  consumedBytes = 0
  isPaused = false
  responseHeaders: HeaderList | undefined
  readonly request: CallRequest
  readonly #handlers: CallHandlers
  readonly #actions: StreamActions
  #decoder: MessageDecoder | undefined
  #isOver = false

  constructor(request: CallRequest, handlers: CallHandlers, actions: StreamActions) {
    this.request = request
    this.#handlers = handlers
    this.#actions = actions
  }

  receive(bytes: Uint8Array): void {
    // Most responses are one message in one frame.
    if (this.#decoder === undefined && bytes.length >= messagePrefixBytes && bytes[0] === 0) {
      if (readU32(bytes, 1) === bytes.length - messagePrefixBytes) {
        if (!this.#isOver) this.#handlers.onMessage(bytes.subarray(messagePrefixBytes))
        return
      }
    }
    this.#decoder ??= new MessageDecoder({ messageBytesMax, decompress: undefined })
    this.#decoder.push(bytes)
    for (let message = this.#decoder.next(); message !== undefined; message = this.#decoder.next()) {
      if (!this.#isOver) this.#handlers.onMessage(message)
    }
    if (this.#decoder.isBetweenMessages) this.#decoder = undefined
  }

  end(end: CallEnd): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#handlers.onEnd(end)
  }

  cancel(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#actions.cancel()
  }

  send(message: Uint8Array): void {
    if (this.#isOver) return
    this.later ??= []
    this.later.push(frameMessage(message))
    if (this.id !== 0) this.unsent ??= this.later.shift()
    this.#actions.send()
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused) return
    this.isPaused = isPaused
    if (!isPaused) this.#actions.resume()
  }
}
