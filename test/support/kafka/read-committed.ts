import { utf8Decode } from '../../../src/base/util/index.ts'
import {
  findOffsets,
  type KafkaClient,
  offsetAt,
  positionsAt,
  type ReceivedRecord,
  RecordReader,
} from '../../../src/kafka/client/index.ts'
import { noCompression } from '../../../src/kafka/compression/index.ts'
import type { Published } from './order-program.ts'

/** The committed records of a topic in JSON, by partition and in their order. It waits for the transactions that are open. */
export async function readCommitted<Value>(client: KafkaClient, topic: string): Promise<Published<Value>[]> {
  const [found] = await client.topics([topic])
  const partitions = (found?.partitions ?? []).map((_, partition) => ({ topic, partition }))
  const ends = await findOffsets(client, partitions, offsetAt.end)
  const positions = await positionsAt(client, partitions, { timestamp: offsetAt.start })
  const reader = new RecordReader(client, positions, { decompress: noCompression.decompress, waitMs: 10 })
  const all: (readonly ReceivedRecord[])[] = []
  for await (const records of reader.read()) {
    all.push(records)
    if (reader.positions.every(({ offset }, i) => offset >= (ends[i] ?? 0))) break
  }
  return all
    .flat()
    .sort((left, right) => left.partition - right.partition || left.offset - right.offset)
    .map(({ key, partition, value }) => ({
      key: key && utf8Decode(key),
      partition,
      value: value && JSON.parse(utf8Decode(value) ?? ''),
    }))
}
