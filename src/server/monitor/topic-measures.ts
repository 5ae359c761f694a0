import type { Time } from '../../base/io/index.ts'
import {
  type PartitionGroup,
  partitionName,
  type Topic,
  type TopicBroker,
  type TrafficCounts,
} from '../../kafka/broker/index.ts'
import type { KafkaCounts, ShareWork } from '../../kafka/server/index.ts'
import type { ServedKafka } from '../wiring/index.ts'
import { GrowingSum } from './growing-sum.ts'

export interface PartitionOffsets {
  readonly topic: string
  readonly partition: number
  readonly start: number
  readonly end: number
}

/** The backlog of a group in a partition: a consumer group with records to read, or a share group. */
export interface ConsumerLag {
  readonly group: string
  readonly topic: string
  readonly partition: number
  readonly committed: number
  readonly records: number
  /** Records that consumers of a share group work on. Undefined for a consumer group. */
  readonly held?: number
}

/** An offset of a consumer group in a partition, by the name that its coordinator has for it. */
export interface CommittedOffset {
  readonly group: string
  readonly partition: string
  readonly offset: number
  readonly metadata: string
}

/** The input of the metrics for topics. */
export interface MeasuredTopics {
  readonly traffic: ReadonlyMap<string, TrafficCounts>
  /** The sum over all topics, including deleted ones. */
  readonly trafficTotal: TrafficCounts
  readonly counts: TopicCounts
  /** Partitions that this member leads. */
  readonly offsets: readonly PartitionOffsets[]
  /** The share groups in partitions that this member leads, and the consumer groups that it coordinates. */
  readonly lags: readonly ConsumerLag[]
  /** The offsets of the consumer groups that this member coordinates, also where their lag is not known. */
  readonly committed: readonly CommittedOffset[]
  readonly shareWork: readonly ShareWork[]
  /** The sum over all share groups, including deleted ones. Undefined during the start. */
  readonly shareTotal: ShareWork['counts'] | undefined
  /** Undefined if this member serves no Kafka clients. */
  readonly kafka: Readonly<KafkaCounts> | undefined
}

/** The part of `/status` about topics. */
export interface TopicCounts {
  readonly topics: number
  readonly partitions: number
  /** The groups with offsets in the coordinators of which this node has a replica. */
  readonly consumerGroups: number
  readonly kafkaConnections: number
  /** Batches that producers retried and that were not stored again. */
  readonly duplicateBatches: number
  /** Files of this node in which damage was found since its start. */
  readonly damagedSegments: number
  /** The holds of backups in the replicas of this node, and the bytes that they keep. */
  readonly holds: number
  readonly heldBytes: number
}

/** Partitions or offsets after which other work of the event loop runs. */
const sliceSize = 500

/** Reads the state of the topics for the metrics. */
export class TopicMeasures {
  readonly #broker: TopicBroker
  readonly #time: Time
  readonly #kafka: () => ServedKafka | undefined
  readonly #duplicateBatches = new GrowingSum()
  readonly #damagedSegments = new GrowingSum()

  /** `kafka` returns undefined during the start. */
  constructor(broker: TopicBroker, time: Time, kafka: () => ServedKafka | undefined) {
    this.#kafka = kafka
    this.#broker = broker
    this.#time = time
  }

  counts(): TopicCounts {
    const topics = this.#broker.topics()
    let partitions = 0
    for (const topic of topics) partitions += topic.partitions.length
    let consumerGroups = 0
    let holds = 0
    let heldBytes = 0
    for (const { log, files } of this.#broker.partitionGroups) {
      this.#damagedSegments.observe(files, files.damagedSegments)
      for (const _ of log.groupsWithOffsets()) consumerGroups++
      this.#duplicateBatches.observe(log, log.duplicateBatches)
      holds += log.holds.all.size
      heldBytes += log.holds.bytes
    }
    const kafkaConnections = this.#kafka()?.counts?.connections ?? 0
    const [duplicateBatches, damagedSegments] = [this.#duplicateBatches.total, this.#damagedSegments.total]
    const counted = { consumerGroups, kafkaConnections, duplicateBatches, damagedSegments, holds, heldBytes }
    return { topics: topics.length, partitions, ...counted }
  }

  /** Reads everything in slices, so that many partitions do not block the event loop. */
  async read(): Promise<MeasuredTopics> {
    const topics = this.#broker.topics()
    const { traffic } = this.#broker
    traffic.keep((name) => this.#broker.topic(name) !== undefined)
    const offsets = await this.#readOffsets(topics)
    const shares = await this.#kafka()?.measureShares()
    const committed = await this.#readCommitted()
    const lags = [...(await this.#readLags(topics, committed)), ...(shares?.lags ?? [])]
    return {
      traffic: traffic.topics,
      trafficTotal: traffic.total(),
      counts: this.counts(),
      offsets,
      lags,
      committed,
      shareWork: shares?.work ?? [],
      shareTotal: shares?.total,
      kafka: this.#kafka()?.counts,
    }
  }

  async #readOffsets(topics: readonly Topic[]): Promise<readonly PartitionOffsets[]> {
    const offsets: PartitionOffsets[] = []
    const partitionGroups = this.#partitionGroups()
    let left = sliceSize
    for (const topic of topics) {
      for (const [partition, number] of topic.partitions.entries()) {
        const partitionGroup = partitionGroups.get(number)
        const name = partitionName(topic, partition)
        if (partitionGroup?.isReady === true && !partitionGroup.log.hasGivenAway(name)) {
          const { startOffset: start, endOffset: end } = partitionGroup.partition(name)
          offsets.push({ topic: topic.name, partition, start, end })
        }
        left = await this.#endSlice(left)
      }
    }
    return offsets
  }

  async #readCommitted(): Promise<readonly CommittedOffset[]> {
    const committed: CommittedOffset[] = []
    let left = sliceSize
    for (const { log } of [...this.#broker.coordinators.led()]) {
      for (const group of [...log.groupsWithOffsets()]) {
        for (const { partition, offset, metadata } of [...log.committedOffsets(group)]) {
          committed.push({ group, partition, offset, metadata })
          left = await this.#endSlice(left)
        }
      }
    }
    return committed
  }

  /**
   * Returns the lag of each committed offset. The end of a partition that another member leads may be slightly behind, and a
   * partition whose leader is silent is left out.
   */
  async #readLags(
    topics: readonly Topic[],
    all: readonly CommittedOffset[],
  ): Promise<readonly ConsumerLag[]> {
    const byId = new Map(topics.map((topic) => [topic.id, topic]))
    const offsets = new Map<string, Omit<ConsumerLag, 'records'>[]>()
    let left = sliceSize
    for (const { group, partition: name, offset: committed } of all) {
      const [id = '', partition] = name.split('-')
      const topic = byId.get(id)?.name
      const ofPartition = offsets.get(name) ?? []
      if (topic !== undefined) ofPartition.push({ group, topic, partition: Number(partition), committed })
      offsets.set(name, ofPartition)
      left = await this.#endSlice(left)
    }
    const lags: ConsumerLag[] = []
    for (const [name, end] of await this.#broker.endOffsets(offsets.keys())) {
      for (const offset of offsets.get(name) ?? []) {
        lags.push({ ...offset, records: Math.max(0, end - offset.committed) })
        left = await this.#endSlice(left)
      }
    }
    return lags
  }

  async #endSlice(left: number): Promise<number> {
    if (left > 1) return left - 1
    await this.#time.yieldTurn()
    return sliceSize
  }

  #partitionGroups(): ReadonlyMap<number, PartitionGroup> {
    return new Map([...this.#broker.partitionGroups].map((group) => [group.number, group]))
  }
}
