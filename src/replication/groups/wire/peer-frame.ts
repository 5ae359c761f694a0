import {
  allocateMemory,
  assert,
  ByteReader,
  ByteWriter,
  concatBytes,
  copyBytes,
  crc32c,
  freeMemory,
  QuorateError,
} from '../../../base/util/index.ts'

/**
 * Frames on the connection between two nodes. A message is one frame, or several frames of which all but the last have the
 * flag "more follows". Frames of the two classes may alternate, so a heartbeat can overtake a large message.
 *
 * Shape: u8 magic 0x51 | u8 version 1 | u8 class | u8 flags (1: more follows) | u32 group | u32 length |
 *        u32 payload checksum | u32 header checksum over the 16 bytes before | payload
 * Format: docs/internals/formats/peers.md.
 */

/** Control frames are sent before waiting bulk frames. */
export const frameClass = { control: 0, bulk: 1 } as const
export type FrameClass = (typeof frameClass)[keyof typeof frameClass]

export const frameHeaderSize = 20
/** Larger messages are split into frames of this size, so that a control frame waits for at most one of them. */
export const framePayloadMax: number = 64 * 1024
const magic = 0x51
const frameVersion = 1
const flagMore = 1

export interface PeerMessageBytes {
  readonly frameClass: FrameClass
  readonly group: number
  readonly payload: Uint8Array
}

/** The frames of one message, in the order in which they must be written. */
export function framesOf(message: PeerMessageBytes): Uint8Array[] {
  const frames: Uint8Array[] = []
  const { payload } = message
  for (let start = 0; start === 0 || start < payload.length; start += framePayloadMax) {
    const end = Math.min(start + framePayloadMax, payload.length)
    const frame = allocateMemory(frameHeaderSize + end - start)
    const writer = new ByteWriter(frame)
    writer.u8(magic)
    writer.u8(frameVersion)
    writer.u8(message.frameClass)
    writer.u8(end < payload.length ? flagMore : 0)
    writer.u32(message.group)
    writer.u32(end - start)
    writer.u32(crc32c(payload, 0, start, end))
    writer.u32(crc32c(frame, 0, 0, writer.size))
    frame.set(payload.subarray(start, end), frameHeaderSize)
    frames.push(frame)
  }
  return frames
}

/** A frame with a complete header and the first `filled` bytes of its payload. */
interface OpenFrame {
  readonly header: FrameHeader
  readonly payload: Uint8Array
  filled: number
}

/** The payloads received so far of a message that needs more frames. */
interface PartialMessage {
  readonly parts: Uint8Array[]
  size: number
}

/** Splits a byte stream into messages. Every violation throws, and then the caller must close the connection. */
export class FrameReader {
  #messageBytesMax: number
  /** The first `#headSize` bytes of a header that was cut by the end of a read. */
  readonly #head = new Uint8Array(frameHeaderSize)
  #headSize = 0
  #open: OpenFrame | undefined
  #hasView = false
  /** One for each frame class. */
  readonly #partial: [PartialMessage | undefined, PartialMessage | undefined] = [undefined, undefined]

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax
  }

  /** Whether a message of the last `push` is a view on its bytes. Otherwise they can be reused. */
  get hasView(): boolean {
    return this.#hasView
  }

  /** Changes the size limit. A peer may send larger messages once its handshake is accepted. */
  allow(messageBytesMax: number): void {
    this.#messageBytesMax = messageBytesMax
  }

  /**
   * The messages that these bytes complete. The payload of a message is a view on `bytes` if they contain all of it. Errors:
   * `frame-malformed`, `frame-too-large`, `format-unsupported`.
   */
  push(bytes: Uint8Array): PeerMessageBytes[] {
    const messages: PeerMessageBytes[] = []
    this.#hasView = false
    let at = 0
    while (at < bytes.length) {
      if (this.#open !== undefined) at += this.#fill(this.#open, bytes, at, messages)
      else if (this.#headSize === 0 && bytes.length - at >= frameHeaderSize) {
        const header = readHeader(bytes, at)
        at = this.#begin(header, bytes, at + frameHeaderSize, messages)
      } else {
        const part = bytes.subarray(at, at + frameHeaderSize - this.#headSize)
        this.#head.set(part, this.#headSize)
        this.#headSize += part.length
        at += part.length
        if (this.#headSize < frameHeaderSize) break
        this.#headSize = 0
        at = this.#begin(readHeader(this.#head, 0), bytes, at, messages)
      }
    }
    return messages
  }

  /** Reads the payload after a header. Returns the position of the next frame, or the end of `bytes`. */
  #begin(header: FrameHeader, bytes: Uint8Array, at: number, messages: PeerMessageBytes[]): number {
    const size = (this.#partial[header.frameClass]?.size ?? 0) + header.length
    if (size > this.#messageBytesMax) {
      throw new QuorateError('frame-too-large', `a message is larger than ${this.#messageBytesMax} bytes`)
    }
    const end = at + header.length
    if (end <= bytes.length) {
      const payload = bytes.subarray(at, end)
      this.#hasView ||= !header.more && this.#partial[header.frameClass] === undefined
      // A view on a part of a message would keep the whole received chunk in memory until the message is complete.
      this.#finishFrame(header, header.more ? copyBytes(payload) : payload, messages)
      return end
    }
    const open = { header, payload: allocateMemory(header.length), filled: 0 }
    this.#open = open
    return at + this.#fill(open, bytes, at, messages)
  }

  /** Copies payload bytes into the open frame and returns their number. */
  #fill(open: OpenFrame, bytes: Uint8Array, at: number, messages: PeerMessageBytes[]): number {
    const { header, payload, filled } = open
    const part = bytes.subarray(at, at + payload.length - filled)
    payload.set(part, filled)
    open.filled += part.length
    if (open.filled === payload.length) {
      this.#open = undefined
      this.#finishFrame(header, payload, messages)
    }
    return part.length
  }

  #finishFrame(header: FrameHeader, payload: Uint8Array, messages: PeerMessageBytes[]): void {
    if (crc32c(payload) !== header.payloadChecksum) {
      throw new QuorateError('frame-malformed', 'a frame does not match its payload checksum')
    }
    const { frameClass, group, more } = header
    const partial = this.#partial[frameClass]
    if (more) {
      if (partial === undefined) this.#partial[frameClass] = { parts: [payload], size: payload.length }
      else {
        partial.parts.push(payload)
        partial.size += payload.length
      }
      return
    }
    this.#partial[frameClass] = undefined
    const whole = partial === undefined ? payload : concatBytes([...partial.parts, payload])
    for (const part of partial?.parts ?? []) freeMemory(part)
    messages.push({ frameClass, group, payload: whole })
  }
}

interface FrameHeader {
  readonly frameClass: FrameClass
  readonly more: boolean
  readonly group: number
  readonly length: number
  readonly payloadChecksum: number
}

function readHeader(input: Uint8Array, position: number): FrameHeader {
  const reader = new ByteReader(input, position, position + frameHeaderSize)
  const foundMagic = reader.u8()
  if (foundMagic !== magic) {
    throw new QuorateError(
      'frame-malformed',
      `a frame starts with byte ${foundMagic}, not with ${magic}: the sender is probably no Quorate node`,
    )
  }
  const version = reader.u8()
  const kind = reader.u8()
  const flags = reader.u8()
  const group = reader.u32()
  const length = reader.u32()
  const payloadChecksum = reader.u32()
  if (crc32c(input, 0, position, position + 16) !== reader.u32()) {
    throw new QuorateError('frame-malformed', 'a frame does not match its header checksum')
  }
  if (version !== frameVersion) {
    throw new QuorateError(
      'format-unsupported',
      `a frame has version ${version}, but this build knows only version ${frameVersion}`,
    )
  }
  if (kind !== frameClass.control && kind !== frameClass.bulk) {
    throw new QuorateError('frame-malformed', `a frame has the unknown class ${kind}`)
  }
  if (length > framePayloadMax) {
    throw new QuorateError(
      'frame-too-large',
      `a frame of ${length} bytes is over the limit of ${framePayloadMax}`,
    )
  }
  assert(reader.remaining === 0, 'the whole header was read')
  return { frameClass: kind, more: (flags & flagMore) !== 0, group, length, payloadChecksum }
}
