import { connect, type Socket } from 'node:net'
import {
  FrameReader,
  FrameWriter,
  frameFlag,
  frameType,
  http2Error,
  readU32,
} from '../../src/net/http2/frame.ts'
import { clientPreface, fieldOf, HpackDecoder, HpackEncoder, headerList } from '../../src/net/http2/index.ts'

export interface Address {
  readonly host: string
  readonly port: number
}

/**
 * An HTTP/2 client that can send any bytes. It records how the server ends its streams and the connection, and disconnects
 * after a GOAWAY.
 */
export class HostileSocket {
  /** Name of the GOAWAY code. */
  goAway: string | undefined
  /** Name of the first RST_STREAM code. */
  reset: string | undefined
  /** The first status of a call other than 0. */
  status: string | undefined
  readonly closed: Promise<void>
  readonly #socket: Socket
  readonly #reader = new FrameReader()
  readonly #decoder = new HpackDecoder({ tableBytesMax: 4096, listBytesMax: 65_536 })

  /** `isReading` false: never reads what the server sends. `receive` takes the bytes of another protocol than HTTP/2. */
  constructor({ host, port }: Address, isReading = true, receive?: (bytes: Uint8Array) => void) {
    this.#socket = connect({ host, port, noDelay: true })
    this.#socket.on('error', () => undefined)
    this.closed = new Promise((resolve) => this.#socket.once('close', () => resolve()))
    if (isReading) this.#socket.on('data', receive ?? ((bytes) => this.#receive(bytes)))
    else this.#socket.pause()
  }

  get isClosed(): boolean {
    return this.#socket.closed || this.#socket.destroyed
  }

  /** Bytes that the system has accepted so far. */
  get bytesSent(): number {
    return this.#socket.bytesWritten - this.#socket.writableLength
  }

  /** Resolves when the system has accepted the bytes, or the connection has closed. */
  async write(...parts: readonly Uint8Array[]): Promise<void> {
    if (this.isClosed) return
    const written = new Promise<void>((resolve) => this.#socket.write(Buffer.concat(parts), () => resolve()))
    await Promise.race([written, this.closed])
  }

  destroy(): void {
    this.#socket.destroy()
  }

  #receive(bytes: Uint8Array): void {
    this.#reader.push(bytes)
    while (this.#reader.next()) {
      const { type, payload, flags } = this.#reader
      if (type === frameType.goAway) {
        this.goAway ??= nameOf(readU32(payload, 4))
        this.destroy()
      } else if (type === frameType.rstStream) this.reset ??= nameOf(readU32(payload, 0))
      else if (type === frameType.headers) this.#headers(payload, flags)
    }
  }

  #headers(block: Uint8Array, flags: number): void {
    const status = fieldOf(this.#decoder.decode(block), 'grpc-status')
    if ((flags & frameFlag.endStream) !== 0 && status !== '0') this.status ??= status
  }
}

function nameOf(code: number): string {
  return Object.entries(http2Error).find(([, known]) => known === code)?.[0] ?? `code ${code}`
}

export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Uint8Array {
  const head = Buffer.alloc(9)
  head.writeUIntBE(payload.length, 0, 3)
  head[3] = type
  head[4] = flags
  head.writeUInt32BE(stream, 5)
  return Buffer.concat([head, payload])
}

/** Repeats a frame. */
export function many(count: number, one: Uint8Array): Uint8Array {
  return Buffer.alloc(count * one.length, one)
}

/** The preface and SETTINGS. `windowBytes` is what the server may send ahead on each stream. */
export function opening(windowBytes = 65_535): Uint8Array {
  const frames = new FrameWriter()
  frames.settings([[4, windowBytes]])
  return Buffer.concat([clientPreface, ...frames.take()])
}

const requestBlocks = new Map<string, Uint8Array>()

/** HEADERS of a call. The block does not change the HPACK table, so it can be sent on any connection. */
export function callHeaders(stream: number, path: string, isEnd = false): Uint8Array {
  let block = requestBlocks.get(path)
  if (block === undefined) {
    const fields = [':method', 'POST', ':scheme', 'http', ':path', path, 'content-type', 'application/grpc']
    block = new HpackEncoder().encode(headerList([...fields, 'te', 'trailers']))
    requestBlocks.set(path, block)
  }
  const flags = frameFlag.endHeaders | (isEnd ? frameFlag.endStream : 0)
  return frame(frameType.headers, flags, stream, block)
}

/** DATA with a message whose prefix claims `claimedBytes`. */
export function messageData(
  stream: number,
  body: Uint8Array,
  { claimedBytes = body.length, isEnd = false }: { claimedBytes?: number; isEnd?: boolean } = {},
): Uint8Array {
  const message = Buffer.alloc(5 + body.length)
  message.writeUInt32BE(claimedBytes, 1)
  message.set(body, 5)
  return frame(frameType.data, isEnd ? frameFlag.endStream : 0, stream, message)
}
