/** A tick that is so late shows that the process has not run. */
const lateMsMin = 250
/** The input that has piled up during a stall is read within this time. */
const backlogMsMax = 500

/** Tells from the ticks of a timer whether input may have waited long before this node read it. Times are monotonic. */
export class StallWatch {
  #dueMs = Number.POSITIVE_INFINITY
  #resumedMs = Number.NEGATIVE_INFINITY

  /** A timer for this time has started. */
  expect(dueMs: number): void {
    this.#dueMs = dueMs
  }

  ticked(nowMs: number): void {
    if (nowMs - this.#dueMs >= lateMsMin) this.#resumedMs = nowMs
    this.#dueMs = Number.POSITIVE_INFINITY
  }

  /** After a stall, input may be read before the timer fires. */
  hasStalled(nowMs: number): boolean {
    return nowMs - this.#dueMs >= lateMsMin || nowMs - this.#resumedMs < backlogMsMax
  }
}
