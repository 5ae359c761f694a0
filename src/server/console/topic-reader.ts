import { emptyBytes } from '../../base/util/index.ts'
import {
  committedOffsets,
  findOffsets,
  type KafkaClient,
  listGroups,
  offsetAt,
  type ReadOptions,
  type ReceivedRecord,
  RecordReader,
  type TopicPartition,
} from '../../kafka/client/index.ts'
import type { RecordsReport, ReportedGroup, ReportedRecord, TopicsReport } from './page-data.ts'

/** Above these numbers, the rest is left out, so that no page keeps the server busy. */
const partitionsMax = 2_000
const groupsMax = 200
/** The console shows the beginning of longer values. */
const valueBytesMax = 16 * 1024
const readBytesMax = 256 * 1024
const readMsMax = 3_000

/**
 * Reads topics, groups and records as a Kafka client of this server. So the access rules for topics apply to the user of the
 * page, and records come from the leader of their partition.
 */
export async function readTopics(client: KafkaClient): Promise<TopicsReport> {
  const topics = (await client.topics()).filter(({ isInternal }) => !isInternal)
  const places = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ leader }, partition) => (leader === undefined ? [] : [{ topic: name, partition }])),
  )
  const asked = places.slice(0, partitionsMax)
  const [starts, ends] = await Promise.all([
    findOffsets(client, asked, offsetAt.start),
    findOffsets(client, asked, offsetAt.end),
  ])
  const offsets = new Map(
    asked.map((place, i) => [nameOf(place), { start: starts[i] ?? 0, end: ends[i] ?? 0 }]),
  )
  const groups = await listGroups(client)
  return {
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map((_, partition) => offsets.get(nameOf({ topic: name, partition })) ?? {}),
    })),
    groups: await Promise.all(
      groups.slice(0, groupsMax).map(async ({ name, state }): Promise<ReportedGroup> => {
        const lags = new Map<string, number>()
        for (const position of await committedOffsets(client, name)) {
          const { start = 0, end = 0 } = offsets.get(nameOf(position)) ?? {}
          const records = Math.max(end - Math.max(position.offset, start), 0)
          lags.set(position.topic, (lags.get(position.topic) ?? 0) + records)
        }
        return { name, state, lags: [...lags].map(([topic, records]) => ({ topic, records })) }
      }),
    ),
    hasMoreGroups: groups.length > groupsMax,
  }
}

export interface RecordsQuestion extends TopicPartition {
  /** The first offset; undefined: the newest records. */
  readonly from: number | undefined
  readonly limit: number
}

/** Error: `topic-not-found`. */
export async function readRecordsOf(
  client: KafkaClient,
  { topic, partition, from, limit }: RecordsQuestion,
  decompress: ReadOptions['decompress'],
): Promise<RecordsReport> {
  const place = { topic, partition }
  const [[start = 0], [end = 0]] = await Promise.all([
    findOffsets(client, [place], offsetAt.start),
    findOffsets(client, [place], offsetAt.end),
  ])
  const offset = Math.min(Math.max(from ?? end - limit, start), end)
  const records: ReportedRecord[] = []
  if (offset === end) return { start, end, records }
  const reader = new RecordReader(client, [{ ...place, offset }], {
    decompress,
    partitionBytesMax: readBytesMax,
  })
  const timer = client.time.startTimer(readMsMax, () => reader.stop())
  for await (const batch of reader.read()) {
    records.push(...batch.slice(0, limit - records.length).map(reported))
    if (records.length === limit || (reader.positions[0]?.offset ?? end) >= end) reader.stop()
  }
  timer.cancel()
  return { start, end, records }
}

function reported({ offset, timestamp, key, value, headers }: ReceivedRecord): ReportedRecord {
  return {
    offset,
    timestamp,
    ...(key !== undefined && { key: base64(key) }),
    ...(value !== undefined && { value: base64(value) }),
    valueBytes: value?.length ?? 0,
    headers: headers.map((header) => ({ name: header.key, value: base64(header.value ?? emptyBytes) })),
  }
}

function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.subarray(0, valueBytesMax)).toString('base64')
}
