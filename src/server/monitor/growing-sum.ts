/**
 * The sum of the counters of things that come and go, such as the replicas of a node. It keeps the counts of those that have
 * gone, because Prometheus takes a falling counter for a restart, and would count all that remains as an increase.
 */
export class GrowingSum {
  readonly #seen = new WeakMap<object, number>()
  #total = 0

  get total(): number {
    return this.#total
  }

  /** Adds what `source` has counted since it was last observed. A lower count than before is a new beginning. */
  observe(source: object, count: number): void {
    const before = this.#seen.get(source) ?? 0
    this.#total += count < before ? count : count - before
    this.#seen.set(source, count)
  }
}
