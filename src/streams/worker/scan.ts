// Reads records of a topic, to learn what it holds. Each call waits for the open transactions that hide those records.
import { QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type Position,
  type ReadOptions,
  type ReceivedRecord,
  RecordReader,
} from '../../kafka/client/index.ts'
import { onceKnown } from './topics.ts'

export interface Reading extends Pick<ReadOptions, 'decompress'> {
  readonly client: KafkaClient
}

export interface ScannedRecord extends ReceivedRecord {
  readonly isTransactional: boolean
}

/** The offsets of a partition from `offset` up to but excluding `end`. */
interface Span extends Position {
  readonly end: number
}

/** Markers and aborted transactions have offsets too, so the search for the last record goes back in steps that grow. */
const stepGrowth = 16

/** The first committed record of each partition that has one. */
export async function firstRecords(reading: Reading, topic: ClusterTopic): Promise<ScannedRecord[]> {
  const records: ScannedRecord[] = []
  await scan(reading, await spansOf(reading.client, topic), (record) => {
    records.push(record)
    return 'enough'
  })
  return records
}

/** The last committed record of each partition that has one. */
export async function lastRecords(reading: Reading, topic: ClusterTopic): Promise<ScannedRecord[]> {
  const records = new Map<number, ScannedRecord>()
  let spans = await spansOf(reading.client, topic)
  for (let step = stepGrowth; spans.length > 0; step *= stepGrowth) {
    const tails = spans.map((span) => ({ ...span, offset: Math.max(span.offset, span.end - step) }))
    await scan(reading, tails, (record) => {
      records.set(record.partition, record)
      return 'more'
    })
    spans = spans
      .map((span) => ({ ...span, end: span.end - step }))
      .filter(({ partition, offset, end }) => offset < end && !records.has(partition))
  }
  return [...records.values()]
}

export async function allRecords(
  reading: Reading,
  topic: ClusterTopic,
  visit: (record: ScannedRecord) => void,
): Promise<void> {
  await scan(reading, await spansOf(reading.client, topic), (record) => {
    visit(record)
    return 'more'
  })
}

async function spansOf(client: KafkaClient, { name, partitions }: ClusterTopic): Promise<Span[]> {
  const places = partitions.map((_, partition) => ({ topic: name, partition }))
  const firsts = await onceKnown(client, () => findOffsets(client, places, offsetAt.start))
  const ends = await onceKnown(client, () => findOffsets(client, places, offsetAt.end))
  return places
    .map((place, i) => ({ ...place, offset: firsts[i] ?? 0, end: ends[i] ?? 0 }))
    .filter(({ offset, end }) => offset < end)
}

/** Visits the committed records in the spans of one topic. `enough` ends the visit of a partition. */
async function scan(
  { client: shared, decompress }: Reading,
  spans: readonly Span[],
  visit: (record: ScannedRecord) => 'more' | 'enough',
): Promise<void> {
  if (spans.length === 0) return
  const client = shared.fork()
  const reader = new RecordReader(client, spans, { decompress })
  const ends = new Map(spans.map(({ partition, end }) => [partition, end]))
  const finish = ({ topic, partition }: Position): void => {
    ends.delete(partition)
    reader.setPaused({ topic, partition }, true)
  }
  try {
    for await (const event of reader.undecodedEvents()) {
      if (event.kind === 'unreadable') throw event.error
      if (event.kind === 'out-of-range') {
        // Retention has deleted the first records meanwhile.
        const [first = 0] = await findOffsets(client, [event.position], offsetAt.start)
        reader.seek({ ...event.position, offset: Math.max(first, event.position.offset) })
      } else if (event.kind === 'records') {
        const { records: batch } = event
        for (let record = batch.next(); record !== undefined; record = batch.next()) {
          if (record.offset >= (ends.get(record.partition) ?? 0)) break
          if (visit({ ...record, isTransactional: batch.isTransactional }) === 'enough') finish(record)
        }
      } else {
        for (const position of reader.positions)
          if (position.offset >= (ends.get(position.partition) ?? 0)) finish(position)
      }
      if (ends.size === 0 || shared.isClosed) break
    }
  } finally {
    client.close()
  }
  if (ends.size > 0) throw new QuorateError('stopped', 'the client was closed')
}
