import { freeMemory, RingQueue } from '../../../base/util/index.ts'

/** Only entries of at least this size are freed explicitly. Smaller ones cost the garbage collector little. */
const freedBytesMin = 8 * 1024

/**
 * Frees the large log entries that this node made, as soon as the log no longer has them in memory. The garbage collector would
 * run for every few megabytes that clients send, and take half of the CPU time.
 */
export class SentEntries {
  /** The entries to free, oldest first. The log limits what it has in memory, so the queue needs no limit of its own. */
  readonly #entries = new RingQueue<{ readonly index: number; readonly bytes: Uint8Array }>(
    Number.MAX_SAFE_INTEGER,
  )
  readonly #isHeld: (index: number) => boolean

  /** `isHeld`: whether the log has the entry at this index in memory. */
  constructor(isHeld: (index: number) => boolean) {
    this.#isHeld = isHeld
  }

  /** The entry was applied. `bytes` is in a buffer that only the entry uses. */
  applied(index: number, bytes: Uint8Array): void {
    if (bytes.length >= freedBytesMin) this.#entries.push({ index, bytes })
    this.free()
  }

  free(): void {
    for (let next = this.#entries.peek(); next !== undefined; next = this.#entries.peek()) {
      if (this.#isHeld(next.index)) return
      this.#entries.shift()
      freeMemory(next.bytes)
    }
  }
}
