import { QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type TopicPartition,
} from '../../kafka/client/index.ts'
import type { Plan, SourceStage } from '../plan/index.ts'
import { type Bounds, findTopics, isSame } from '../worker/index.ts'
import type { OffsetRange } from './contract.ts'
import type { EarlierStarts, JobInput } from './earlier-starts.ts'
import type { Opened } from './journal.ts'
import { invalid, type Request } from './request.ts'

/** What is known about the times of deleted records. Kafka's protocol does not tell them, nor why records were deleted. */
export interface DeletedRecords {
  /** True if the user asserts that all deleted records are older than the request. */
  readonly areOlder: boolean
  readonly earlierStarts: EarlierStarts
}

/**
 * Finds the offsets of a request. Timestamps need not grow with offsets, so a range of time reaches to the end of each partition,
 * and the workers filter it. That end includes open transactions: records behind them may be acknowledged already.
 * Error `offset-out-of-range`: records that may belong to the request have been deleted.
 */
export async function findRanges(
  client: KafkaClient,
  plan: Plan,
  request: Request,
  deleted: DeletedRecords,
): Promise<JobInput> {
  const { fromMs, offsets, keys } = request
  const sources = sourcesOf(plan).map(({ topic }) => topic)
  for (const { topic } of [...offsets, ...keys])
    if (!sources.includes(topic))
      throw invalid(`${plan.name} does not read ${topic}, but ${sources.join(', ')}`)
  for (const topic of sources)
    if (plan.outputs.includes(topic)) throw invalid(`a batch job cannot read its own output ${topic}`)
  const names = sources.filter((source) => !keys.some(({ topic }) => topic === source))
  const topics = await topicsNamed(client, names)
  const partitions = partitionsOf(topics)
  for (const wanted of offsets)
    if (!partitions.some((each) => isSame(each, wanted)))
      throw new QuorateError('topic-not-found', `topic ${wanted.topic} has no partition ${wanted.partition}`)
  const ends = await findOffsets(client, partitions, offsetAt.end)
  const starts = await findOffsets(client, partitions, fromMs ?? offsetAt.start)
  // The first offsets are read last. Otherwise a deletion in between would look like a record from before the range.
  const firsts = await findOffsets(client, partitions, offsetAt.start)
  const topicIds = Object.fromEntries(topics.map(({ name, id }) => [name, id]))
  const topicsFromTime = new Set<string>()
  const ranges = partitions.map((place, i): OffsetRange => {
    const [first = 0, start = 0, end = 0] = [firsts[i], starts[i], ends[i]]
    const what = `partition ${place.partition} of ${place.topic}`
    if (offsets.some(({ topic }) => topic === place.topic)) {
      const range = offsets.find((each) => isSame(each, place)) ?? { ...place, start: end, end }
      if (range.start >= first && range.end <= end) return range
      const text = `${what} has the offsets ${first} to ${end}, and not ${range.start} to ${range.end}`
      throw new QuorateError('offset-out-of-range', text)
    }
    const isTable = sourcesOf(plan).some((source) => source.isTable && source.topic === place.topic)
    if (isTable || fromMs === undefined) return { ...place, start: Math.min(first, end), end }
    // If a partition still has a record from before the range, those that it has lost are older still.
    const areDeletedOlder =
      start > first ||
      deleted.areOlder ||
      deleted.earlierStarts.olderBefore(topicIds[place.topic] ?? '', place.partition, fromMs) >= first
    if (!areDeletedOlder) {
      const text = `${what} has lost its records before offset ${first}, and some may belong to the range of the job`
      const advice =
        'give a later "from", or "deletedAreOlder" (--deleted-are-older) if you know that none does'
      throw new QuorateError('offset-out-of-range', `${text}; ${advice}`)
    }
    topicsFromTime.add(place.topic)
    return { ...place, start: Math.min(Math.max(start, first), end), end }
  })
  return { ranges, topicIds, topicsFromTime: [...topicsFromTime] }
}

/**
 * Returns the test of whether a record is in the time range. A table also needs its rows from before the range. A table with
 * event times of its own is not filtered at all: it may have been loaded after the range, and still belong to it.
 */
export function timeFilter(plan: Plan, request: Request): Bounds['keeps'] {
  const { fromMs = Number.NEGATIVE_INFINITY, untilMs = Number.POSITIVE_INFINITY } = request
  const firstMsOf = new Map<string, number>()
  for (const { topic, isTable, time } of sourcesOf(plan))
    if (!isTable || time === undefined) firstMsOf.set(topic, isTable ? Number.NEGATIVE_INFINITY : fromMs)
  return ({ topic, timestamp }) => {
    const firstMs = firstMsOf.get(topic)
    return firstMs === undefined || (timestamp >= firstMs && timestamp < untilMs)
  }
}

function sourcesOf({ stages }: Plan): readonly SourceStage['node'][] {
  return stages.flatMap((stage) => (stage.kind === 'source' ? [stage.node] : []))
}

/** The partitions of these topics, each from offset 0 to its present end. */
export async function wholeTopics(client: KafkaClient, names: readonly string[]): Promise<OffsetRange[]> {
  const partitions = partitionsOf(await topicsNamed(client, names))
  const ends = await findOffsets(client, partitions, offsetAt.end)
  return partitions.map((place, i) => ({ ...place, start: 0, end: ends[i] ?? 0 }))
}

/** Throws `invalid-argument` if a source topic was deleted and created again, so that the job's offsets do not belong to it. */
export async function checkTopicIds(client: KafkaClient, { topicIds }: Opened): Promise<void> {
  for (const { name, id } of await topicsNamed(client, Object.keys(topicIds)))
    if (topicIds[name] !== id) throw invalid(`${name} was deleted and created again; cancel the job`)
}

async function topicsNamed(client: KafkaClient, names: readonly string[]): Promise<readonly ClusterTopic[]> {
  return names.length === 0 ? [] : await findTopics(client, names)
}

function partitionsOf(topics: readonly ClusterTopic[]): TopicPartition[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((_, partition) => ({ topic: name, partition })),
  )
}
