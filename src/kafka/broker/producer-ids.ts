import type { PartitionGroup } from './partition-group.ts'

/** Number of ids that this node reserves at once. Unused ones are lost when it stops. */
const reservedCount = 1_000

/** Gives each producer an id that is unique in the cluster. */
export class ProducerIds {
  readonly #firstGroup: (timeoutMs: number) => Promise<PartitionGroup>
  #next = 0
  #end = 0
  #reserving: Promise<void> | undefined

  constructor(firstGroup: (timeoutMs: number) => Promise<PartitionGroup>) {
    this.#firstGroup = firstGroup
  }

  async next(timeoutMs: number): Promise<number> {
    while (this.#next === this.#end) {
      this.#reserving ??= this.#reserve(timeoutMs).finally(() => {
        this.#reserving = undefined
      })
      await this.#reserving
    }
    return this.#next++
  }

  async #reserve(timeoutMs: number): Promise<void> {
    const group = await this.#firstGroup(timeoutMs)
    const command = { kind: 'reserveProducerIds', count: reservedCount } as const
    const { first } = await group.propose(command, 'producerIds', timeoutMs)
    this.#next = first
    this.#end = first + reservedCount
  }
}
