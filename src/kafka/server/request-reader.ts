import { assert, copyBytes, emptyBytes, QuorateError } from '../../base/util/index.ts'
import type { RequestBuffers } from './request-buffers.ts'

/** Larger chunks are freed as soon as they are read. A full batch of a Java producer has just under 16 KiB. */
const freedBytesMin = 8 * 1024
/** A rest of this size is copied, because it would keep the whole received chunk in memory until the next one arrives. */
const copiedRestBytesMax = 1024

/**
 * Splits the bytes of a connection into requests. Shape of a request: i32 size (big-endian) | `size` bytes.
 *
 * Reading has two steps, so that the caller can wait for memory between them: `size` is known after four bytes, and only
 * `read` keeps the request in memory.
 */
export class RequestReader {
  readonly #requestBytesMax: number
  readonly #buffers: RequestBuffers
  /** Frees the memory of received bytes. */
  readonly #free: (bytes: Uint8Array) => void
  /** Received and not yet read. */
  #rest: Uint8Array = emptyBytes
  /** The large chunk that contains `#rest`. No request refers to it, so it is freed when it is read. */
  #chunk: Uint8Array | undefined
  #size: number | undefined
  /** The next request has no header, so it can have any size. */
  isRaw = false
  /** A request that is longer than what was received, and how much of it is there. */
  #open: { readonly request: Uint8Array; filled: number } | undefined

  constructor(requestBytesMax: number, buffers: RequestBuffers, free: (bytes: Uint8Array) => void) {
    this.#requestBytesMax = requestBytesMax
    this.#buffers = buffers
    this.#free = free
  }

  /** Adds received bytes and owns them from now on. */
  push(bytes: Uint8Array): void {
    if (this.#rest.length === 0) {
      this.#freeChunk()
      this.#rest = bytes
      if (bytes.length >= freedBytesMin) this.#chunk = bytes
      return
    }
    const joined = new Uint8Array(this.#rest.length + bytes.length)
    joined.set(this.#rest)
    joined.set(bytes, this.#rest.length)
    this.#rest = joined
    this.#freeChunk()
  }

  /** Describes the request that has begun and is not complete; undefined between two requests. For logs. */
  get unfinished(): string | undefined {
    if (this.#size === undefined)
      return this.#rest.length === 0 ? undefined : `inside the length of a request`
    return `after ${this.receivedBytes} of the ${this.#size} bytes of a request`
  }

  /** The bytes of the request that has begun. */
  get receivedBytes(): number {
    return this.#open === undefined ? this.#rest.length : this.#open.filled
  }

  /** Size of the next request; undefined until its length has arrived. Errors: `frame-malformed`, `frame-too-large`. */
  get size(): number | undefined {
    if (this.#size !== undefined || this.#rest.length < 4) return this.#size
    const [a, b, c, d] = this.#rest as unknown as [number, number, number, number]
    const size = (a << 24) | (b << 16) | (c << 8) | d
    // The shortest header has 8 bytes.
    if (size < (this.isRaw ? 0 : 8))
      throw new QuorateError('frame-malformed', `${size} is no valid size of a Kafka request`)
    if (size > this.#requestBytesMax) {
      const text = `a request of ${size} bytes is larger than the limit of ${this.#requestBytesMax} bytes`
      throw new QuorateError('frame-too-large', text)
    }
    this.#size = size
    this.#rest = this.#rest.subarray(4)
    return size
  }

  /** The next request; undefined until it is complete. `size` must be known. */
  read(): Uint8Array | undefined {
    const size = this.#size
    assert(size !== undefined, 'the size of a request is read first')
    let request: Uint8Array
    if (this.#open === undefined && this.#chunk === undefined && this.#rest.length >= size) {
      request = this.#rest.subarray(0, size)
      this.#rest = this.#rest.subarray(size)
    } else {
      this.#open ??= { request: this.#buffers.take(size), filled: 0 }
      const part = this.#rest.subarray(0, size - this.#open.filled)
      this.#open.request.set(part, this.#open.filled)
      this.#open.filled += part.length
      this.#rest = this.#rest.subarray(part.length)
      if (this.#rest.length === 0) {
        this.#rest = emptyBytes
        this.#freeChunk()
      }
      if (this.#open.filled < size) return undefined
      request = this.#open.request
      this.#open = undefined
    }
    this.#size = undefined
    if (this.#rest.length > 0 && this.#rest.length < copiedRestBytesMax) {
      this.#rest = copyBytes(this.#rest)
      this.#freeChunk()
    }
    return request
  }

  #freeChunk(): void {
    if (this.#chunk !== undefined) this.#free(this.#chunk)
    this.#chunk = undefined
  }
}
