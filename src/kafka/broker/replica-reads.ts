import { QuorateError } from '../../base/util/index.ts'
import type { GroupDirectory } from '../../cluster/placement/index.ts'
import type { AbortedTransaction, PartitionState } from '../state/index.ts'
import { groupOf, partitionName, type ReplicaReads, type Topic } from './contract.ts'
import type { PartitionGroup } from './partition-group.ts'
import type { PartitionGroups } from './partition-groups.ts'
import type { Traffic } from './traffic.ts'

export interface LocalReadsOptions {
  readonly self: bigint
  readonly groups: Pick<PartitionGroups, 'get'>
  readonly directory: Pick<GroupDirectory, 'locate'>
  readonly traffic: Traffic
}

/**
 * Reads from this node's replica, whether it leads or follows. A replica applies only committed entries, in their order. So a
 * follower shows what the leader showed a moment ago, with the stable offset and the aborted transactions of that moment.
 */
export class LocalReads implements ReplicaReads {
  readonly #options: LocalReadsOptions

  constructor(options: LocalReadsOptions) {
    this.#options = options
  }

  partition(topic: Topic, partition: number): PartitionState {
    return this.#replicaInSync(topic, partition).partition(partitionName(topic, partition))
  }

  async read(
    topic: Topic,
    partition: number,
    offset: number,
    bytesMax: number,
  ): Promise<readonly Uint8Array[]> {
    const batches = await this.#replicaInSync(topic, partition).read(
      partitionName(topic, partition),
      offset,
      bytesMax,
    )
    this.#options.traffic.read(topic, batches)
    return batches
  }

  abortedTransactions(
    topic: Topic,
    partition: number,
    offset: number,
    end: number,
  ): readonly AbortedTransaction[] {
    return this.#replicaInSync(topic, partition).log.abortedTransactions(
      partitionName(topic, partition),
      offset,
      end,
    )
  }

  async catchUp(topic: Topic, partition: number, timeoutMs: number): Promise<void> {
    await this.#replicaInSync(topic, partition).catchUp(timeoutMs)
  }

  #replicaInSync(topic: Topic, partition: number): PartitionGroup {
    const group = this.#options.groups.get(groupOf(topic, partition))
    if (group !== undefined && (group.isReady || this.#isInSync(group))) return group
    throw new QuorateError(
      'not-leader',
      `this node has no replica of partition ${partition} of ${topic.name} that is in sync`,
    )
  }

  #isInSync(group: PartitionGroup): boolean {
    const { self, directory } = this.#options
    const { term, voters, lagging } = directory.locate(group.number)
    return group.isFollowing && group.term === term && voters.includes(self) && !lagging.includes(self)
  }
}
