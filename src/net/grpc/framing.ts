/**
 * Message framing of gRPC over HTTP/2. A message is
 *
 *   u8 compressed (0 or 1) | u32 length, big-endian | length bytes
 *
 * Messages are independent of DATA frames: a message may span frames, and a frame may hold several messages.
 *
 * Source: grpc/doc/PROTOCOL-HTTP2.md, "Length-Prefixed-Message". Error texts equal those of grpc-go, which clients know.
 */
import { concatBytes, Slab } from '../../base/util/index.ts'
import { GrpcError, grpcStatus, type UnaryResponse } from './service.ts'

export const messagePrefixBytes = 5

/**
 * First size of the buffer for a message in pieces. It grows with the received bytes, not with the length that the prefix
 * claims.
 */
const firstBufferBytes = 16 * 1024

/** Decompresses a message. Throws a GrpcError when the result exceeds `bytesMax` or the input is damaged. */
export type Decompress = (bytes: Uint8Array, bytesMax: number) => Uint8Array

export interface MessageLimits {
  readonly messageBytesMax: number
  /** Undefined unless the call's `grpc-encoding` is `gzip`. */
  readonly decompress: Decompress | undefined
}

/** Returns a copy of the message with its prefix. */
export function frameMessage(message: Uint8Array): Uint8Array {
  const framed = new Uint8Array(messagePrefixBytes + message.length)
  writePrefix(framed, message.length)
  framed.set(message, messagePrefixBytes)
  return framed
}

/** Returns the message as one piece. */
export function wholeResponse(response: UnaryResponse): Uint8Array {
  return response instanceof Uint8Array ? response : concatBytes(response)
}

export function sizeOf(message: UnaryResponse): number {
  if (message instanceof Uint8Array) return message.length
  return message.reduce((size, piece) => size + piece.length, 0)
}

/** Returns the prefix of an uncompressed message. */
export function messagePrefix(length: number): Uint8Array {
  const prefix = new Uint8Array(messagePrefixBytes)
  writePrefix(prefix, length)
  return prefix
}

export function writePrefix(bytes: Uint8Array, length: number): void {
  bytes[1] = length >>> 24
  bytes[2] = length >>> 16
  bytes[3] = length >>> 8
  bytes[4] = length
}

/** Small requests share memory, because they live only as long as their calls. A handler copies what it keeps for longer. */
const slab = new Slab()

/**
 * Returns the message if `chunk` holds exactly one, and undefined otherwise. Most unary requests need no decoder.
 *
 * Throws the same errors as `MessageDecoder.next`.
 */
export function wholeMessage(chunk: Uint8Array, limits: MessageLimits): Uint8Array | undefined {
  if (chunk.length < messagePrefixBytes) return undefined
  if (chunk.length !== messagePrefixBytes + lengthAt(chunk, 0)) return undefined
  const length = chunk.length - messagePrefixBytes
  checkLength(length, limits)
  let message = new Uint8Array(chunk.buffer, chunk.byteOffset + messagePrefixBytes, length)
  if (isSmallPart(message)) {
    const copy = slab.take(length)
    copy.set(message)
    message = copy
  }
  return decompressed(chunk[0] as number, message, limits)
}

/**
 * Splits chunks into messages. Call `push` with a chunk, then `next` until it returns undefined.
 *
 * It stores at most twice the received bytes, whatever length a prefix claims.
 */
export class MessageDecoder {
  readonly #limits: MessageLimits
  readonly #prefix = new Uint8Array(messagePrefixBytes)
  #prefixFilled = 0
  /** The first part of a message that arrives in pieces. */
  #body: Uint8Array | undefined
  #bodyFilled = 0
  #chunk: Uint8Array | undefined
  #position = 0

  constructor(limits: MessageLimits) {
    this.#limits = limits
  }

  /** The input does not end inside a message. */
  get isBetweenMessages(): boolean {
    return this.#prefixFilled === 0 && this.#chunk === undefined
  }

  /** Stored bytes: an incomplete message and the unread rest of the chunk. */
  get bufferedBytes(): number {
    const chunkBytes = this.#chunk === undefined ? 0 : this.#chunk.length - this.#position
    return chunkBytes + (this.#body?.length ?? 0)
  }

  /** Drops the stored bytes. The decoder must not be used afterwards. */
  drop(): void {
    this.#body = undefined
    this.#chunk = undefined
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return
    this.#chunk = chunk
    this.#position = 0
  }

  /**
   * Returns the next message, or undefined when more bytes are needed.
   *
   * Throws a GrpcError, after which the decoder must not be used: RESOURCE_EXHAUSTED for a message that is too large,
   * INTERNAL for an invalid compression.
   */
  next(): Uint8Array | undefined {
    const chunk = this.#chunk
    if (chunk === undefined) return undefined
    if (!this.#readPrefix(chunk)) return this.#finishChunk()
    const length = lengthAt(this.#prefix, 0)
    checkLength(length, this.#limits)
    const bytes = this.#readBody(chunk, length)
    if (bytes === undefined) return this.#finishChunk()
    this.#prefixFilled = 0
    this.#body = undefined
    this.#bodyFilled = 0
    if (this.#position === chunk.length) this.#chunk = undefined
    return decompressed(this.#prefix[0] as number, bytes, this.#limits)
  }

  #readPrefix(chunk: Uint8Array): boolean {
    while (this.#prefixFilled < messagePrefixBytes && this.#position < chunk.length) {
      this.#prefix[this.#prefixFilled++] = chunk[this.#position++] as number
    }
    return this.#prefixFilled === messagePrefixBytes
  }

  #readBody(chunk: Uint8Array, length: number): Uint8Array | undefined {
    const available = chunk.length - this.#position
    if (this.#body === undefined && available >= length) {
      this.#position += length
      return ownBytes(new Uint8Array(chunk.buffer, chunk.byteOffset + this.#position - length, length))
    }
    const count = Math.min(available, length - this.#bodyFilled)
    const body = this.#ensureBody(this.#bodyFilled + count, length)
    body.set(chunk.subarray(this.#position, this.#position + count), this.#bodyFilled)
    this.#bodyFilled += count
    this.#position += count
    return this.#bodyFilled === length ? body : undefined
  }

  #ensureBody(size: number, length: number): Uint8Array {
    const body = this.#body
    if (body !== undefined && body.length >= size) return body
    const doubled = Math.max(size, firstBufferBytes, 2 * (body?.length ?? 0))
    const larger = new Uint8Array(Math.min(length, doubled))
    if (body !== undefined) larger.set(body)
    this.#body = larger
    return larger
  }

  #finishChunk(): undefined {
    this.#chunk = undefined
    return undefined
  }
}

/** The length of the message whose prefix begins at `start`. */
export function lengthAt(bytes: Uint8Array, start: number): number {
  const [a, b, c, d] = [bytes[start + 1], bytes[start + 2], bytes[start + 3], bytes[start + 4]]
  return (((a as number) << 24) | ((b as number) << 16) | ((c as number) << 8) | (d as number)) >>> 0
}

/** Copies a view that would keep much more memory alive than it needs. */
export function ownBytes(view: Uint8Array): Uint8Array {
  return isSmallPart(view) ? new Uint8Array(view) : view
}

/** True for a small message inside a large read. */
function isSmallPart(view: Uint8Array): boolean {
  return view.buffer.byteLength > 2 * view.length
}

function checkLength(length: number, limits: MessageLimits): void {
  if (length <= limits.messageBytesMax) return
  const text = `grpc: received message larger than max (${length} vs. ${limits.messageBytesMax})`
  throw new GrpcError(grpcStatus.resourceExhausted, text)
}

function decompressed(flag: number, bytes: Uint8Array, limits: MessageLimits): Uint8Array {
  if (flag === 0) return bytes
  if (flag !== 1) {
    throw new GrpcError(grpcStatus.internal, `grpc: received unexpected payload format ${flag}`)
  }
  const { decompress, messageBytesMax } = limits
  if (decompress === undefined) {
    const text = 'grpc: compressed flag set with identity or empty encoding'
    throw new GrpcError(grpcStatus.internal, text)
  }
  return decompress(bytes, messageBytesMax)
}
