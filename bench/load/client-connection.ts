import { connect, type Socket } from 'node:net'
import { connect as connectWithTls } from 'node:tls'
import {
  clientPreface,
  frameFlag,
  frameHeaderBytes,
  frameType,
  initialWindowBytes,
  readU16,
  readU31,
  readU32,
  settingId,
  windowBytesMax,
} from '../../src/net/http2/frame.ts'
import { fieldOf, HpackDecoder } from '../../src/net/http2/index.ts'
import type { Target } from './meter.ts'

export interface ClientConnectionOptions extends Target {
  /** The next bytes of a response are in [at, end) of `bytes`, which are valid until this method returns. */
  data(stream: number, bytes: Buffer, at: number, end: number, nowMs: number): void
  /** The response is complete. `status` is the gRPC status, or what broke the stream. */
  ended(stream: number, status: string, nowMs: number): void
  /** The server enlarged the window of a stream, or with 0 that of the connection. */
  granted(stream: number, count: number): void
  /** All frames that have arrived were handled. */
  settled(nowMs: number): void
  failed(error: unknown): void
  /** Whether calls are open, so that the end of the connection is an error. */
  isInUse(): boolean
}

/** Shared by all sockets: the bytes are handled before the next read. */
const readBuffer = Buffer.allocUnsafeSlow(256 * 1024)
const nothing = Buffer.alloc(0)

/**
 * The client side of one HTTP/2 connection. It supports only what a load needs and never copies bulk data, so that it uses less
 * CPU time than the server under test.
 */
export class ClientConnection {
  readonly #options: ClientConnectionOptions
  readonly #socket: Socket
  readonly #connected: Promise<void>
  readonly #decoder = new HpackDecoder({ tableBytesMax: 4096, listBytesMax: 65_536 })
  /** Received bytes that were not yet returned to the window. */
  #consumed = 0
  /** The first part of an incomplete frame. Of a data frame, only its header can be here. */
  #rest: Buffer = nothing
  /** The data frame that is being read. */
  #dataLeft = 0
  #dataStream = 0
  #dataEnds = false
  #streamWindowBytes = initialWindowBytes

  constructor(options: ClientConnectionOptions) {
    this.#options = options
    const { host, port, ca } = options
    const onread = {
      buffer: readBuffer,
      callback: (size: number): boolean => {
        try {
          this.#receive(readBuffer.subarray(0, size))
        } catch (error) {
          options.failed(error)
        }
        return true
      },
    }
    if (ca === undefined) this.#socket = connect({ host, port, noDelay: true, onread })
    else {
      // Node also has `onread` for TLS, but its types do not.
      const secure = { host, port, onread, ca, ALPNProtocols: ['h2'] }
      this.#socket = connectWithTls(secure)
      this.#socket.setNoDelay(true)
    }
    const event = ca === undefined ? 'connect' : 'secureConnect'
    this.#connected = new Promise<void>((resolve) => this.#socket.once(event, resolve))
    this.#socket.once('error', (error) => options.failed(error))
    this.#socket.once('close', () => {
      if (options.isInUse()) options.failed(new Error('the server closed a connection with open calls'))
    })
  }

  /** The initial window of a stream, as the server has set it. */
  get streamWindowBytes(): number {
    return this.#streamWindowBytes
  }

  async ready(): Promise<void> {
    await this.#connected
    const settings = Buffer.alloc(frameHeaderBytes + 12)
    settings.set([0, 0, 12, frameType.settings])
    settings.writeUInt16BE(settingId.enablePush, 9)
    settings.writeUInt16BE(settingId.initialWindowSize, 15)
    settings.writeUInt32BE(windowBytesMax, 17)
    this.#socket.write(Buffer.concat([clientPreface, settings, grant(windowBytesMax - initialWindowBytes)]))
  }

  write(frames: Uint8Array): void {
    this.#socket.write(frames)
  }

  destroy(): void {
    this.#socket.destroy()
  }

  #receive(chunk: Buffer): void {
    const nowMs = performance.now()
    let at = this.#dataLeft > 0 ? this.#data(chunk, 0, nowMs) : 0
    let bytes = chunk
    if (this.#rest.length > 0) {
      bytes = Buffer.concat([this.#rest, chunk])
      this.#rest = nothing
      at = 0
    }
    while (bytes.length - at >= frameHeaderBytes) {
      const size = (readU16(bytes, at) << 8) + (bytes[at + 2] as number)
      if (bytes[at + 3] === frameType.data) at = this.#dataHeader(bytes, at, size, nowMs)
      else {
        const end = at + frameHeaderBytes + size
        if (end > bytes.length) break
        this.#frame(bytes, at, end, nowMs)
        at = end
      }
    }
    if (at < bytes.length) this.#rest = Buffer.from(bytes.subarray(at))
    if (this.#consumed > windowBytesMax >>> 1) {
      this.#socket.write(grant(this.#consumed))
      this.#consumed = 0
    }
    this.#options.settled(nowMs)
  }

  #dataHeader(bytes: Buffer, at: number, size: number, nowMs: number): number {
    this.#dataLeft = size
    this.#dataStream = readU31(bytes, at + 5)
    this.#dataEnds = ((bytes[at + 4] as number) & frameFlag.endStream) !== 0
    this.#consumed += size
    return this.#data(bytes, at + frameHeaderBytes, nowMs)
  }

  /** Passes on the available bytes of the data frame and returns the position after them. */
  #data(bytes: Buffer, at: number, nowMs: number): number {
    const end = Math.min(bytes.length, at + this.#dataLeft)
    this.#dataLeft -= end - at
    if (end > at) this.#options.data(this.#dataStream, bytes, at, end, nowMs)
    if (this.#dataLeft === 0 && this.#dataEnds) this.#options.ended(this.#dataStream, 'no trailers', nowMs)
    return end
  }

  #frame(bytes: Buffer, at: number, end: number, nowMs: number): void {
    const [type, flags] = [bytes[at + 3] as number, bytes[at + 4] as number]
    const stream = readU31(bytes, at + 5)
    if (type === frameType.headers) {
      const expected = frameFlag.endHeaders | (flags & frameFlag.endStream)
      if (flags !== expected) throw new Error(`headers with flags ${flags} are not supported by this client`)
      const list = this.#decoder.decode(bytes.subarray(at + frameHeaderBytes, end))
      if ((flags & frameFlag.endStream) !== 0) {
        this.#options.ended(stream, fieldOf(list, 'grpc-status') ?? 'no status', nowMs)
      }
    } else if (type === frameType.rstStream) this.#options.ended(stream, 'reset', nowMs)
    else if (type === frameType.goAway)
      this.#options.failed(new Error('the server closed the connection (GOAWAY)'))
    else if (type === frameType.windowUpdate) {
      this.#options.granted(stream, readU31(bytes, at + frameHeaderBytes))
    } else this.#control(type, flags, bytes.subarray(at, end))
  }

  #control(type: number, flags: number, frame: Buffer): void {
    const isAnswered = type === frameType.ping || type === frameType.settings
    if (!isAnswered || (flags & frameFlag.ack) !== 0) return
    if (type === frameType.settings) this.#settings(frame)
    const answer = type === frameType.ping ? Buffer.from(frame) : Buffer.alloc(frameHeaderBytes)
    answer[3] = type
    answer[4] = frameFlag.ack
    this.#socket.write(answer)
  }

  #settings(frame: Buffer): void {
    for (let at = frameHeaderBytes; at + 6 <= frame.length; at += 6) {
      if (readU16(frame, at) === settingId.initialWindowSize) this.#streamWindowBytes = readU32(frame, at + 2)
    }
  }
}

function grant(count: number): Buffer {
  const frame = Buffer.alloc(frameHeaderBytes + 4)
  frame.set([0, 0, 4, frameType.windowUpdate])
  frame.writeUInt32BE(count, frameHeaderBytes)
  return frame
}
