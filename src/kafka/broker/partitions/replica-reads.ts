import { QuorateError } from '../../../base/util/index.ts'
import type { GroupDirectory } from '../../../cluster/placement/index.ts'
import type { AbortedTransaction, PartitionState } from '../../state/index.ts'
import { groupOf, partitionName, type ReplicaReads, type Topic } from '../contract/index.ts'
import type { PartitionGroup } from './partition-group.ts'
import type { PartitionGroups } from './partition-groups.ts'
import type { Traffic } from './traffic.ts'

/** Returns the replica on this node that serves a partition. Error: `not-leader`. */
type FindReplica = (topic: Topic, partition: number) => PartitionGroup

/** Reads from the replicas on this node. `findReplica` decides whether followers serve too. */
export class LocalReads implements ReplicaReads {
  readonly #findReplica: FindReplica
  readonly #traffic: Traffic

  constructor(findReplica: FindReplica, traffic: Traffic) {
    this.#findReplica = findReplica
    this.#traffic = traffic
  }

  partition(topic: Topic, partition: number): PartitionState {
    return this.#findReplica(topic, partition).partition(partitionName(topic, partition))
  }

  async read(
    topic: Topic,
    partition: number,
    offset: number,
    bytesMax: number,
  ): Promise<readonly Uint8Array[]> {
    const batches = await this.#findReplica(topic, partition).read(
      partitionName(topic, partition),
      offset,
      bytesMax,
    )
    this.#traffic.read(topic, batches)
    return batches
  }

  abortedTransactions(
    topic: Topic,
    partition: number,
    offset: number,
    end: number,
  ): readonly AbortedTransaction[] {
    return this.#findReplica(topic, partition).log.abortedTransactions(
      partitionName(topic, partition),
      offset,
      end,
    )
  }

  async catchUp(topic: Topic, partition: number, timeoutMs: number): Promise<void> {
    await this.#findReplica(topic, partition).catchUp(timeoutMs)
  }
}

/**
 * Finds this node's replica, whether it leads or follows. A replica applies only committed entries, in their order. So a
 * follower shows what the leader showed a moment ago, with the stable offset and the aborted transactions of that moment.
 */
export function replicasInSync(
  self: bigint,
  groups: Pick<PartitionGroups, 'get'>,
  directory: Pick<GroupDirectory, 'locate'>,
): FindReplica {
  const isInSync = (group: PartitionGroup): boolean => {
    const { term, voters, lagging } = directory.locate(group.number)
    return group.isFollowing && group.term === term && voters.includes(self) && !lagging.includes(self)
  }
  return (topic, partition) => {
    const group = groups.get(groupOf(topic, partition))
    if (group !== undefined && (group.isReady || isInSync(group))) return group
    throw new QuorateError(
      'not-leader',
      `this node has no replica of partition ${partition} of ${topic.name} that is in sync`,
    )
  }
}
