import type { GroupLimits } from '../contract/index.ts'

/** After a pause, this node is patient for this many times its length, because other members may need that much longer. */
const patienceFactor = 3
/** The longest patience, in election timeouts. */
const patienceTimeoutsMax = 30
/** The longest grace for leases, in election timeouts. Leases must expire even if heavy entries never end. */
const graceTimeoutsMax = 10

/**
 * Tracks entries that took more than a tick to apply, such as the delete of a large range. Lease renewals wait for such an entry,
 * and handing its rows to the store blocks the event loop. Every member applies it, but not at the same speed. So for a while
 * after it, this node is _patient_: it does not count the silence of its peers, in any group, and gives their clients time to
 * renew leases.
 *
 * Patience only delays the detection of a failure. No safety property of Raft or of leases depends on that time.
 */
export class ApplyPauses {
  readonly #tickMs: number
  readonly #electionMs: number
  /** Start of the first pause after which this node has been patient without a break. */
  #sinceMs = 0
  /**
   * The patience that is left. Ticks count it down instead of the clock, so that the next pause, in which the entry goes to the
   * store, does not use it up.
   */
  #patienceMs = 0

  constructor({ tickMs, electionTicks }: Pick<GroupLimits, 'tickMs' | 'electionTicks'>) {
    this.#tickMs = tickMs
    this.#electionMs = electionTicks * tickMs
  }

  /** Records that entries were applied from `startMs` to `endMs` without a break. */
  applied(startMs: number, endMs: number): void {
    const pauseMs = endMs - startMs
    if (pauseMs <= this.#tickMs) return
    if (!this.isPatient) this.#sinceMs = startMs
    const patienceMs = Math.min(patienceFactor * pauseMs, patienceTimeoutsMax * this.#electionMs)
    this.#patienceMs = Math.max(this.#patienceMs, patienceMs)
  }

  tick(): void {
    if (this.isPatient) this.#patienceMs -= this.#tickMs
  }

  get isPatient(): boolean {
    return this.#patienceMs > 0
  }

  /** Returns how long a deadline must be overdue before it counts, because its renewal may be waiting at a blocked member. */
  graceMs(nowMs: number): number {
    return this.isPatient ? Math.min(nowMs - this.#sinceMs, graceTimeoutsMax * this.#electionMs) : 0
  }
}
