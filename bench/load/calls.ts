import {
  frameBytesMax,
  frameFlag,
  frameType,
  initialWindowBytes,
  readU32,
} from '../../src/net/http2/frame.ts'
import { type HeaderList, HpackEncoder } from '../../src/net/http2/index.ts'
import { type MethodName, methods } from '../../test/support/etcd-messages.ts'
import { decode, encode, type Message } from '../../test/support/protobuf.ts'
import { ClientConnection } from './client-connection.ts'
import type { Target } from './meter.ts'
import { frameHeader, requestHeaders } from './requests.ts'

export interface CallHandlers {
  /** A message is in bytes [at, end) of `bytes`, which are valid until this method returns. */
  message(bytes: Buffer, at: number, end: number, nowMs: number): void
  /** `status` is the gRPC status, or what broke the stream. Not called for streams that `destroy` ends. */
  ended(status: string, nowMs: number): void
}

type Waiting = { call: Call; frame: Buffer; dataBytes: number }

const messageHeadBytes = 5
/** Limit of the messages that wait for a flow-control window of the server. */
const waitingCountMax = 100_000

/** Unary and streaming calls on one connection, for loads that are more than one repeated request. */
export class CallConnection {
  readonly #connection: ClientConnection
  readonly #authority: string
  readonly #isSecure: boolean
  readonly #encoder = new HpackEncoder()
  readonly #headers = new Map<MethodName, HeaderList>()
  readonly #calls = new Map<number, Call>()
  #waiting: Waiting[] = []
  #nextStream = 1
  #sendWindow = initialWindowBytes
  #out: Uint8Array[] = []

  /** `failed` is called when the connection can no longer be used. */
  constructor({ host, port, ca }: Target, failed: (error: unknown) => void) {
    this.#authority = `${host}:${port}`
    this.#isSecure = ca !== undefined
    this.#connection = new ClientConnection({
      host,
      port,
      ca,
      failed,
      data: (stream, bytes, at, end, nowMs) => this.#calls.get(stream)?.receive(bytes, at, end, nowMs),
      ended: (stream, status, nowMs) => {
        const call = this.#calls.get(stream)
        this.#calls.delete(stream)
        call?.handlers.ended(status, nowMs)
      },
      granted: (stream, count) => this.#granted(stream, count),
      settled: () => undefined,
      isInUse: () => this.#calls.size > 0,
    })
  }

  async ready(): Promise<void> {
    await this.#connection.ready()
  }

  /** Abandons all calls. */
  destroy(): void {
    this.#calls.clear()
    this.#connection.destroy()
  }

  /** Opens a stream; it can send messages until it ends. */
  open(method: MethodName, handlers: CallHandlers): Call {
    const call = new Call(this.#nextStream, handlers, (message, isLast) => this.#send(call, message, isLast))
    this.#nextStream += 2
    this.#calls.set(call.stream, call)
    const block = this.#encoder.encodeConstant(this.#headersOf(method))
    const head = frameHeader(block.length, frameType.headers, frameFlag.endHeaders)
    Buffer.from(head.buffer).writeUInt32BE(call.stream, 5)
    this.#write(head, block)
    return call
  }

  /** Resolves with the answer; rejects when the status is not 0. */
  async unary(method: MethodName, request: Message): Promise<Message> {
    const { request: requestSchema, response } = methods[method]
    const { promise, resolve, reject } = Promise.withResolvers<Message>()
    let answer: Message = {}
    const call = this.open(method, {
      message: (bytes, at, end) => {
        answer = decode(Buffer.from(bytes.subarray(at, end)), response)
      },
      ended: (status) => {
        if (status === '0') resolve(answer)
        else reject(new Error(`${method}: status ${status}`))
      },
    })
    call.sendLast(encode(request, requestSchema))
    return await promise
  }

  #headersOf(method: MethodName): HeaderList {
    let headers = this.#headers.get(method)
    if (headers === undefined) {
      headers = requestHeaders(methods[method].path, this.#authority, this.#isSecure)
      this.#headers.set(method, headers)
    }
    return headers
  }

  #send(call: Call, message: Uint8Array, isLast: boolean): void {
    const dataBytes = messageHeadBytes + message.length
    if (dataBytes > frameBytesMax)
      throw new Error(`a message of over ${frameBytesMax} bytes is not supported by this load`)
    const head = frameHeader(dataBytes, frameType.data, isLast ? frameFlag.endStream : 0)
    const frame = Buffer.alloc(head.length + dataBytes)
    frame.set(head)
    frame.writeUInt32BE(call.stream, 5)
    frame.writeUInt32BE(message.length, head.length + 1)
    frame.set(message, head.length + messageHeadBytes)
    const waiting = { call, frame, dataBytes }
    if (this.#waiting.length === 0 && this.#fits(waiting)) this.#sendNow(waiting)
    else if (this.#waiting.length < waitingCountMax) this.#waiting.push(waiting)
    else throw new Error('the server accepts no more messages')
  }

  #fits({ call, dataBytes }: Waiting): boolean {
    const streamWindow = this.#connection.streamWindowBytes + call.grantedBytes - call.sentBytes
    return dataBytes <= this.#sendWindow && dataBytes <= streamWindow
  }

  #sendNow({ call, frame, dataBytes }: Waiting): void {
    this.#sendWindow -= dataBytes
    call.sentBytes += dataBytes
    this.#write(frame)
  }

  #granted(stream: number, count: number): void {
    if (stream === 0) this.#sendWindow += count
    else {
      const call = this.#calls.get(stream)
      if (call !== undefined) call.grantedBytes += count
    }
    let sent = 0
    for (const waiting of this.#waiting) {
      if (!this.#fits(waiting)) break
      this.#sendNow(waiting)
      sent++
    }
    this.#waiting = this.#waiting.slice(sent)
  }

  /** Combines all frames of one turn of the event loop into one write. */
  #write(...frames: Uint8Array[]): void {
    if (this.#out.length === 0) {
      setImmediate(() => {
        this.#connection.write(Buffer.concat(this.#out))
        this.#out = []
      })
    }
    this.#out.push(...frames)
  }
}

export class Call {
  readonly stream: number
  readonly handlers: CallHandlers
  grantedBytes = 0
  sentBytes = 0
  readonly #send: (message: Uint8Array, isLast: boolean) => void
  /** The first `#partBytes` of an incomplete message. Only its head is read until that is complete. */
  #part: Buffer = Buffer.alloc(messageHeadBytes)
  #partBytes = 0

  constructor(stream: number, handlers: CallHandlers, send: (message: Uint8Array, isLast: boolean) => void) {
    this.stream = stream
    this.handlers = handlers
    this.#send = send
  }

  send(message: Uint8Array): void {
    this.#send(message, false)
  }

  sendLast(message: Uint8Array): void {
    this.#send(message, true)
  }

  receive(chunk: Buffer, chunkAt: number, chunkEnd: number, nowMs: number): void {
    let at = this.#partBytes > 0 ? this.#complete(chunk, chunkAt, chunkEnd, nowMs) : chunkAt
    while (chunkEnd - at >= messageHeadBytes) {
      const messageEnd = at + sizeOfMessage(chunk, at)
      if (messageEnd > chunkEnd) break
      this.handlers.message(chunk, at + messageHeadBytes, messageEnd, nowMs)
      at = messageEnd
    }
    if (at < chunkEnd) this.#complete(chunk, at, chunkEnd, nowMs)
  }

  /** Copies the next bytes of the incomplete message. Returns where the rest of the chunk begins. */
  #complete(chunk: Buffer, chunkAt: number, chunkEnd: number, nowMs: number): number {
    let at = chunkAt
    for (;;) {
      const copied = chunk.copy(this.#part, this.#partBytes, at, chunkEnd)
      this.#partBytes += copied
      at += copied
      if (this.#partBytes < this.#part.length) return at
      const head = this.#part
      const size = sizeOfMessage(head, 0)
      if (size === head.length) break
      this.#part = Buffer.allocUnsafe(size)
      head.copy(this.#part)
    }
    const message = this.#part
    this.#part = Buffer.alloc(messageHeadBytes)
    this.#partBytes = 0
    this.handlers.message(message, messageHeadBytes, message.length, nowMs)
    return at
  }
}

/** The size of the message that begins at `at`, with its head. */
function sizeOfMessage(bytes: Buffer, at: number): number {
  if (bytes[at] !== 0) throw new Error('the server sent a compressed message')
  return messageHeadBytes + readU32(bytes, at + 1)
}
