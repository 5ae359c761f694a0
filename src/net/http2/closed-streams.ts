/** Ids of streams that this side has reset and that are stored one by one. */
const resetIdCountMax = 1_024
/** Ranges of skipped stream ids. Few clients skip ids, and those that do usually skip the first ones. */
const skippedRangeCountMax = 16

/**
 * Remembers what happened to stream ids that are not open.
 *
 * Frames for a stream that this side has reset may still be on their way, so they are ignored. Frames for any other closed
 * stream are a connection error (RFC 9113, section 5.1).
 */
export class ClosedStreams {
  readonly #resetIds = new Set<number>()
  /** Ids up to this one all count as reset, because the set could not hold all that were. */
  #resetThroughId = 0
  readonly #skipped: { readonly first: number; readonly end: number }[] = []

  addReset(streamId: number): void {
    this.#resetIds.add(streamId)
    if (this.#resetIds.size <= resetIdCountMax) return
    const [oldest] = this.#resetIds
    this.#resetIds.delete(oldest as number)
    this.#resetThroughId = Math.max(this.#resetThroughId, oldest as number)
  }

  wasReset(streamId: number): boolean {
    return streamId <= this.#resetThroughId || this.#resetIds.has(streamId)
  }

  /** The client opened stream `end` without using the ids from `first` on. They can no longer be opened (section 5.1.1). */
  addSkipped(first: number, end: number): void {
    this.#skipped.push({ first, end })
    if (this.#skipped.length > skippedRangeCountMax) this.#skipped.shift()
  }

  wasSkipped(streamId: number): boolean {
    return this.#skipped.some(({ first, end }) => first <= streamId && streamId < end)
  }
}
