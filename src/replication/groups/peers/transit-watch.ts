import { delayMsMin, stallMsMin } from '../../../base/outages/index.ts'

/**
 * The most that the usual delay may grow with each timed message. That lets it follow a slower route, and the drift of two
 * clocks.
 */
const growthMsMax = 100

/**
 * Tells which messages of one connection were held up by a partition, or by a stall of this node. It needs no synchronised
 * clocks: the smallest difference between arrival and send time stands for the usual delay.
 *
 * A message counts only if the connection was silent while it was under way. One that waits behind other bytes on a slow link
 * would be just as late if it were sent again.
 *
 * The rest of a backlog is held up with its oldest message. The sender may have given up on the connection just after it sent the
 * last one, and told the client so.
 */
export class TransitWatch {
  /** The usual value of this node's clock at a message's arrival minus the peer's clock when it was sent. */
  #usualOffsetMs = Number.POSITIVE_INFINITY
  #heardMs = Number.NEGATIVE_INFINITY
  #silenceEndMs = Number.NEGATIVE_INFINITY
  #judgedMs = Number.NEGATIVE_INFINITY
  /** On the peer's clock: the messages sent until then belong to a backlog that was held up. */
  #heldUpUntilMs = Number.NEGATIVE_INFINITY

  /** Bytes have arrived. */
  heard(nowMs: number): void {
    if (nowMs - this.#heardMs >= stallMsMin) this.#silenceEndMs = nowMs
    this.#heardMs = nowMs
  }

  /** Whether a message that the last bytes have completed was held up. `sentMs` is on the peer's monotonic clock. */
  wasHeldUp(sentMs: number): boolean {
    const backlogEndMs = this.#silenceEndMs - this.#usualOffsetMs
    if (backlogEndMs - sentMs >= delayMsMin) this.#heldUpUntilMs = Math.max(this.#heldUpUntilMs, backlogEndMs)
    // The growth is limited to the time that has passed, so a backlog, which arrives all at once, does not raise the usual delay.
    const growthMs = Math.min(this.#heardMs - this.#judgedMs, growthMsMax)
    this.#usualOffsetMs = Math.min(this.#usualOffsetMs + growthMs, this.#heardMs - sentMs)
    this.#judgedMs = this.#heardMs
    return sentMs < this.#heldUpUntilMs
  }
}
