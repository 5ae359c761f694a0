import type { PartitionName } from '../state/index.ts'

/** Readers at the end of partitions, who wait for more records. */
export class AppendListeners {
  readonly #listeners = new Map<PartitionName, Set<() => void>>()

  /** Calls `listener` after batches were appended to any of these partitions. Returns the function that ends this. */
  add(partitions: readonly PartitionName[], listener: () => void): () => void {
    for (const partition of partitions) {
      const listeners = this.#listeners.get(partition)
      if (listeners === undefined) this.#listeners.set(partition, new Set([listener]))
      else listeners.add(listener)
    }
    return () => {
      for (const partition of partitions) {
        const listeners = this.#listeners.get(partition)
        listeners?.delete(listener)
        if (listeners?.size === 0) this.#listeners.delete(partition)
      }
    }
  }

  /** Wakes all readers, so that they notice what else has changed. */
  wakeAll(): void {
    for (const listeners of [...this.#listeners.values()]) {
      for (const listener of [...listeners]) listener()
    }
  }

  appended(partitions: readonly PartitionName[]): void {
    if (this.#listeners.size === 0) return
    for (const partition of partitions) {
      for (const listener of this.#listeners.get(partition) ?? []) listener()
    }
  }
}
