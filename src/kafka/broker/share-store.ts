import { QuorateError } from '../../base/util/index.ts'
import type { PartitionState, PlacedShare, SavedShare } from '../state/index.ts'
import { partitionName, type ShareStore, type Topic } from './contract.ts'
import type { PartitionGroup } from './partition-group.ts'
import type { PartitionGroups } from './partition-groups.ts'

/** Each share group's place in a partition, kept in the partition's group. */
export class PartitionShares implements ShareStore {
  readonly #groups: Pick<PartitionGroups, 'get' | 'all'>
  readonly #listeners: ((shares: Iterable<PlacedShare>) => void)[] = []
  /** Terms of the partition groups that this node leads. */
  readonly #terms = new Map<number, number>()

  constructor(groups: Pick<PartitionGroups, 'get' | 'all'>) {
    this.#groups = groups
  }

  find(topic: Topic, partition: number, group: string): SavedShare | undefined {
    return this.#require(topic, partition).log.share(partitionName(topic, partition), group)
  }

  count(topic: Topic, partition: number): number {
    return this.#require(topic, partition).log.shareCount(partitionName(topic, partition))
  }

  *led(): Generator<PlacedShare, void, void> {
    for (const group of this.#groups.all) if (group.isReady) yield* group.log.shares()
  }

  onLeading(listener: (shares: Iterable<PlacedShare>) => void): void {
    this.#listeners.push(listener)
    for (const group of this.#groups.all) if (this.#terms.has(group.number)) listener(group.log.shares())
  }

  /** Notices that this node has begun to lead a partition group. */
  poll(): void {
    for (const { number, isReady, term, log } of this.#groups.all) {
      if (!isReady) this.#terms.delete(number)
      else if (this.#terms.get(number) !== term) {
        this.#terms.set(number, term)
        for (const listener of this.#listeners) listener(log.shares())
      }
    }
  }

  partition(topic: Topic, partition: number): PartitionState {
    return this.#require(topic, partition).partition(partitionName(topic, partition))
  }

  async catchUp(timeoutMs: number): Promise<void> {
    await Promise.all(Array.from(this.#groups.all, (group) => group.catchUp(timeoutMs)))
  }

  async save(
    topic: Topic,
    partition: number,
    share: { readonly group: string; readonly version: number; readonly state: Uint8Array | undefined },
    timeoutMs: number,
  ): Promise<number | undefined> {
    const command = { kind: 'saveShare', partition: partitionName(topic, partition), ...share } as const
    const { version } = await this.#require(topic, partition).propose(command, 'shareSaved', timeoutMs)
    return version
  }

  #require(topic: Topic, partition: number): PartitionGroup {
    const group = this.#groups.get(topic.partitions[partition] ?? 0)
    if (group === undefined)
      throw new QuorateError('not-leader', `this node does not have partition ${partition} of ${topic.name}`)
    return group
  }
}
