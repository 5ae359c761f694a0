import { assert, concatBytes, copyBytes, emptyBytes, QuorateError } from '../../../base/util/index.ts'
import type { RequestBuffers } from './request-buffers.ts'

/**
 * Splits the bytes of a connection into requests. Shape of a request: i32 size (big-endian) | `size` bytes.
 *
 * Reading has two steps, so that the caller can wait for memory between them: `size` is known after four bytes, and only
 * `read` keeps the request in memory. Requests are copies, so the received bytes are only borrowed.
 */
export class RequestReader {
  readonly #requestBytesMax: number
  readonly #buffers: RequestBuffers
  /** Received and not yet read. */
  #rest: Uint8Array = emptyBytes
  #size: number | undefined
  /** The next request has no header, so it can have any size. */
  isRaw = false
  /** The request that has begun, and how much of it is there. */
  #open: { readonly request: Uint8Array; filled: number } | undefined

  constructor(requestBytesMax: number, buffers: RequestBuffers) {
    this.#requestBytesMax = requestBytesMax
    this.#buffers = buffers
  }

  /** Adds received bytes, calls `readAll`, and copies what that has not read. */
  receive(bytes: Uint8Array, readAll: () => void): void {
    this.#rest = this.#rest.length === 0 ? bytes : concatBytes([this.#rest, bytes])
    try {
      readAll()
    } finally {
      if (this.#rest.length > 0) this.#rest = copyBytes(this.#rest)
    }
  }

  /** Describes the request that has begun and is not complete; undefined between two requests. For logs. */
  get unfinished(): string | undefined {
    if (this.#size === undefined)
      return this.#rest.length === 0 ? undefined : `inside the length of a request`
    return `after ${this.receivedBytes} of the ${this.#size} bytes of a request`
  }

  /** Whether enough bytes have arrived for the next request, or for its size if that is not known yet. */
  get mayHaveRequest(): boolean {
    return (this.#open?.filled ?? 0) + this.#rest.length >= (this.#size ?? 4)
  }

  /** How many bytes of the unfinished request have arrived. */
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
    this.#open ??= { request: this.#buffers.take(size), filled: 0 }
    const { request, filled } = this.#open
    const part = this.#rest.subarray(0, size - filled)
    request.set(part, filled)
    this.#open.filled += part.length
    this.#rest = part.length === this.#rest.length ? emptyBytes : this.#rest.subarray(part.length)
    if (this.#open.filled < size) return undefined
    this.#open = undefined
    this.#size = undefined
    return request
  }
}
