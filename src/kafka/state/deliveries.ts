import type { AppendResult, DeliverCommand, PartitionName } from './contract.ts'

/** A caller that waits for a delivery looks for its results as soon as it is applied. */
const resultsMax = 4_096

/**
 * The results of the last deliveries, oldest first. They are no part of the state: a replica that was restarted, or that received
 * a snapshot, does not have them.
 */
export class Deliveries {
  readonly #results = new Map<string, ReadonlyMap<PartitionName, AppendResult | undefined>>()

  /** Undefined if this replica did not append the delivery itself, or long ago. */
  get(name: string, partition: PartitionName): AppendResult | undefined {
    return this.#results.get(name)?.get(partition)
  }

  /** A delivery has at most one batch for each partition. */
  add({ name, appends }: DeliverCommand, results: readonly AppendResult[]): void {
    this.#results.set(name, new Map(appends.map(({ partition }, i) => [partition, results[i]])))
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
