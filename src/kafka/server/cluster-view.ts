import type { Broker, BrokerAddress, Topic } from '../broker/index.ts'
import { errorCodes, type MetadataResponsePartition } from '../codec/index.ts'

type Replicas = Pick<MetadataResponsePartition, 'replicaNodes' | 'isrNodes' | 'offlineReplicas'>

/** Brokers and replicas for one response. As in Kafka, a broker that is down is not listed, and is in sync for no partition. */
export class ClusterView {
  readonly #broker: Broker
  readonly #offline: ReadonlySet<number>
  /** By partition group. */
  readonly #replicas = new Map<number | undefined, Replicas>()

  constructor(broker: Broker) {
    this.#broker = broker
    this.#offline = broker.offlineBrokers()
  }

  onlineBrokers(): readonly BrokerAddress[] {
    return this.#broker.brokers().filter(({ id }) => !this.#offline.has(id))
  }

  describePartition(topic: Topic, partitionIndex: number): MetadataResponsePartition {
    const { broker, epoch } = this.#broker.leaderOf(topic, partitionIndex)
    // Clients fail if the leader is not among the brokers.
    const isLed = broker !== undefined && !this.#offline.has(broker.id)
    return {
      errorCode: isLed ? errorCodes.none : errorCodes.leaderNotAvailable,
      partitionIndex,
      leaderId: isLed ? broker.id : -1,
      leaderEpoch: epoch,
      ...this.#replicasOf(topic, partitionIndex),
    }
  }

  #replicasOf(topic: Topic, partition: number): Replicas {
    const group = topic.partitions[partition]
    const known = this.#replicas.get(group)
    if (known !== undefined) return known
    const replicaNodes = this.#broker.replicasOf(topic, partition)
    const replicas = {
      replicaNodes,
      // Only the leader knows how far a replica is behind, and no acknowledgement depends on this list.
      isrNodes: replicaNodes.filter((id) => !this.#offline.has(id)),
      offlineReplicas: replicaNodes.filter((id) => this.#offline.has(id)),
    }
    this.#replicas.set(group, replicas)
    return replicas
  }
}
