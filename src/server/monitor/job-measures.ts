import type { Time } from '../../base/io/index.ts'
import { within } from '../../base/queues/index.ts'
import { isQuorateError, present } from '../../base/util/index.ts'
import type { Broker } from '../../kafka/broker/index.ts'
import { compressionCodec, lastOffsetOf, readBatchHeader, readRecords } from '../../kafka/codec/index.ts'
import {
  type JobPriority,
  type Level,
  overdueIn,
  priorities,
  queueOfTopic,
  topicsOfQueue,
} from '../../kafka/jobs/index.ts'
import type { MeasuredTopics, PartitionOffsets } from './topic-measures.ts'

const pageBytes = 256 * 1024
/** If one partition takes longer, the disk may hang. The scrape then goes on without the overdue jobs. */
const countMsMax = 2_000

/** A node has the counts of the partitions that it leads, and the workers if it coordinates them. */
export interface MeasuredQueue {
  readonly queue: string
  readonly delayed: number | undefined
  readonly overdue: number | undefined
  /** Only the leader of the keys has it. */
  readonly dueSchedules: number | undefined
  /** Those that have a topic. */
  readonly priorities: readonly MeasuredPriority[]
}

interface MeasuredPriority {
  readonly priority: JobPriority
  readonly waiting: number | undefined
  readonly running: number | undefined
  readonly workers: number | undefined
}

export interface QueueSources {
  readonly broker: Pick<Broker, 'topics' | 'topic' | 'read' | 'findTimestamp'>
  readonly time: Pick<Time, 'wallMs' | 'startTimer'>
  memberCount(group: string): number | undefined
  dueScheduleCount(queue: string): Promise<number | undefined> | undefined
}

export async function measureQueues(
  sources: QueueSources,
  { offsets, lags }: Pick<MeasuredTopics, 'offsets' | 'lags'>,
): Promise<MeasuredQueue[]> {
  const queues = sources.broker.topics().flatMap(({ name }) => queueOfTopic(name) ?? [])
  if (queues.length === 0) return []
  const led = Map.groupBy(offsets, ({ topic }) => topic)
  const ownLags = lags.filter(({ group, topic, held }) => group === topic && held !== undefined)
  const shared = new Map(ownLags.map((lag) => [`${lag.topic}/${lag.partition}`, lag]))
  const measurePriority = (priority: JobPriority, topic: string): MeasuredPriority => {
    // Before its first worker, the group has no state in a partition.
    const ready = (led.get(topic) ?? []).map(
      ({ partition, start, end }) => shared.get(`${topic}/${partition}`) ?? { records: end - start, held: 0 },
    )
    return {
      priority,
      waiting: sumOf(ready.map(({ records, held = 0 }) => records - held)),
      running: sumOf(ready.map(({ held = 0 }) => held)),
      workers: sources.memberCount(topic),
    }
  }
  const measured: MeasuredQueue[] = []
  let isDiskLate = false
  for (const queue of queues) {
    const topics = topicsOfQueue(queue)
    const levels = led.get(topics.delayed) ?? []
    const overdue: number[] = []
    for (const level of levels) {
      if (isDiskLate) break
      const count = await within(sources.time, countMsMax, overdueCount(sources, level))
      if (count === undefined) isDiskLate = true
      else overdue.push(count)
    }
    measured.push({
      queue,
      delayed: sumOf(levels.map(({ start, end }) => end - start)),
      overdue: isDiskLate ? undefined : sumOf(overdue),
      dueSchedules: await sources.dueScheduleCount(queue),
      priorities: priorities
        .filter((priority) => sources.broker.topic(topics[priority]) !== undefined)
        .map((priority) => measurePriority(priority, topics[priority])),
    })
  }
  return measured
}

async function overdueCount({ broker, time }: QueueSources, offsets: PartitionOffsets): Promise<number> {
  const { partition, start, end } = offsets
  const topic = broker.topic(offsets.topic)
  if (topic === undefined || start === end) return 0
  const place = { topic: topic.name, topicId: topic.id, partition }
  const level: Level = {
    ...offsets,
    async read(offset, countMax) {
      const batches = await broker.read(topic, partition, offset, countMax === 1 ? 0 : pageBytes)
      if (batches.length === 0) return { records: [], end }
      // Programs write delayed jobs in plain batches.
      const records = batches
        .filter(
          (batch) =>
            !readBatchHeader(batch).isControl && readBatchHeader(batch).codec === compressionCodec.none,
        )
        .flatMap((batch) => readRecords(batch))
        .filter((record) => record.offset >= offset)
        .map((record) => ({ ...record, ...place }))
      return { records, end: lastOffsetOf(present(batches.at(-1), 'there is a batch')) + 1 }
    },
    offsetAt: async (timeMs) => (await broker.findTimestamp(topic, partition, timeMs))?.offset ?? end,
  }
  try {
    return (await overdueIn(level, time.wallMs())).count
  } catch (error) {
    // This node no longer leads the partition, or cannot read it.
    if (isQuorateError(error)) return 0
    throw error
  }
}

/** Undefined without any number. */
function sumOf(numbers: readonly number[]): number | undefined {
  return numbers.length === 0 ? undefined : numbers.reduce((sum, each) => sum + each)
}
