/**
 * One call, from its headers to its status. `Call` sends every response, and `UnaryCall` reads the request of a unary method.
 * stream-call.ts reads those of streaming methods.
 */

import { type Logger, schedulerOf, type Time, type Timer } from '../../base/io/index.ts'
import type { Caller } from '../../base/outages/index.ts'
import { assert, stackOf } from '../../base/util/index.ts'
import {
  type HeaderList,
  type Http2ErrorCode,
  headerList,
  http2Error,
  nameIndex,
  type StreamListener,
  sentFieldProblem,
} from '../http2/index.ts'
import {
  frameMessage,
  MessageDecoder,
  type MessageLimits,
  messagePrefix,
  messagePrefixBytes,
  sizeOf,
  wholeMessage,
  writePrefix,
} from './framing.ts'
import {
  type CallMetadata,
  GrpcError,
  type GrpcMethod,
  type GrpcStatus,
  type GrpcUnaryCall,
  grpcStatus,
  type UnaryHandler,
  type UnaryResponse,
} from './service.ts'
import { encodeGrpcMessage } from './wire-text.ts'

/** Constant lists are sent by their HPACK index. */
const responseHeaders: HeaderList = headerList([':status', '200', 'content-type', 'application/grpc'])
const okTrailers: HeaderList = headerList(['grpc-status', '0'])

/** Larger messages are not copied. Their prefix is sent as a separate piece. */
const copiedBytesMax = 16 * 1024

/** Reused for each message that a stream copies at once. */
const sharedPrefix = new Uint8Array(messagePrefixBytes)

/** Waiting calls to resume when a call of the same connection ends. */
const resumedPerEnd = 2

/** The longest delay of a timer. Later deadlines are ignored. */
const timerMsMax = 2 ** 31 - 1

/**
 * An HTTP/2 stream, as a call needs it. `ServerStream` of the http2 module fits as it is, and its documentation applies to
 * other implementations too.
 */
export interface CallStream {
  /** Must be set while the request is being dispatched. */
  set listener(listener: StreamListener)
  readonly isRemoteEnded: boolean
  readonly hasHeaders: boolean
  /** Response bytes that have not been sent. */
  readonly pendingBytes: number
  /** `isConstant`: this object is sent repeatedly, so HPACK can refer to it by index. */
  sendHeaders(headers: HeaderList, isConstant: boolean, isEnd: boolean): void
  /** Do not change `bytes` afterwards. If they have to wait, `onDrain` follows when they are sent. */
  write(bytes: Uint8Array): void
  tryWrite?(head: Uint8Array, body: Uint8Array): boolean
  end(trailers: HeaderList, isConstant: boolean): void
  reset(code: Http2ErrorCode): void
  /** Stops updating the window. The client can still send what its window allows. */
  pause(): void
  resume(): void
}

export interface Refusal {
  readonly httpStatus: number
  readonly status: GrpcStatus
  readonly text: string
  readonly trailers: readonly string[]
}

export type CountedMethod = GrpcMethod & { readonly counts: MethodCounts }

/** Everything about a call that its headers determine. */
export interface CallPlan {
  readonly path: string
  readonly metadata: CallMetadata
  readonly timeoutMs: number | undefined
  readonly limits: MessageLimits
  /** Undefined if the call is refused. */
  readonly method: CountedMethod | undefined
  readonly refusal: Refusal | undefined
}

/** State that the calls of one connection share. */
export interface CallContext {
  readonly peer: string
  readonly clientName: string | undefined
  readonly connection?: Caller | undefined
  readonly time: Time
  readonly logger: Logger
  /** Runs `run` after the current event-loop turn. */
  readonly defer: (run: () => void) => void
  /** Called when the stream of a call has closed. */
  readonly onCallClosed: () => void
  readonly bufferedRequests: BufferedRequests
  readonly unreadResponses: UnreadResponses
  /** Open streaming and endless calls. */
  readonly streams: Set<OpenStream>
}

export interface OpenStream {
  /** The server is shutting down: end a stream that the client would keep open. */
  shutDown(): void
}

/** Request bytes that the calls of one connection store: incomplete messages, and messages for a paused stream. */
interface BufferedRequests {
  readonly bytesMax: number
  bytes: number
}

/** Unary responses that the client has not read yet, and the calls that wait for it to read them. */
interface UnreadResponses {
  readonly bytesMax: number
  bytes: number
  readonly waiting: Set<Call>
}

/** Upper bounds of the buckets of the latency histogram, in milliseconds. They are those of etcd. */
export const callMsBounds: readonly number[] = [5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000]

/** Counts calls and message bytes for the metrics. */
export class CallCounts {
  /** By method path. */
  readonly methods: Map<string, Pick<MethodCounts, 'kind' | 'started' | 'ended' | 'durations'>> = new Map()
  receivedBytes = 0
  sentBytes = 0
}

/** Counts of one method since the server started. */
export class MethodCounts {
  readonly kind: GrpcMethod['kind']
  readonly all: CallCounts
  started = 0
  /** Ended calls by status. */
  readonly ended: Map<GrpcStatus, number> = new Map([[grpcStatus.ok, 0]])
  /** Ended calls by duration: a count for each of `callMsBounds`, and one for longer calls. */
  readonly durations: { readonly counts: number[]; sumMs: number } = {
    counts: [...callMsBounds, 0].map(() => 0),
    sumMs: 0,
  }

  constructor(kind: GrpcMethod['kind'], all: CallCounts) {
    this.kind = kind
    this.all = all
  }

  end(status: GrpcStatus, durationMs: number): void {
    this.ended.set(status, (this.ended.get(status) ?? 0) + 1)
    const { counts } = this.durations
    let at = 0
    while (at < callMsBounds.length && durationMs > (callMsBounds[at] as number)) at++
    counts[at] = (counts[at] as number) + 1
    this.durations.sumMs += durationMs
  }

  /** Counts the status that the client gets when a handler throws. */
  fail(error: unknown, durationMs: number): void {
    this.end(error instanceof GrpcError ? error.status : grpcStatus.internal, durationMs)
  }
}

/** Receives the request of one call. */
export interface CallReader {
  onData(bytes: Uint8Array): void
  onEnd(): void
  onDrain(): void
  /** Drops stored request bytes. */
  drop(): void
  onClose(): void
}

/** One call, from its headers to its status. Services see it as a GrpcCall, and every response passes through it. */
export class Call implements GrpcUnaryCall, StreamListener {
  readonly stream: CallStream
  readonly #plan: CallPlan
  readonly #context: CallContext
  readonly #startedMs: number
  #reader: CallReader | undefined
  #trailers: string[] | undefined
  #cancelCallbacks: (() => void)[] | undefined
  #sendCapacityCallback: (() => void) | undefined
  #timer: Timer | undefined
  #bufferedBytes = 0
  #unreadBytes = 0
  #status: GrpcStatus | undefined
  #isCancelled = false

  constructor(stream: CallStream, plan: CallPlan, context: CallContext) {
    this.stream = stream
    this.#plan = plan
    this.#context = context
    this.#startedMs = context.time.monotonicMs()
    schedulerOf(context.time).etcd.noteRequest(this.#startedMs)
    const { timeoutMs } = plan
    if (timeoutMs !== undefined && timeoutMs > 0 && timeoutMs <= timerMsMax && plan.refusal === undefined) {
      this.#timer = context.time.startTimer(coarseDelay(timeoutMs), () => this.#expire())
    }
  }

  set reader(reader: CallReader) {
    this.#reader = reader
  }

  get path(): string {
    return this.#plan.path
  }

  get metadata(): CallMetadata {
    return this.#plan.metadata
  }

  get peer(): string {
    return this.#context.peer
  }

  get clientName(): string | undefined {
    return this.#context.clientName
  }

  get connection(): Caller | undefined {
    return this.#context.connection
  }

  get timeoutMs(): number | undefined {
    return this.#plan.timeoutMs
  }

  get isCancelled(): boolean {
    return this.#isCancelled
  }

  /** Time since the headers arrived. */
  get ageMs(): number {
    return this.#context.time.monotonicMs() - this.#startedMs
  }

  /** The status that the server ended the call with. Undefined if the client cancelled it, or it has not ended. */
  get status(): GrpcStatus | undefined {
    return this.#status
  }

  /** The call has a status, or was cancelled. Later events and responses are ignored. */
  get isFinished(): boolean {
    return this.#status !== undefined || this.#isCancelled
  }

  onCancel(callback: () => void): void {
    if (this.#isCancelled) this.#context.defer(() => this.#guard(callback))
    else if (this.#cancelCallbacks === undefined) this.#cancelCallbacks = [callback]
    else this.#cancelCallbacks.push(callback)
  }

  get hasSendCapacity(): boolean {
    const { bytes, bytesMax } = this.#context.unreadResponses
    return bytes < bytesMax
  }

  /** Registers the callback. If the call has send capacity already or is cancelled, the callback runs after this turn. */
  onSendCapacity(callback: () => void): void {
    assert(this.#sendCapacityCallback === undefined, 'a call waits for send capacity once at a time')
    this.#sendCapacityCallback = callback
    if (this.hasSendCapacity || this.#isCancelled) this.#context.defer(() => this.#runSendCapacityCallback())
    else this.#context.unreadResponses.waiting.add(this)
  }

  setTrailer(name: string, value: string): void {
    this.#trailers ??= []
    const at = nameIndex(this.#trailers, name)
    if (at >= 0) this.#trailers.splice(at, 2)
    this.#trailers.push(name, value)
  }

  /** Sends a response message, and the headers before the first one. */
  send(message: UnaryResponse): void {
    if (!this.stream.hasHeaders) this.stream.sendHeaders(responseHeaders, true, false)
    if (!(message instanceof Uint8Array)) {
      this.#sendPieces(message)
      return
    }
    writePrefix(sharedPrefix, message.length)
    if (this.stream.tryWrite?.(sharedPrefix, message) === true) return
    if (message.length <= copiedBytesMax) this.stream.write(frameMessage(message))
    else this.#sendPieces([message])
  }

  #sendPieces(pieces: readonly Uint8Array[]): void {
    let length = 0
    for (const piece of pieces) length += piece.length
    this.stream.write(messagePrefix(length))
    for (const piece of pieces) this.stream.write(piece)
  }

  /** Sends the response of a unary call, with status OK. */
  respond(message: UnaryResponse): void {
    if (this.isFinished) return
    this.#setFinished(grpcStatus.ok)
    if (!this.#checkTrailers()) return
    this.send(message)
    this.stream.end(this.#finalTrailers(grpcStatus.ok, ''), this.#trailers === undefined)
    this.#unreadBytes = this.stream.pendingBytes
    this.#context.unreadResponses.bytes += this.#unreadBytes
  }

  /** Ends the response with a status. If nothing was sent before, the status is part of the headers ("Trailers-Only"). */
  finish(status: GrpcStatus, text: string, httpStatus = 200): void {
    if (this.isFinished) return
    this.#setFinished(status)
    if (!this.#checkTrailers()) return
    const isConstant = status === grpcStatus.ok && this.#trailers === undefined
    const trailers = this.#finalTrailers(status, text)
    if (this.stream.hasHeaders) {
      this.stream.end(trailers, isConstant)
    } else {
      const fields = [':status', `${httpStatus}`, 'content-type', 'application/grpc', ...trailers.fields]
      this.stream.sendHeaders(headerList(fields), false, true)
    }
  }

  /**
   * Ends the call with a thrown error. Anything but a GrpcError is a bug of the service: it is logged, and the client sees no
   * details.
   */
  fail(error: unknown): void {
    if (error instanceof GrpcError) {
      for (const [name, value] of error.trailers) this.setTrailer(name, value)
      this.finish(error.status, error.message)
      return
    }
    this.logError(error)
    this.finish(grpcStatus.internal, 'internal error')
  }

  /** Ends the call with UNAVAILABLE because the server shuts down. The handler sees a cancelled call. */
  shutDown(): void {
    this.finish(grpcStatus.unavailable, 'the server is shutting down')
    this.#cancel()
  }

  logError(error: unknown): void {
    const { logger, peer } = this.#context
    logger.log('error', 'grpc-handler-failed', { path: this.path, peer, error: stackOf(error) })
  }

  defer(run: () => void): void {
    this.#context.defer(run)
  }

  /** Updates how many request bytes this call stores. The call that exceeds the limit of its connection is refused. */
  setBufferedBytes(bytes: number): void {
    const more = bytes - this.#bufferedBytes
    if (more === 0) return
    const { bufferedRequests } = this.#context
    this.#bufferedBytes = bytes
    bufferedRequests.bytes += more
    if (more < 0 || bufferedRequests.bytes <= bufferedRequests.bytesMax) return
    const text = `grpc: more than ${bufferedRequests.bytesMax} bytes of unfinished request messages in one connection`
    this.finish(grpcStatus.resourceExhausted, text)
  }

  // ---- from the stream ----------------------------------------------------------------------------------------

  onData(bytes: Uint8Array): void {
    if (!this.isFinished) this.#reader?.onData(bytes)
  }

  onEnd(): void {
    if (!this.isFinished) this.#reader?.onEnd()
  }

  onDrain(): void {
    if (!this.isFinished) this.#reader?.onDrain()
  }

  /** The response is complete, but the client still sends: reset the stream after this turn, when the response was written. */
  onLocalEnd(): void {
    this.#context.defer(() => {
      if (!this.stream.isRemoteEnded) this.stream.reset(http2Error.noError)
    })
  }

  onClose(): void {
    this.#timer?.cancel()
    this.#drop()
    if (this.#status === undefined) this.#cancel()
    this.#reader?.onClose()
    this.#releaseUnreadBytes()
    this.#context.onCallClosed()
  }

  /** Wakes at most two waiting calls. If all woke, the first would use up the capacity again. */
  #releaseUnreadBytes(): void {
    const { unreadResponses } = this.#context
    unreadResponses.bytes -= this.#unreadBytes
    if (unreadResponses.waiting.size === 0) return
    let left = resumedPerEnd
    for (const call of unreadResponses.waiting) {
      if (left-- === 0 || !this.hasSendCapacity) return
      call.#runSendCapacityCallback()
    }
  }

  /** Runs the waiting callback, if there is one. */
  #runSendCapacityCallback(): void {
    const callback = this.#sendCapacityCallback
    if (callback === undefined) return
    this.#sendCapacityCallback = undefined
    this.#context.unreadResponses.waiting.delete(this)
    this.#guard(callback)
  }

  #setFinished(status: GrpcStatus): void {
    this.#status = status
    this.#timer?.cancel()
    this.#drop()
  }

  #drop(): void {
    if (this.#bufferedBytes === 0) return
    this.#reader?.drop()
    this.setBufferedBytes(0)
  }

  #expire(): void {
    // Trailers wait behind unread messages. A client that does not read would never see the status, so the stream is reset.
    const isBlocked = this.stream.pendingBytes > 0
    this.finish(grpcStatus.deadlineExceeded, 'context deadline exceeded')
    this.#cancel()
    if (isBlocked) this.stream.reset(http2Error.cancel)
  }

  #cancel(): void {
    if (this.#isCancelled) return
    this.#isCancelled = true
    for (const callback of this.#cancelCallbacks ?? []) this.#guard(callback)
    this.#cancelCallbacks = undefined
    this.#runSendCapacityCallback()
  }

  #guard(callback: () => void): void {
    try {
      callback()
    } catch (error) {
      this.logError(error)
    }
  }

  /** Logs and resets the call if the service set a trailer that HTTP/2 does not allow. */
  #checkTrailers(): boolean {
    if (this.#trailers === undefined) return true
    for (let i = 0; i < this.#trailers.length; i += 2) {
      const problem = sentFieldProblem(this.#trailers[i] as string, this.#trailers[i + 1] as string)
      if (problem === undefined) continue
      this.logError(new Error(`invalid trailer: ${problem}`))
      this.stream.reset(http2Error.internalError)
      return false
    }
    return true
  }

  #finalTrailers(status: GrpcStatus, text: string): HeaderList {
    if (status === grpcStatus.ok && this.#trailers === undefined) return okTrailers
    const fields = [...(this.#trailers ?? []), 'grpc-status', `${status}`]
    if (text !== '') fields.push('grpc-message', encodeGrpcMessage(text))
    return headerList(fields)
  }
}

/** Rounds a delay up, by at most 1/16 or a millisecond. Node keeps one list per distinct delay, and this keeps them few. */
function coarseDelay(delayMs: number): number {
  const step = 2 ** Math.max(0, Math.floor(Math.log2(Math.max(delayMs, 1))) - 4)
  return Math.ceil(delayMs / step) * step
}

/** Reads the request message, runs the handler and sends its response. */
export class UnaryCall implements CallReader, OpenStream {
  readonly #call: Call
  readonly #handle: UnaryHandler
  readonly #limits: MessageLimits
  readonly #counts: MethodCounts
  /** The set that holds this call while it is open. Undefined unless the method is endless. */
  readonly #open: Set<OpenStream> | undefined
  #decoder: MessageDecoder | undefined
  #isStarted = false

  constructor(
    call: Call,
    { handle, counts, isEndless }: Extract<CountedMethod, { kind: 'unary' }>,
    limits: MessageLimits,
    open: Set<OpenStream>,
  ) {
    this.#call = call
    this.#handle = handle
    this.#limits = limits
    this.#counts = counts
    this.#open = isEndless ? open : undefined
    this.#open?.add(this)
  }

  shutDown(): void {
    this.#call.shutDown()
  }

  onData(bytes: Uint8Array): void {
    if (this.#isStarted) return
    let message: Uint8Array | undefined
    try {
      message = this.#readMessage(bytes)
    } catch (error) {
      this.#call.fail(error)
      return
    }
    if (message === undefined) return
    this.#isStarted = true
    this.#run(message)
  }

  onEnd(): void {
    if (this.#isStarted) return
    this.#call.finish(grpcStatus.internal, 'grpc: received no request message for a unary method')
  }

  onDrain(): void {}

  drop(): void {
    this.#decoder = undefined
  }

  onClose(): void {
    this.#open?.delete(this)
  }

  #readMessage(bytes: Uint8Array): Uint8Array | undefined {
    if (this.#decoder === undefined) {
      const whole = wholeMessage(bytes, this.#limits)
      if (whole !== undefined) return whole
      this.#decoder = new MessageDecoder(this.#limits)
    }
    const decoder = this.#decoder
    decoder.push(bytes)
    const message = decoder.next()
    this.#call.setBufferedBytes(decoder.bufferedBytes)
    if (message !== undefined && !decoder.isBetweenMessages) {
      const text = 'grpc: received more than one request message for a unary method'
      throw new GrpcError(grpcStatus.internal, text)
    }
    return message
  }

  #run(message: Uint8Array): void {
    this.#counts.started++
    this.#counts.all.receivedBytes += message.length
    try {
      const response = this.#handle(message, this.#call)
      if (response instanceof Promise)
        response.then(
          (message) => this.#respond(message),
          (error) => this.#fail(error),
        )
      else this.#respond(response)
    } catch (error) {
      this.#fail(error)
    }
  }

  #respond(response: UnaryResponse): void {
    this.#call.respond(response)
    this.#counts.all.sentBytes += sizeOf(response)
    this.#counts.end(grpcStatus.ok, this.#call.ageMs)
  }

  #fail(error: unknown): void {
    this.#call.fail(error)
    this.#counts.fail(error, this.#call.ageMs)
  }
}
