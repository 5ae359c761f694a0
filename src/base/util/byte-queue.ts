/** A queue of bytes that takes chunks of any size and returns chunks of another size. Chunks must not change while they wait. */
export class ByteQueue {
  length = 0
  readonly #chunks: Uint8Array[] = []

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk)
    this.length += chunk.length
  }

  /** Removes the first `bytesMax` bytes, or all if there are fewer. */
  take(bytesMax: number): Uint8Array {
    const taken = new Uint8Array(Math.min(bytesMax, this.length))
    let position = 0
    let usedChunks = 0
    for (const chunk of this.#chunks) {
      const part = chunk.subarray(0, taken.length - position)
      taken.set(part, position)
      position += part.length
      if (part.length < chunk.length) {
        this.#chunks[usedChunks] = chunk.subarray(part.length)
        break
      }
      usedChunks++
    }
    this.#chunks.splice(0, usedChunks)
    this.length -= taken.length
    return taken
  }
}
