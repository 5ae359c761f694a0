import type { Batch } from '../../redis/server/index.ts'
import type { Call } from './call.ts'

/** A shorter pipeline always travels whole. */
const windowBytesMin = 16 * 1024
const growth = 1.5

/**
 * How much of one client's pipeline is sent to the leader. That runs only the first batches if they take long or have large
 * replies, and the next call brings the others again. Without a window, the bytes sent would grow with the square of a pipeline.
 */
export class CallWindow {
  #bytesMax = Number.POSITIVE_INFINITY

  /** The call with its first batches, at least one. */
  limit(call: Call): Call {
    if (this.#bytesMax === Number.POSITIVE_INFINITY) return call
    let bytes = 0
    const end = call.batches.findIndex((batch, at) => {
      bytes += bytesOf(batch)
      return at > 0 && bytes > this.#bytesMax
    })
    return end < 0 ? call : { ...call, batches: call.batches.slice(0, end) }
  }

  /** The leader has run so many of the batches that were sent. `isLimited`: the window has held others back. */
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
