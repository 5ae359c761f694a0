import { firstGroupNumber, type GroupAccess, type Replica } from '../partitions/index.ts'

/** Number of ids that are reserved at once. Those that a node has not used are lost when it stops. */
const count = 1_000

/**
 * Gives each producer an id that is unique in the cluster. All come from one counter, because a partition takes an unknown
 * producer for a new one only if its id is larger than those that it has forgotten.
 */
export class ProducerIds {
  readonly #groups: Pick<GroupAccess, 'propose'>
  readonly #awaitFirstGroup: (timeoutMs: number) => Promise<unknown>
  #next = 0
  #end = 0
  #reserving: Promise<void> | undefined
  /** The grants that are under way, by coordinator. */
  readonly #granting = new Map<number, Promise<unknown>>()

  constructor(
    groups: Pick<GroupAccess, 'propose'>,
    awaitFirstGroup: (timeoutMs: number) => Promise<unknown>,
  ) {
    this.#groups = groups
    this.#awaitFirstGroup = awaitFirstGroup
  }

  async next(timeoutMs: number): Promise<number> {
    while (this.#next === this.#end) {
      this.#reserving ??= this.#reserve(timeoutMs)
        .then((first) => {
          this.#next = first
          this.#end = first + count
        })
        .finally(() => {
          this.#reserving = undefined
        })
      await this.#reserving
    }
    return this.#next++
  }

  /** Gives a coordinator ids for its transactional producers. */
  async grant(coordinator: Replica, timeoutMs: number): Promise<void> {
    const { number } = coordinator
    const granting =
      this.#granting.get(number) ??
      this.#reserve(timeoutMs)
        .then((first) => coordinator.propose({ kind: 'grantProducerIds', first, count }, 'done', timeoutMs))
        .finally(() => this.#granting.delete(number))
    this.#granting.set(number, granting)
    await granting
  }

  async #reserve(timeoutMs: number): Promise<number> {
    await this.#awaitFirstGroup(timeoutMs)
    const command = { kind: 'reserveProducerIds', count } as const
    return (await this.#groups.propose(firstGroupNumber, command, 'producerIds', timeoutMs)).first
  }
}
