import type { AppendResult, DeliverCommand, PartitionName } from './contract.ts'

/** A caller that waits for a delivery looks for its results as soon as it is applied. */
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

  /** Undefined if this replica did not append the delivery itself, or long ago. */
  get(name: string, partition: PartitionName): AppendResult | undefined {
    return this.#results.get(name)?.results.get(partition)
  }

  /** The base offsets of the deliveries after the name `after`, up to `last`. Undefined if this replica lacks one of them. */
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

  /** A delivery has at most one batch for each partition. */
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

/** Whether it is the turn of a delivery. `last` is the name of the last one. */
export function isNextDelivery({ previous, name }: DeliverCommand, last: string): boolean {
  return previous === last && name > previous
}
