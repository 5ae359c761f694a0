/** Only requests of at least this size use pooled buffers. Smaller ones cost the garbage collector little. */
const pooledBytesMin = 4 * 1024
/** Buffers have a multiple of this size, so that one fits the next request of the same producer. */
const [smallStepBytes, largeStepBytes] = [4 * 1024, 64 * 1024]
const freeBytesMax = 8 * 1024 * 1024
/** The header of the first batch is within these bytes, unless the client has a very long name. */
const erasedBytes = 256

/**
 * Memory for the requests of all connections. Buffers that are given back are used again, because the garbage collector runs more
 * often the more memory is allocated.
 *
 * A buffer that is given back is erased where its first batch begins. So whoever keeps that batch too long has a wrong checksum,
 * and not the records of another client.
 */
export class RequestBuffers {
  readonly #free: Uint8Array[] = []
  #freeBytes = 0
  readonly #lent = new WeakSet<ArrayBufferLike>()

  /** Returns memory for a request, with arbitrary content. */
  take(size: number): Uint8Array {
    if (size < pooledBytesMin) return new Uint8Array(size)
    const stepBytes = size <= largeStepBytes ? smallStepBytes : largeStepBytes
    const capacity = Math.ceil(size / stepBytes) * stepBytes
    const found = this.#free.findIndex(({ length }) => length === capacity)
    const [buffer = new Uint8Array(capacity)] = found === -1 ? [] : this.#free.splice(found, 1)
    if (found !== -1) this.#freeBytes -= capacity
    this.#lent.add(buffer.buffer)
    return buffer.subarray(0, size)
  }

  /** Takes back the buffer of a request to which nothing refers any more. Memory that is not from `take` is ignored. */
  give(request: Uint8Array): void {
    if (!this.#lent.delete(request.buffer)) return
    request.fill(0xff, 0, erasedBytes)
    const buffer = new Uint8Array(request.buffer)
    if (this.#freeBytes + buffer.length > freeBytesMax) return
    this.#free.push(buffer)
    this.#freeBytes += buffer.length
  }
}
