import { assert, emptyBytes, utf8Encode } from '../../base/util/index.ts'
import { ClosedStreams } from './closed-streams.ts'
import {
  ConnectionError,
  clientPreface,
  errorCodeOf,
  FrameReader,
  frameFlag,
  frameType,
  type Http2ErrorCode,
  http2Error,
  initialWindowBytes,
  readU16,
  readU31,
  readU32,
  settingId,
  settingsAck,
} from './frame.ts'
import type { HeaderList } from './hpack.ts'
import { checkSetting, earlyResetCost, greetingOf, type Http2Limits, TokenBucket } from './limits.ts'
import {
  contentLength,
  type HeaderBlock,
  HeaderBlocks,
  requestProblem,
  trailersProblem,
} from './request-headers.ts'
import { Sender, ServerStream, StreamError } from './stream.ts'

/** Events of a connection. They are called synchronously, from the method that causes them, and must not throw. */
export interface ConnectionListener {
  /**
   * A request begins. Its body and its end are reported to the stream's listener.
   *
   * Requests with equal headers often share one `headers` object, so its content can be cached by identity. Headers that are
   * too large are incomplete and unchecked: the only valid response is a refusal.
   */
  onRequest(stream: ServerStream, headers: HeaderList): void
  /** There are bytes to `take`, or more bytes wait in the streams. Called often: flush once per event-loop turn. */
  onOutput(): void
  /** Nothing more is read. Send what `take` returns, then close the socket. Code 0 is an orderly end. */
  onEnd(code: Http2ErrorCode, text: string): void
}

/** SETTINGS that change the windows of this many open streams count as one more overhead frame. */
const movedStreamsPerOverheadFrame = 16
/** This many header fields beyond the limit of their list count as one overhead frame. */
const droppedFieldsPerOverheadFrame = 32

/** Created with the first request. It is most of a connection's memory, and idle connections never need it. */
interface RequestState {
  readonly blocks: HeaderBlocks
  /** Open streams by id. */
  readonly streams: Map<number, ServerStream>
  readonly closedStreams: ClosedStreams
  readonly resets: TokenBucket
  /** Streams that ended normally since the last reset. */
  endedCount: number
  /** Results of `requestProblem` for header lists that are seen again. */
  readonly problems: WeakMap<HeaderList, string | false>
}

/**
 * The server side of one HTTP/2 connection. It turns received bytes into requests and responses into bytes.
 *
 * It does no I/O: the caller owns the socket, passes in the current time, and sends what `take` returns.
 */
export class ServerConnection {
  readonly #limits: Http2Limits
  readonly #listener: ConnectionListener
  readonly #reader = new FrameReader()
  readonly #sender: Sender
  readonly #burstShare: number
  readonly #overheadFrames: TokenBucket
  #requestState: RequestState | undefined
  #prefaceBytes = 0
  #hasSettings = false
  #lastStreamId = 0
  /** The DATA bytes received since the last WINDOW_UPDATE of the connection. */
  #consumedBytes = 0
  #nowMs = 0
  /** `#lastStreamId` when the current call of `receive` or `receiveMore` began. */
  #lastStreamIdBefore = 0
  /** Count of sent DATA frames when the last PING arrived. */
  #dataFrameCountAtPing = 0
  /** GOAWAY was sent or received: new requests are ignored. */
  #isGoingAway = false
  #isEnded = false

  /**
   * `burstShare`, from 0 to 1, is the part of the burst limits that the client starts with. A client whose address recently
   * broke the protocol starts with less. The rest is refilled at the usual rate.
   */
  constructor(limits: Http2Limits, listener: ConnectionListener, burstShare = 1) {
    assert(limits.streamWindowBytes >= initialWindowBytes, 'a stream window has at least 65,535 bytes')
    assert(
      limits.connectionWindowBytes >= initialWindowBytes,
      'a connection window has at least 65,535 bytes',
    )
    this.#limits = limits
    this.#listener = listener
    this.#burstShare = burstShare
    this.#sender = new Sender({
      output: () => this.#listener.onOutput(),
      localEnded: (stream) => this.#localEnded(stream),
      reset: (stream, code) => this.#wasReset(stream, code),
    })
    const { overheadFrameCountBurst, overheadFrameCountPerSecond } = limits
    this.#overheadFrames = new TokenBucket(overheadFrameCountBurst, overheadFrameCountPerSecond, burstShare)
    this.#sender.output.constant(greetingOf(limits))
  }

  get openStreamCount(): number {
    return this.#requestState?.streams.size ?? 0
  }

  /** Id of the newest request, 0 before the first. */
  get lastStreamId(): number {
    return this.#lastStreamId
  }

  /** The client's preface and its first SETTINGS have arrived. */
  get isEstablished(): boolean {
    return this.#hasSettings
  }

  /** Bytes that `take` would return. */
  get outputBytes(): number {
    return this.#sender.output.size
  }

  /** Received bytes that are not parsed yet. */
  get unreadBytes(): number {
    return this.#reader.unreadBytes
  }

  /** Response bytes that wait in the streams. */
  get pendingBytes(): number {
    return this.#sender.pendingBytes
  }

  /** Returns the bytes to send, in order. Call `pump` afterwards if the socket accepts more. */
  take(): readonly Uint8Array[] {
    return this.#sender.output.take()
  }

  /** Reports that the socket has finished with all taken bytes, so that their memory can be reused. */
  sent(): void {
    this.#sender.output.reuse()
  }

  pump(): void {
    if (!this.#isEnded) this.#sender.pump()
  }

  /** The socket accepts no more for now. Until `unblock`, response bytes wait in their streams. */
  block(): void {
    this.#sender.block()
  }

  unblock(): void {
    this.#sender.unblock()
  }

  /** Sends a PING with eight bytes. The client's reply causes no event: it only shows up as received bytes. */
  ping(payload: Uint8Array): void {
    assert(payload.length === 8, 'a ping has eight bytes')
    if (this.#isEnded) return
    this.#sender.output.ping(payload, false)
    this.#listener.onOutput()
  }

  /** Sends GOAWAY. The connection ends when its open streams have ended. */
  close(): void {
    if (this.#isGoingAway || this.#isEnded) return
    this.#isGoingAway = true
    this.#sender.output.goAway(this.#lastStreamId, http2Error.noError, emptyBytes)
    this.#listener.onOutput()
    this.#endIfDone()
  }

  /** The socket has closed. */
  lost(): void {
    this.#isEnded = true
    this.#closeStreams()
  }

  /**
   * Handles received bytes, at most `frameCountMax` frames of them. `nowMs` must never go back.
   *
   * Returns true when the limit was reached: call `receiveMore` for the rest, and do not change `bytes` before it returns
   * false.
   */
  receive(bytes: Uint8Array, nowMs: number, frameCountMax: number = Number.POSITIVE_INFINITY): boolean {
    return !this.#isEnded && this.#read(bytes, nowMs, frameCountMax)
  }

  /** Handles the next frames of bytes that were already received. Returns the same as `receive`. */
  receiveMore(nowMs: number, frameCountMax: number): boolean {
    return !this.#isEnded && this.#read(undefined, nowMs, frameCountMax)
  }

  #read(bytes: Uint8Array | undefined, nowMs: number, frameCountMax: number): boolean {
    this.#nowMs = nowMs
    this.#lastStreamIdBefore = this.#lastStreamId
    let mayBeMore = false
    try {
      if (bytes !== undefined) this.#reader.push(this.#skipPreface(bytes))
      mayBeMore = this.#readFrames(frameCountMax)
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error
      this.#fail(error)
    }
    if (this.outputBytes > 0) this.#listener.onOutput()
    return mayBeMore && !this.#isEnded
  }

  #skipPreface(bytes: Uint8Array): Uint8Array {
    const count = Math.min(clientPreface.length - this.#prefaceBytes, bytes.length)
    for (let i = 0; i < count; i++) {
      if (bytes[i] !== clientPreface[this.#prefaceBytes + i]) {
        throw new ConnectionError(http2Error.protocolError, 'the connection preface is not that of HTTP/2')
      }
    }
    this.#prefaceBytes += count
    return count === 0 ? bytes : bytes.subarray(count)
  }

  #readFrames(countMax: number): boolean {
    for (let count = 0; count < countMax; count++) {
      if (this.#isEnded || !this.#reader.next()) return false
      try {
        this.#onFrame()
      } catch (error) {
        if (!(error instanceof StreamError)) throw error
        this.#countReset()
        this.#sender.reset(error.stream, error.code)
      }
    }
    return true
  }

  #onFrame(): void {
    const { type, flags, streamId } = this.#reader
    if (!this.#hasSettings && (type !== frameType.settings || (flags & frameFlag.ack) !== 0)) {
      throw new ConnectionError(http2Error.protocolError, 'the first frame is not SETTINGS')
    }
    if (this.#requestState?.blocks.isOpen === true && type !== frameType.continuation) {
      throw new ConnectionError(http2Error.protocolError, 'a header block is interrupted by another frame')
    }
    switch (type) {
      case frameType.data:
        this.#onData(streamId)
        break
      case frameType.headers:
        this.#onHeaders(streamId)
        break
      case frameType.priority:
        this.#onPriority(streamId)
        break
      case frameType.rstStream:
        this.#onRstStream(streamId)
        break
      case frameType.settings:
        this.#onSettings(streamId)
        break
      case frameType.pushPromise:
        throw new ConnectionError(http2Error.protocolError, 'a client cannot send PUSH_PROMISE')
      case frameType.ping:
        this.#onPing(streamId)
        break
      case frameType.goAway:
        this.#onGoAway(streamId)
        break
      case frameType.windowUpdate:
        this.#onWindowUpdate(streamId)
        break
      case frameType.continuation:
        this.#onContinuation(streamId)
        break
      default:
        // Frames of unknown types are ignored (section 5.5), but count against the rate limit.
        this.#countOverhead()
    }
  }

  get #requests(): RequestState {
    this.#requestState ??= {
      blocks: new HeaderBlocks(this.#limits.headerBytesMax),
      streams: new Map(),
      closedStreams: new ClosedStreams(),
      resets: this.#createResetBucket(),
      endedCount: 0,
      problems: new WeakMap(),
    }
    return this.#requestState
  }

  #createResetBucket(): TokenBucket {
    const { resetCountBurst, resetCountPerSecond } = this.#limits
    const resets = new TokenBucket(resetCountBurst, resetCountPerSecond, this.#burstShare)
    // A bucket refills from its first use on. That is now, and not the first reset.
    resets.take(this.#nowMs, 0)
    return resets
  }

  // ---- requests -----------------------------------------------------------------------------------------------

  #onHeaders(streamId: number): void {
    const payload = this.#reader.unpaddedPayload()
    const { flags } = this.#reader
    const hasPriority = (flags & frameFlag.priority) !== 0
    if (hasPriority && payload.length < 5) {
      throw new ConnectionError(http2Error.frameSizeError, 'HEADERS is too short for its priority')
    }
    if (streamId % 2 === 0) {
      throw new ConnectionError(http2Error.protocolError, `a client cannot open stream ${streamId}`)
    }
    const part = hasPriority ? payload.subarray(5) : payload
    const isEnd = (flags & frameFlag.endStream) !== 0
    const isWhole = (flags & frameFlag.endHeaders) !== 0
    this.#onHeaderBlock(this.#requests.blocks.begin(streamId, part, isEnd, isWhole))
  }

  #onContinuation(streamId: number): void {
    const { payload, flags } = this.#reader
    const isLast = (flags & frameFlag.endHeaders) !== 0
    this.#onHeaderBlock(this.#requests.blocks.continue(streamId, payload, isLast))
  }

  /** `block` is undefined while more frames of it are to come. */
  #onHeaderBlock(block: HeaderBlock | undefined): void {
    const droppedCount = this.#requests.blocks.takeDroppedCount()
    if (droppedCount >= droppedFieldsPerOverheadFrame) {
      this.#countOverhead(Math.floor(droppedCount / droppedFieldsPerOverheadFrame))
    }
    if (block === undefined) return
    if (block.streamId > this.#lastStreamId) {
      this.#startStream(block)
      return
    }
    if (this.#requests.closedStreams.wasSkipped(block.streamId)) {
      const text = `stream ${block.streamId} opened after stream ${this.#lastStreamId}`
      throw new ConnectionError(http2Error.protocolError, text)
    }
    this.#endWithTrailers(block)
  }

  #startStream({ streamId, headers, isEnd }: HeaderBlock): void {
    // GOAWAY told the client that later streams are not processed, so it may send the request elsewhere.
    if (this.#isGoingAway) return
    const { streams, closedStreams } = this.#requests
    const firstFreeId = this.#lastStreamId + 1
    if (streamId > firstFreeId + 1) closedStreams.addSkipped(firstFreeId, streamId)
    this.#lastStreamId = streamId
    const refusal = this.#refusal(headers)
    if (refusal !== undefined) {
      this.#countReset()
      this.#sender.output.rstStream(streamId, refusal)
      closedStreams.addReset(streamId)
      return
    }
    const stream = new ServerStream(streamId, this.#sender, this.#limits.streamWindowBytes)
    if (!headers.isTooLarge) stream.expectedBytes = contentLength(headers)
    streams.set(streamId, stream)
    this.#listener.onRequest(stream, headers)
    if (isEnd) this.#endRemote(stream)
  }

  #refusal(headers: HeaderList): Http2ErrorCode | undefined {
    const { streams, problems } = this.#requests
    if (streams.size >= this.#limits.streamCountMax) return http2Error.refusedStream
    if (this.#sender.pendingBytes > this.#limits.pendingBytesMax) return http2Error.enhanceYourCalm
    if (headers.isTooLarge) return undefined
    let problem = problems.get(headers)
    if (problem === undefined) {
      problem = requestProblem(headers) ?? false
      problems.set(headers, problem)
    }
    return problem === false ? undefined : http2Error.protocolError
  }

  #endWithTrailers({ streamId, headers, isEnd }: HeaderBlock): void {
    const stream = this.#receivingStream(streamId)
    if (stream === undefined) return
    const problem = headers.isTooLarge ? 'the trailers are too large' : trailersProblem(headers)
    if (problem !== undefined) throw new StreamError(http2Error.protocolError, stream, problem)
    if (!isEnd) throw new StreamError(http2Error.protocolError, stream, 'trailers without END_STREAM')
    this.#endRemote(stream)
  }

  #onData(streamId: number): void {
    if (streamId === 0) throw new ConnectionError(http2Error.protocolError, 'DATA on stream 0')
    const frameBytes = this.#reader.payload.length
    this.#consume(frameBytes)
    const payload = this.#reader.unpaddedPayload()
    const isEnd = (this.#reader.flags & frameFlag.endStream) !== 0
    const stream = this.#receivingStream(streamId)
    if (stream === undefined) return
    if (payload.length === 0 && !isEnd) this.#countOverhead()
    stream.receive(payload, frameBytes, isEnd)
    if (isEnd) this.#endRemote(stream)
  }

  #endRemote(stream: ServerStream): void {
    if (stream.isClosed) return
    stream.endRemote()
    if (stream.isLocalEnded) this.#finish(stream, undefined)
  }

  /** The stream, if it can still receive. Undefined: the frame is late and has to be ignored (section 5.1). */
  #receivingStream(streamId: number): ServerStream | undefined {
    const stream = this.#requestState?.streams.get(streamId)
    if (stream !== undefined) {
      if (stream.isRemoteEnded) {
        throw new StreamError(http2Error.streamClosed, stream, 'a frame after END_STREAM')
      }
      return stream
    }
    if (this.#requestState?.closedStreams.wasReset(streamId) === true) return undefined
    this.#checkOpened(streamId)
    if (streamId > this.#lastStreamId) return undefined
    throw new ConnectionError(http2Error.streamClosed, `stream ${streamId} is closed`)
  }

  #checkOpened(streamId: number): void {
    if (streamId <= this.#lastStreamId || this.#isGoingAway) return
    throw new ConnectionError(http2Error.protocolError, `stream ${streamId} was not opened`)
  }

  #onRstStream(streamId: number): void {
    const { payload } = this.#reader
    if (payload.length !== 4) {
      throw new ConnectionError(http2Error.frameSizeError, 'RST_STREAM length is not 4')
    }
    if (streamId === 0) throw new ConnectionError(http2Error.protocolError, 'RST_STREAM on stream 0')
    this.#checkOpened(streamId)
    this.#countReset(streamId > this.#lastStreamIdBefore ? earlyResetCost : 1)
    const stream = this.#requestState?.streams.get(streamId)
    if (stream !== undefined) this.#finish(stream, errorCodeOf(readU32(payload, 0)))
  }

  // ---- connection ---------------------------------------------------------------------------------------------

  #onPriority(streamId: number): void {
    if (streamId === 0) throw new ConnectionError(http2Error.protocolError, 'PRIORITY on stream 0')
    if (this.#reader.payload.length !== 5) {
      throw new ConnectionError(http2Error.frameSizeError, 'PRIORITY length is not 5')
    }
    this.#countOverhead()
  }

  #onSettings(streamId: number): void {
    const { payload, flags } = this.#reader
    if (streamId !== 0) throw new ConnectionError(http2Error.protocolError, 'SETTINGS on a stream')
    if ((flags & frameFlag.ack) !== 0) {
      if (payload.length === 0) return
      throw new ConnectionError(http2Error.frameSizeError, 'SETTINGS ack with a payload')
    }
    if (payload.length % 6 !== 0) {
      throw new ConnectionError(http2Error.frameSizeError, 'SETTINGS length is not a multiple of 6')
    }
    this.#countOverhead()
    this.#hasSettings = true
    let windowBytes: number | undefined
    for (let at = 0; at < payload.length; at += 6) {
      const [id, value] = [readU16(payload, at), readU32(payload, at + 2)]
      checkSetting(id, value)
      if (id === settingId.headerTableSize) this.#sender.allowTable(value)
      if (id === settingId.initialWindowSize) windowBytes = value
    }
    if (windowBytes !== undefined) this.#moveStreamWindows(windowBytes)
    this.#sender.output.constant(settingsAck)
    this.#sender.pump()
  }

  /** Called once per SETTINGS frame, however often the frame repeats the value. The cost counts as overhead. */
  #moveStreamWindows(bytes: number): void {
    this.#countOverhead(Math.floor(this.openStreamCount / movedStreamsPerOverheadFrame))
    this.#sender.moveStreamWindows(bytes, this.#requestState?.streams.values() ?? [])
  }

  #onPing(streamId: number): void {
    const { payload, flags } = this.#reader
    if (payload.length !== 8) throw new ConnectionError(http2Error.frameSizeError, 'PING length is not 8')
    if (streamId !== 0) throw new ConnectionError(http2Error.protocolError, 'PING on a stream')
    if ((flags & frameFlag.ack) !== 0) return
    // Go's client measures its bandwidth with a PING after received data. So a PING is free if DATA was sent since the last.
    const { dataFrameCount } = this.#sender
    if (dataFrameCount === this.#dataFrameCountAtPing) this.#countOverhead()
    this.#dataFrameCountAtPing = dataFrameCount
    this.#sender.output.ping(payload, true)
  }

  #onGoAway(streamId: number): void {
    if (streamId !== 0) throw new ConnectionError(http2Error.protocolError, 'GOAWAY on a stream')
    if (this.#reader.payload.length < 8) {
      throw new ConnectionError(http2Error.frameSizeError, 'GOAWAY is too short')
    }
    this.close()
  }

  #onWindowUpdate(streamId: number): void {
    const { payload } = this.#reader
    if (payload.length !== 4) {
      throw new ConnectionError(http2Error.frameSizeError, 'WINDOW_UPDATE length is not 4')
    }
    const increment = readU31(payload, 0)
    if (streamId === 0) {
      this.#sender.growWindow(increment)
      return
    }
    const stream = this.#requestState?.streams.get(streamId)
    if (stream === undefined) this.#checkOpened(streamId)
    else this.#sender.growStreamWindow(stream, increment)
  }

  /**
   * DATA counts for the connection's window even when its stream is gone (section 6.9).
   *
   * The window is refilled when half of it is used. The open half is larger than a frame, so no client can exceed the window,
   * and it needs no check. Memory is bounded by the windows of the streams.
   */
  #consume(bytes: number): void {
    this.#consumedBytes += bytes
    if (this.#consumedBytes < this.#limits.connectionWindowBytes / 2) return
    this.#sender.output.windowUpdate(0, this.#consumedBytes)
    this.#consumedBytes = 0
  }

  // ---- ends ---------------------------------------------------------------------------------------------------

  #localEnded(stream: ServerStream): void {
    stream.endLocal()
    if (stream.isRemoteEnded) this.#finish(stream, undefined)
  }

  #wasReset(stream: ServerStream, code: Http2ErrorCode): void {
    this.#requests.closedStreams.addReset(stream.id)
    this.#finish(stream, code)
  }

  #finish(stream: ServerStream, code: Http2ErrorCode | undefined): void {
    const requests = this.#requests
    requests.streams.delete(stream.id)
    if (code === undefined) requests.endedCount++
    this.#sender.forget(stream)
    stream.close(code)
    this.#endIfDone()
  }

  #endIfDone(): void {
    if (!this.#isGoingAway || this.#isEnded || this.openStreamCount > 0) return
    this.#isEnded = true
    this.#listener.onEnd(http2Error.noError, '')
  }

  #countReset(count = 1): void {
    const requests = this.#requests
    // A client that waits for as many responses as it cancels is no flood. Some send each request twice to be fast.
    requests.resets.give(earlyResetCost * requests.endedCount)
    requests.endedCount = 0
    if (requests.resets.take(this.#nowMs, count)) return
    throw new ConnectionError(http2Error.enhanceYourCalm, 'too many streams were reset')
  }

  #countOverhead(count = 1): void {
    if (this.#overheadFrames.take(this.#nowMs, count)) return
    throw new ConnectionError(http2Error.enhanceYourCalm, 'too many overhead frames')
  }

  #fail({ code, message }: ConnectionError): void {
    this.#isEnded = true
    this.#sender.output.goAway(this.#lastStreamId, code, utf8Encode(message))
    this.#closeStreams()
    this.#listener.onEnd(code, message)
  }

  #closeStreams(): void {
    const streams = this.#requestState?.streams
    const open = [...(streams?.values() ?? [])]
    streams?.clear()
    for (const stream of open) stream.close(http2Error.cancel)
  }
}
