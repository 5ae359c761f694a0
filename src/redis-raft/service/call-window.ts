import type { Batch } from '../../redis/server/index.ts'
import type { Call } from './call.ts'

/** A pipeline of up to this size is always sent whole. */
const windowBytesMin = 16 * 1024
const growth = 1.5

/**
 * Limits how much of one client's pipeline is sent to the leader. The leader runs only the first batches if they take long or
 * have large replies, and the next call sends the others again. Without a window, the bytes sent would grow with the square of
 * the pipeline's length.
 */
export class CallWindow {
  #bytesMax = Number.POSITIVE_INFINITY

  /** Returns the call with those of its first batches that fit into the window, at least one. */
  limit(call: Call): Call {
    if (this.#bytesMax === Number.POSITIVE_INFINITY) return call
    let bytes = 0
    const end = call.batches.findIndex((batch, at) => {
      bytes += bytesOf(batch)
      return at > 0 && bytes > this.#bytesMax
    })
    return end < 0 ? call : { ...call, batches: call.batches.slice(0, end) }
  }

  /** Adapts the window after the leader has run `count` of the `sent` batches. `isLimited`: the window held others back. */
  ran(sent: readonly Batch[], count: number, isLimited: boolean): void {
    if (count < sent.length) {
      const bytes = sent.slice(0, count).reduce((sum, batch) => sum + bytesOf(batch), 0)
      this.#bytesMax = Math.max(windowBytesMin, bytes)
    } else if (isLimited) this.#bytesMax *= growth
  }
}

function bytesOf({ requests }: Batch): number {
  let bytes = 0
  for (const request of requests) bytes += request.heldBytes
  return bytes
}
