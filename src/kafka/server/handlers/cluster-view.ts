import type { Broker, BrokerAddress, Topic } from '../../broker/index.ts'
import { errorCodes, type MetadataResponsePartition } from '../../codec/index.ts'

type Replicas = Pick<MetadataResponsePartition, 'replicaNodes' | 'isrNodes' | 'offlineReplicas'>

/** Brokers and replicas for one response. As in Kafka, a broker that is down is not listed, and is in sync for no partition. */
export class ClusterView {
  readonly #broker: Broker
  readonly #offline: ReadonlySet<number>
  /** The replicas that were already described, by partition group and replication factor. */
  readonly #replicas = new Map<string, Replicas>()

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
    const { partitions, replicationFactor, assignments } = topic
    if (assignments !== undefined) return this.#describeReplicas(topic, partition)
    const key = `${partitions[partition]}/${replicationFactor}`
    const replicas = this.#replicas.get(key) ?? this.#describeReplicas(topic, partition)
    this.#replicas.set(key, replicas)
    return replicas
  }

  #describeReplicas(topic: Topic, partition: number): Replicas {
    const { replicas, inSync } = this.#broker.replicasOf(topic, partition)
    const offlineReplicas = replicas.filter((id) => this.#offline.has(id))
    return { replicaNodes: replicas, isrNodes: inSync, offlineReplicas }
  }
}
