/**
 * The frames of HTTP/2: their constants, the errors that they can cause, and a reader and a writer for them.
 *
 * Frame layout, in network byte order:
 *
 *   u24 length | u8 type | u8 flags | u1 reserved, u31 stream | length bytes of payload
 *
 * Source: RFC 9113, section 4.1 (layout), 6 (types and flags), 7 (error codes).
 */
import { concatBytes, copyBytes, ErrorWithoutStack, emptyBytes, putBytes } from '../../base/util/index.ts'

/** Size of the header in front of each payload. */
export const frameHeaderBytes = 9

export const frameType = {
  data: 0,
  headers: 1,
  priority: 2,
  rstStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const

export const frameFlag = { ack: 0x1, endStream: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const

export const http2Error = {
  noError: 0,
  protocolError: 1,
  internalError: 2,
  flowControlError: 3,
  settingsTimeout: 4,
  streamClosed: 5,
  frameSizeError: 6,
  refusedStream: 7,
  cancel: 8,
  compressionError: 9,
  connectError: 10,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
  http11Required: 13,
} as const
export type Http2ErrorCode = (typeof http2Error)[keyof typeof http2Error]

const errorCodes: ReadonlySet<number> = new Set(Object.values(http2Error))

/** Unknown codes are treated as INTERNAL_ERROR (section 7). */
export function errorCodeOf(code: number): Http2ErrorCode {
  return errorCodes.has(code) ? (code as Http2ErrorCode) : http2Error.internalError
}

/** Whether a HEADERS frame is among these. It is only a guess if the bytes begin inside a frame. */
export function opensStream(frames: Uint8Array): boolean {
  for (
    let at = 0;
    at + frameHeaderBytes <= frames.length;
    at += frameHeaderBytes + (readU32(frames, at) >>> 8)
  )
    if (frames[at + 3] === frameType.headers) return true
  return false
}

/** Thrown by a frame handler when the client broke the protocol. The connection ends (RFC 9113, section 5.4.1). */
export class ConnectionError extends ErrorWithoutStack {
  override readonly name = 'ConnectionError'
  readonly code: Http2ErrorCode

  constructor(code: Http2ErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

export const settingId = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const

/** The connection preface: the first bytes of every HTTP/2 client (section 3.4). */
export const clientPreface: Uint8Array = Uint8Array.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', (character) =>
  character.charCodeAt(0),
)

/** The largest payload that is allowed without a SETTINGS_MAX_FRAME_SIZE (section 4.2). */
export const frameBytesMax = 16_384
/** The size of every window when a connection starts (section 6.9.2). */
export const initialWindowBytes = 65_535
export const windowBytesMax = 0x7fff_ffff

export function readU31(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at) & 0x7fff_ffff
}

export function readU32(bytes: Uint8Array, at: number): number {
  const [a, b, c, d] = [bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]]
  return (((a as number) << 24) | ((b as number) << 16) | ((c as number) << 8) | (d as number)) >>> 0
}

export function readU16(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number)
}

/**
 * Splits received bytes into frames. Call `push`, then `next` until it returns false. After each `next`, the fields describe
 * the current frame.
 *
 * `payload` is a view on the pushed bytes. Only a frame that arrives in several reads is copied. The copy grows with the
 * received bytes, never with the length that the frame claims.
 */
export class FrameReader {
  type = 0
  flags = 0
  streamId = 0
  payload: Uint8Array = emptyBytes
  #bytes: Uint8Array = emptyBytes
  #position = 0
  /** `#bytes` is a copy and not the caller's memory. */
  #isCopy = true

  /** Bytes that were pushed and are not part of a returned frame. */
  get unreadBytes(): number {
    return this.#bytes.length - this.#position
  }

  push(bytes: Uint8Array): void {
    this.#isCopy = this.#position < this.#bytes.length
    this.#bytes = this.#isCopy ? concatBytes([this.#bytes.subarray(this.#position), bytes]) : bytes
    this.#position = 0
  }

  /** Reads one frame. Returns false when more bytes are needed. Throws a ConnectionError when the frame is too large. */
  next(): boolean {
    const bytes = this.#bytes
    const start = this.#position
    if (bytes.length - start < frameHeaderBytes) return this.#wait()
    const [a, b, c] = [bytes[start], bytes[start + 1], bytes[start + 2]]
    const length = ((a as number) << 16) | ((b as number) << 8) | (c as number)
    this.type = bytes[start + 3] as number
    this.flags = bytes[start + 4] as number
    this.streamId = readU31(bytes, start + 5)
    if (length > frameBytesMax) {
      throw new ConnectionError(http2Error.frameSizeError, `frame of ${length} bytes is too large`)
    }
    const end = start + frameHeaderBytes + length
    if (bytes.length < end) return this.#wait()
    this.payload = new Uint8Array(bytes.buffer, bytes.byteOffset + start + frameHeaderBytes, length)
    this.#position = end
    return true
  }

  /** The payload of a DATA or HEADERS frame without its padding (section 6.1). */
  unpaddedPayload(): Uint8Array {
    const { payload, flags } = this
    if ((flags & frameFlag.padded) === 0) return payload
    const padding = payload[0]
    if (padding === undefined) {
      throw new ConnectionError(http2Error.frameSizeError, 'padded frame without a padding length')
    }
    if (padding >= payload.length) {
      throw new ConnectionError(http2Error.protocolError, 'padding is longer than the payload')
    }
    return payload.subarray(1, payload.length - padding)
  }

  /**
   * Copies the rest, which is at most one frame. A view would keep the whole read in memory, and the caller may reuse its
   * buffer.
   */
  #wait(): false {
    this.payload = emptyBytes
    if (this.#position === this.#bytes.length) {
      this.#bytes = emptyBytes
      this.#position = 0
      this.#isCopy = true
    } else if (this.#position > 0 || !this.#isCopy) {
      this.#bytes = copyBytes(this.#bytes.subarray(this.#position))
      this.#position = 0
      this.#isCopy = true
    }
    return false
  }
}

/** Size of a connection's first page. Each further page is twice as large, up to the maximum. */
const firstPageBytes = 1024
const pageBytesMax = 32 * 1024
/** Larger payloads are passed on without a copy. For smaller ones, a copy is cheaper than another piece. */
export const copiedBytesMax: number = 2 * 1024

/** A complete SETTINGS frame with the ACK flag. */
export const settingsAck: Uint8Array = Uint8Array.of(0, 0, 0, frameType.settings, frameFlag.ack, 0, 0, 0, 0)

/**
 * Encodes frames into as few pieces as possible. The caller takes the pieces and writes them to the socket.
 *
 * Small frames are written next to each other into a page of memory. Large payloads become pieces of their own.
 */
export class FrameWriter {
  #pieces: Uint8Array[] = []
  #page: Uint8Array = emptyBytes
  /** The current piece is `#page[#start, #used)`. */
  #start = 0
  #used = 0
  #size = 0

  /** Bytes that `take` would return. */
  get size(): number {
    return this.#size
  }

  /** Returns and removes all pieces, in order. Do not change them. */
  take(): readonly Uint8Array[] {
    this.#closePiece()
    const pieces = this.#pieces
    this.#pieces = []
    this.#size = 0
    return pieces
  }

  /**
   * Lets new frames overwrite the pieces that were taken. Their page is still in the CPU cache, and a new one would be zeroed
   * first.
   */
  reuse(): void {
    if (this.#size > 0) return
    this.#start = 0
    this.#used = 0
  }

  settings(values: readonly (readonly [id: number, value: number])[]): void {
    this.#header(6 * values.length, frameType.settings, 0, 0)
    for (const [id, value] of values) {
      this.#u16(id)
      this.#u32(value)
    }
  }

  /** Adds encoded frames that many connections share. A connection that sends nothing else needs no page. */
  constant(frames: Uint8Array): void {
    if (this.#page.length === 0) this.#addPiece(frames)
    else this.#payload(frames)
  }

  /** `payload` has eight bytes. */
  ping(payload: Uint8Array, isAck: boolean): void {
    this.#header(8, frameType.ping, isAck ? frameFlag.ack : 0, 0)
    this.#payload(payload)
  }

  goAway(lastStreamId: number, code: Http2ErrorCode, text: Uint8Array): void {
    this.#header(8 + text.length, frameType.goAway, 0, 0)
    this.#u32(lastStreamId)
    this.#u32(code)
    this.#payload(text)
  }

  windowUpdate(streamId: number, increment: number): void {
    this.#header(4, frameType.windowUpdate, 0, streamId)
    this.#u32(increment)
  }

  rstStream(streamId: number, code: Http2ErrorCode): void {
    this.#header(4, frameType.rstStream, 0, streamId)
    this.#u32(code)
  }

  /** A block larger than `frameBytesMax` continues in CONTINUATION frames (section 6.10). */
  headers(streamId: number, block: Uint8Array, isEnd: boolean): void {
    const endFlag = isEnd ? frameFlag.endStream : 0
    if (block.length <= frameBytesMax) {
      this.#header(block.length, frameType.headers, frameFlag.endHeaders | endFlag, streamId)
      this.#payload(block)
      return
    }
    for (let start = 0; start < block.length; start += frameBytesMax) {
      const part = block.subarray(start, start + frameBytesMax)
      const lastFlag = start + frameBytesMax >= block.length ? frameFlag.endHeaders : 0
      const type = start === 0 ? frameType.headers : frameType.continuation
      this.#header(part.length, type, lastFlag | (start === 0 ? endFlag : 0), streamId)
      this.#payload(part)
    }
  }

  data(streamId: number, payload: Uint8Array, isEnd: boolean): void {
    this.#header(payload.length, frameType.data, isEnd ? frameFlag.endStream : 0, streamId)
    this.#payload(payload)
  }

  /** One DATA frame with a copy of both parts, which have at most `copiedBytesMax` each. */
  copiedData(streamId: number, head: Uint8Array, body: Uint8Array): void {
    this.#header(head.length + body.length, frameType.data, 0, streamId)
    this.#payload(head)
    this.#payload(body)
  }

  #header(length: number, type: number, flags: number, streamId: number): void {
    this.#reserve(frameHeaderBytes)
    const page = this.#page
    const at = this.#used
    page[at] = length >>> 16
    page[at + 1] = length >>> 8
    page[at + 2] = length
    page[at + 3] = type
    page[at + 4] = flags
    page[at + 5] = streamId >>> 24
    page[at + 6] = streamId >>> 16
    page[at + 7] = streamId >>> 8
    page[at + 8] = streamId
    this.#advance(frameHeaderBytes)
  }

  #u16(value: number): void {
    this.#reserve(2)
    this.#page[this.#used] = value >>> 8
    this.#page[this.#used + 1] = value
    this.#advance(2)
  }

  #u32(value: number): void {
    this.#reserve(4)
    const page = this.#page
    const at = this.#used
    page[at] = value >>> 24
    page[at + 1] = value >>> 16
    page[at + 2] = value >>> 8
    page[at + 3] = value
    this.#advance(4)
  }

  #payload(bytes: Uint8Array): void {
    if (bytes.length <= copiedBytesMax) {
      this.#reserve(bytes.length)
      putBytes(this.#page, this.#used, bytes)
      this.#advance(bytes.length)
      return
    }
    this.#addPiece(bytes)
  }

  #addPiece(bytes: Uint8Array): void {
    this.#closePiece()
    this.#pieces.push(bytes)
    this.#size += bytes.length
  }

  #advance(count: number): void {
    this.#used += count
    this.#size += count
  }

  #reserve(count: number): void {
    if (this.#used + count <= this.#page.length) return
    this.#closePiece()
    const bytes = Math.min(Math.max(2 * this.#page.length, firstPageBytes), pageBytesMax)
    this.#page = new Uint8Array(Math.max(bytes, count))
    this.#start = 0
    this.#used = 0
  }

  #closePiece(): void {
    if (this.#start === this.#used) return
    this.#pieces.push(this.#page.subarray(this.#start, this.#used))
    this.#start = this.#used
  }
}
