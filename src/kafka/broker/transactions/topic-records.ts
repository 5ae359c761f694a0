import { QuorateError } from '../../../base/util/index.ts'
import { type NewRecord, partitionOfKey, setLogAppendTime, writeBatch } from '../../codec/index.ts'
import type { Append } from '../../state/index.ts'
import { groupOf, partitionName, type Topic } from '../contract/index.ts'
import { allowedTimestamps, hasPolicy } from '../metadata/index.ts'

/** A record for a topic. Its timestamp is the present time unless it has one. */
export interface TopicRecord extends NewRecord {
  readonly topic: string
  /** Undefined: the key decides, as in Kafka's clients. Without a key, successive transactions use the partitions in turn. */
  readonly partition?: number | undefined
}

/** A record with its partition and its batch there. */
export interface PlannedRecord {
  readonly topic: string
  readonly partition: number
  /** Partition group of the partition. */
  readonly group: number
  /** The index of its batch among those of the partition group. */
  readonly batchAt: number
  /** The index of the record in its batch. */
  readonly recordAt: number
}

export interface PlannedAppend extends Append {
  readonly topic: Topic
}

export interface RecordPlan {
  /** The partition and the batch of each record, in the order of the given records. */
  readonly records: readonly PlannedRecord[]
  /** The batches for each partition group, one for each partition. */
  readonly appends: ReadonlyMap<number, readonly PlannedAppend[]>
}

export interface PlanOptions {
  topic(name: string): Topic | undefined
  readonly timestamp: number
  /** The partition of records without a key is this number modulo the number of partitions. */
  readonly turn: number
  segmentsOf(topic: Topic, partition: number): Pick<Append, 'segmentBytesMax' | 'segmentMsMax'>
}

const recordsMax = 1_000
/** Kafka's default for `max.message.bytes`. */
const defaultBatchBytes = 1_048_588

/**
 * Chooses a partition for each record and makes one batch for each partition. Errors: `topic-not-found`, `invalid-argument`,
 * `request-too-large`.
 */
export function planRecords(records: readonly TopicRecord[], options: PlanOptions): RecordPlan {
  if (records.length > recordsMax) {
    const text = `a transaction has ${records.length} records, allowed are ${recordsMax}`
    throw new QuorateError('request-too-large', text)
  }
  const batches = new Map<
    string,
    { topic: Topic; partition: number; records: NewRecord[]; batchAt: number }
  >()
  const batchCounts = new Map<number, number>()
  const planned = records.map((record, i): PlannedRecord => {
    const topic = options.topic(record.topic)
    if (topic === undefined) throw new QuorateError('topic-not-found', `there is no topic ${record.topic}`)
    const partition = partitionOf(record, topic, options.turn)
    const group = topic.partitions[partition]
    if (group === undefined) {
      const text = `record ${i}: topic ${topic.name} has ${topic.partitions.length} partitions, and no partition ${partition}`
      throw new QuorateError('invalid-argument', text)
    }
    if (record.key === undefined && hasPolicy(topic.configuration, 'compact'))
      throw new QuorateError(
        'invalid-argument',
        `record ${i}: topic ${topic.name} is compacted and needs keys`,
      )
    if (!hasAllowedTime(record, topic, options.timestamp)) {
      const text = `record ${i}: the settings of topic ${topic.name} do not allow the timestamp ${record.timestamp}`
      throw new QuorateError('invalid-argument', text)
    }
    const name = partitionName(topic, partition)
    let batch = batches.get(name)
    if (batch === undefined) {
      const batchAt = batchCounts.get(group) ?? 0
      batchCounts.set(group, batchAt + 1)
      batch = { topic, partition, records: [], batchAt }
      batches.set(name, batch)
    }
    batch.records.push(record)
    const recordAt = batch.records.length - 1
    return { topic: topic.name, partition, group, batchAt: batch.batchAt, recordAt }
  })
  const appends = new Map<number, PlannedAppend[]>()
  for (const { topic, partition, records: ofPartition } of batches.values()) {
    const append = {
      topic,
      partition: partitionName(topic, partition),
      batch: batchOf(topic, ofPartition, options.timestamp),
      ...options.segmentsOf(topic, partition),
    }
    const group = groupOf(topic, partition)
    appends.set(group, [...(appends.get(group) ?? []), append])
  }
  return { records: planned, appends }
}

function partitionOf({ partition, key }: TopicRecord, { partitions }: Topic, turn: number): number {
  if (partition !== undefined) return partition
  return key === undefined ? turn % partitions.length : partitionOfKey(key, partitions.length)
}

/** Whether the topic accepts the timestamp of the record, by the same rule as for the records of producers. */
function hasAllowedTime({ timestamp }: TopicRecord, topic: Topic, nowMs: number): boolean {
  if (timestamp === undefined || topic.configuration['message.timestamp.type'] === 'LogAppendTime')
    return true
  const { timestampMin, timestampMax } = allowedTimestamps(topic, nowMs)
  return timestamp >= Math.max(timestampMin, 0) && timestamp <= timestampMax
}

function batchOf(
  { name, configuration }: Topic,
  records: readonly NewRecord[],
  timestamp: number,
): Uint8Array {
  const batch = writeBatch(records, { timestamp })
  const bytesMax = Number(configuration['max.message.bytes'] ?? defaultBatchBytes)
  if (batch.length > bytesMax) {
    const text = `a batch of ${batch.length} bytes is larger than max.message.bytes of topic ${name}, ${bytesMax}`
    throw new QuorateError('request-too-large', text)
  }
  if (configuration['message.timestamp.type'] === 'LogAppendTime') setLogAppendTime(batch, timestamp)
  return batch
}
