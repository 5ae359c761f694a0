/** The burst that a client may use after a pause, as a time at its rate. */
const burstMs = 1_000
const roundingMs = 0.001
/** A request that is far too large for its quota delays the next one by at most this time. */
const debtMsMax = 60_000
/** Above this number of clients, idle ones are evicted. */
const clientsMax = 10_000

/**
 * How much clients have used of a rate per second. Each use is allowed at once and costs the time that the rate needs for it. A
 * client that has used more than there was has a debt, and waits until it is over. So no amount is too large, and the average is
 * the rate.
 */
export class QuotaRates {
  /** Until when a client has used its rate. Without an entry: it has used nothing for `burstMs`. */
  readonly #usedUntilMs = new Map<string, number>()

  /** Time until the debt is over. 0: there is none. */
  waitMs(client: string, nowMs: number): number {
    return Math.max(0, (this.#usedUntilMs.get(client) ?? 0) - nowMs)
  }

  /** The amount that the client can use without a debt. */
  available(client: string, rate: number, nowMs: number): number {
    return Math.max(0, ((nowMs - this.#startMs(client, nowMs)) * rate) / 1_000)
  }

  /** Counts a use, and returns the time that the client has to wait after it. */
  use(client: string, amount: number, rate: number, nowMs: number): number {
    const untilMs = this.#startMs(client, nowMs) + (amount * 1_000) / rate
    this.#usedUntilMs.set(client, Math.min(untilMs, nowMs + debtMsMax))
    if (this.#usedUntilMs.size > clientsMax) this.#forget(nowMs)
    return this.waitMs(client, nowMs)
  }

  /** Uses the amount only if that causes no debt. Returns the time until it is possible, 0 if it was done. */
  useWithoutDebt(client: string, amount: number, rate: number, nowMs: number): number {
    const waitMs = this.#startMs(client, nowMs) + (amount * 1_000) / rate - nowMs
    // Sums of times with fractions are not exact.
    if (waitMs > roundingMs) return waitMs
    this.use(client, amount, rate, nowMs)
    return 0
  }

  #startMs(client: string, nowMs: number): number {
    return Math.max(this.#usedUntilMs.get(client) ?? -Infinity, nowMs - burstMs)
  }

  #forget(nowMs: number): void {
    for (const [client, untilMs] of this.#usedUntilMs)
      if (untilMs <= nowMs - burstMs) this.#usedUntilMs.delete(client)
    // If too many are still active, the earliest clients are forgotten too, and so get a fresh quota.
    for (const client of this.#usedUntilMs.keys()) {
      if (this.#usedUntilMs.size <= clientsMax / 2) break
      this.#usedUntilMs.delete(client)
    }
  }
}
