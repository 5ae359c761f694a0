import type { AppendResult, DeliverCommand, PartitionName } from './contract.ts'

/** The results of this many deliveries are kept. Few suffice: a waiting caller reads them as soon as its delivery is applied. */
const resultsMax = 4_096

interface Delivered {
  readonly previous: string
  readonly results: ReadonlyMap<PartitionName, AppendResult | undefined>
}

/**
 * The results of the last deliveries, oldest first. They are no part of the state: a replica that was restarted, or that received
 * a snapshot, does not have them.
 */
export class Deliveries {
  readonly #results = new Map<string, Delivered>()

  /** Returns the result of a delivery in a partition. Undefined if this replica did not apply it, or has dropped the result. */
  get(name: string, partition: PartitionName): AppendResult | undefined {
    return this.#results.get(name)?.results.get(partition)
  }

  /**
   * Returns the base offsets, by partition, of the deliveries after the name `after` up to `last`. Undefined if this replica
   * lacks the results of one of them.
   */
  offsetsAfter(after: string, last: string): ReadonlyMap<PartitionName, readonly number[]> | undefined {
    const offsets = new Map<PartitionName, number[]>()
    for (let name = last; name > after;) {
      const delivered = this.#results.get(name)
      if (delivered === undefined) return undefined
      for (const [partition, { baseOffset = -1 } = {}] of delivered.results) {
        const found = offsets.get(partition) ?? []
        if (baseOffset >= 0) found.push(baseOffset)
        offsets.set(partition, found)
      }
      name = delivered.previous
    }
    return offsets
  }

  /** Keeps the results of a delivery, which has at most one batch for each partition. */
  add({ previous, name, appends }: DeliverCommand, results: readonly AppendResult[]): void {
    this.#results.set(name, {
      previous,
      results: new Map(appends.map(({ partition }, i) => [partition, results[i]])),
    })
    for (const oldest of this.#results.keys()) {
      if (this.#results.size <= resultsMax) return
      this.#results.delete(oldest)
    }
  }
}

/** Whether this delivery directly follows the last applied one, whose name is `last`. */
export function isNextDelivery({ previous, name }: DeliverCommand, last: string): boolean {
  return previous === last && name > previous
}
