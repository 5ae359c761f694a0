import { bytesFromHex, hexFromBytes, QuorateError } from '../../../base/util/index.ts'
import type { PartitionName, PartitionState, PlacedShare, SavedShare } from '../../state/index.ts'
import { groupOf, partitionName, type ShareProgress, type ShareStore, type Topic } from '../contract/index.ts'
import type { AskPartitions, GroupAccess, Replica } from '../partitions/index.ts'

/** A `ShareProgress` as it is sent between nodes, with its state in hex. */
type SentProgress = Omit<ShareProgress, 'state'> & {
  readonly partition: PartitionName
  readonly state: string
}

/** Each share group's place in a partition, kept in the partition's group. */
export class PartitionShares implements ShareStore {
  readonly #groups: GroupAccess
  readonly #replicas: () => Iterable<Replica>
  readonly #askProgress: AskPartitions<{ readonly group: string }, SentProgress[]>
  readonly #askGroups: AskPartitions<object, string[]>
  readonly #listeners: ((shares: Iterable<PlacedShare>) => void)[] = []
  /** Terms of the partition groups that this node leads. */
  readonly #terms = new Map<number, number>()

  /** `replicas` returns the replicas on this node. */
  constructor(groups: GroupAccess, replicas: () => Iterable<Replica>) {
    this.#groups = groups
    this.#replicas = replicas
    this.#askProgress = groups.defineForPartitions<{ readonly group: string }, SentProgress[]>(
      'shares',
      async (replica, { partitions, group }, timeoutMs) => {
        await replica.catchUp(timeoutMs)
        return partitions.flatMap((partition) => {
          const saved = replica.log.share(partition, group)
          if (saved === undefined) return []
          const { startOffset, endOffset } = replica.partition(partition)
          return [
            { partition, version: saved.version, state: hexFromBytes(saved.state), startOffset, endOffset },
          ]
        })
      },
    )
    this.#askGroups = groups.defineForPartitions(
      'shareGroups',
      async (replica, { partitions }, timeoutMs) => {
        await replica.catchUp(timeoutMs)
        const names = new Set<string>()
        for (const partition of partitions)
          for (const { group } of replica.log.sharesIn(partition)) names.add(group)
        return [...names]
      },
    )
  }

  /** Returns undefined, and does not throw, if the replica has moved away, because timers still call it then. */
  find(topic: Topic, partition: number, group: string): SavedShare | undefined {
    return this.#groups.local(groupOf(topic, partition))?.log.share(partitionName(topic, partition), group)
  }

  count(topic: Topic, partition: number): number {
    return this.#require(topic, partition).log.shareCount(partitionName(topic, partition))
  }

  *led(): Generator<PlacedShare, void, void> {
    for (const group of this.#replicas()) if (group.isReady) yield* group.log.shares()
  }

  onLeading(listener: (shares: Iterable<PlacedShare>) => void): void {
    this.#listeners.push(listener)
    for (const group of this.#replicas()) if (this.#terms.has(group.number)) listener(group.log.shares())
  }

  /** Notices that this node has begun to lead a partition group. */
  poll(): void {
    for (const { number, isReady, term, log } of this.#replicas()) {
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

  async read(
    group: string,
    partitions: readonly PartitionName[],
    timeoutMs: number,
  ): Promise<ReadonlyMap<PartitionName, ShareProgress>> {
    const sent = (await this.#askProgress(partitions, { group }, timeoutMs)).flat()
    return new Map(sent.map((each) => [each.partition, { ...each, state: bytesFromHex(each.state) }]))
  }

  async groupsIn(partitions: readonly PartitionName[], timeoutMs: number): Promise<ReadonlySet<string>> {
    return new Set((await this.#askGroups(partitions, {}, timeoutMs)).flat())
  }

  async save(
    topic: Topic,
    partition: number,
    share: { readonly group: string; readonly version: number; readonly state: Uint8Array | undefined },
    timeoutMs: number,
  ): Promise<number | undefined> {
    const command = { kind: 'saveShare', partition: partitionName(topic, partition), ...share } as const
    const { version } = await this.#groups.propose(
      groupOf(topic, partition),
      command,
      'shareSaved',
      timeoutMs,
    )
    return version
  }

  #require(topic: Topic, partition: number): Replica {
    const group = this.#groups.local(groupOf(topic, partition))
    if (group === undefined)
      throw new QuorateError('not-leader', `this node does not have partition ${partition} of ${topic.name}`)
    return group
  }
}
