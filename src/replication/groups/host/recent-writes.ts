/** A write counts as recent for at least this long, because the store and the files are written about a second after the log. */
const delayMs = 1_500

/** Counts the bytes that the last measurement of the disk may not have seen. */
export class RecentWrites {
  #olderBytes = 0
  #newerBytes = 0
  #newerSinceMs = Number.NEGATIVE_INFINITY

  get bytes(): number {
    return this.#olderBytes + this.#newerBytes
  }

  add(bytes: number): void {
    this.#newerBytes += bytes
  }

  /** Records that the disk was just measured, and forgets the writes that this measurement has certainly seen. */
  measured(nowMs: number): void {
    if (nowMs - this.#newerSinceMs < delayMs) return
    this.#olderBytes = this.#newerBytes
    this.#newerBytes = 0
    this.#newerSinceMs = nowMs
  }
}
