import { assert, emptyBytes } from '../../base/util/index.ts'
import {
  fieldOf,
  type HeaderList,
  type Http2ErrorCode,
  headerList,
  http2Error,
  type StreamListener,
} from '../http2/index.ts'
import type { CallContext, CallStream } from './call.ts'
import type { Calls } from './calls.ts'
import { frameMessage, lengthAt, messagePrefixBytes } from './framing.ts'
import { type GrpcStatus, grpcStatus, type Metadata, noMetadata } from './service.ts'
import { decodeGrpcMessage, formatTimeout } from './wire-text.ts'

export interface LocalCallOptions {
  /** "/package.Service/Method" */
  readonly path: string
  readonly metadata?: Metadata
  /** Undefined: the call has no deadline, apart from limits that the service sets itself. */
  readonly timeoutMs?: number | undefined
}

/** How a call has ended. */
export interface CallEnding {
  readonly status: GrpcStatus
  readonly text: string
  readonly trailers: Metadata
}

const cancelled: CallEnding = {
  status: grpcStatus.cancelled,
  text: 'context canceled',
  trailers: noMetadata,
}

/** Bytes of a large message that are copied in one turn. */
const copiedPerTurn = 1024 * 1024

/**
 * Starts a call from within this process. Limits, deadline, cancellation and counts are those of a client's call, because only
 * HTTP/2 is left out. `context` is the state of the connection that the call belongs to.
 */
export function startLocalCall(calls: Calls, context: CallContext, options: LocalCallOptions): LocalCall {
  const { path, metadata = noMetadata, timeoutMs } = options
  const fields = [':method', 'POST', ':path', path, 'content-type', 'application/grpc']
  if (timeoutMs !== undefined) fields.push('grpc-timeout', formatTimeout(timeoutMs))
  for (const [name, value] of metadata) fields.push(name, value)
  const call = new LocalCall(context.defer)
  calls.start(call, headerList(fields), context)
  return call
}

/**
 * The caller's side of a call within this process. Send the request with `send` and `halfClose`. Then read messages with `next`
 * until it returns undefined, or `cancel` the call: otherwise it stays open.
 *
 * A message counts as unread until the caller asks for the next one. So a slow caller slows the service down.
 */
export class LocalCall implements CallStream {
  readonly #defer: CallContext['defer']
  #listener: StreamListener | undefined
  /** Whole messages, each in pieces. */
  #unread: Uint8Array[][] = []
  /** A message that the service is writing, and its missing bytes. */
  #incomplete: Uint8Array[] = []
  #missingBytes = 0
  /** Size of the message that `next` returned last. */
  #takenBytes = 0
  #pendingBytes = 0
  #waiting: ((message: Uint8Array | undefined | Promise<Uint8Array>) => void) | undefined
  #ending: CallEnding | undefined
  #hasHeaders = false
  #isRemoteEnded = false
  #isClosed = false
  #resumed: PromiseWithResolvers<void> | undefined

  constructor(defer: CallContext['defer']) {
    this.#defer = defer
  }

  /** Sends a request message. Wait for `ready` before the next one. */
  send(message: Uint8Array): void {
    if (!this.#isClosed && !this.#isRemoteEnded) this.#listener?.onData(frameMessage(message))
  }

  /** Resolves when the service reads further requests, or the call has ended. */
  async ready(): Promise<void> {
    await this.#resumed?.promise
  }

  halfClose(): void {
    if (this.#isClosed || this.#isRemoteEnded) return
    this.#isRemoteEnded = true
    this.#listener?.onEnd()
  }

  /** Returns the next response message, or undefined at the end. Errors do not reject; see `ending`. */
  next(): Promise<Uint8Array | undefined> {
    assert(this.#waiting === undefined, 'the messages of a call have one reader')
    this.#finishTaken()
    const pieces = this.#unread.shift()
    if (pieces !== undefined) return this.#take(pieces)
    if (this.#ending === undefined) {
      return new Promise((resolve) => {
        this.#waiting = resolve
      })
    }
    this.#closeLater()
    return Promise.resolve(undefined)
  }

  /** How the call has ended. Undefined while it is open or has unread messages. */
  get ending(): CallEnding | undefined {
    return this.#unread.length === 0 ? this.#ending : undefined
  }

  cancel(): void {
    this.reset(http2Error.cancel)
  }

  // ---- from the call ------------------------------------------------------------------------------------------

  set listener(listener: StreamListener) {
    this.#listener = listener
  }

  get isRemoteEnded(): boolean {
    return this.#isRemoteEnded
  }

  get hasHeaders(): boolean {
    return this.#hasHeaders
  }

  get pendingBytes(): number {
    return this.#pendingBytes
  }

  sendHeaders(headers: HeaderList, _isConstant: boolean, isEnd: boolean): void {
    this.#hasHeaders = true
    if (isEnd) this.#end(headers)
  }

  /** Gets a message with its prefix, or first the prefix and then the message in pieces. */
  write(bytes: Uint8Array): void {
    if (this.#isClosed || bytes.length === 0) return
    let piece = bytes
    if (this.#missingBytes === 0) {
      this.#missingBytes = lengthAt(bytes, 0)
      piece = bytes.subarray(messagePrefixBytes)
    }
    assert(piece.length <= this.#missingBytes, 'a response is written message by message')
    this.#missingBytes -= piece.length
    this.#pendingBytes += piece.length
    this.#incomplete.push(piece)
    if (this.#missingBytes > 0) return
    const pieces = this.#incomplete
    this.#incomplete = []
    const resolve = this.#waiting
    this.#waiting = undefined
    if (resolve === undefined) this.#unread.push(pieces)
    else resolve(this.#take(pieces))
  }

  end(trailers: HeaderList): void {
    this.#end(trailers)
  }

  reset(code: Http2ErrorCode): void {
    if (this.#isClosed) return
    this.#ending ??= cancelled
    this.#unread = []
    this.#incomplete = []
    this.#pendingBytes = 0
    this.#close(code)
  }

  pause(): void {
    this.#resumed ??= Promise.withResolvers()
  }

  resume(): void {
    this.#resumed?.resolve()
    this.#resumed = undefined
  }

  async #take(pieces: readonly Uint8Array[]): Promise<Uint8Array> {
    const size = pieces.reduce((sum, piece) => sum + piece.length, 0)
    this.#takenBytes = size
    if (pieces.length <= 1) return pieces[0] ?? emptyBytes
    const message = new Uint8Array(size)
    let position = 0
    let copied = 0
    for (const piece of pieces) {
      message.set(piece, position)
      position += piece.length
      copied += piece.length
      if (copied < copiedPerTurn) continue
      copied = 0
      await new Promise<void>((resolve) => this.#defer(resolve))
    }
    return message
  }

  #finishTaken(): void {
    if (this.#takenBytes === 0 || this.#isClosed) return
    this.#pendingBytes -= this.#takenBytes
    this.#takenBytes = 0
    if (this.#pendingBytes === 0) this.#listener?.onDrain()
  }

  #end(trailers: HeaderList): void {
    if (this.#isClosed || this.#ending !== undefined) return
    this.#ending = endingOf(trailers)
    if (this.#waiting !== undefined) this.#closeLater()
  }

  /** Closes after this turn, because the `Call` may still be inside the method that ended the stream. */
  #closeLater(): void {
    this.#defer(() => this.#close(undefined))
  }

  #close(code: Http2ErrorCode | undefined): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.resume()
    this.#waiting?.(undefined)
    this.#waiting = undefined
    this.#listener?.onClose(code)
  }
}

function endingOf(headers: HeaderList): CallEnding {
  const trailers = new Map<string, string>()
  const { fields } = headers
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string
    if (!/^(?::status|content-type|grpc-status|grpc-message)$/.test(name))
      trailers.set(name, fields[i + 1] as string)
  }
  return {
    status: Number(fieldOf(headers, 'grpc-status')) as GrpcStatus,
    text: decodeGrpcMessage(fieldOf(headers, 'grpc-message') ?? ''),
    trailers,
  }
}
