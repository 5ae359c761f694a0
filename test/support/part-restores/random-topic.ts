// A backup with one topic of random history, and what its consumers must read after a restore.
import type { Disk } from '../../../src/base/io/index.ts'
import { type SeededRandom, utf8Encode } from '../../../src/base/util/index.ts'
import { type BackupRow, BatchWriter, type PartitionRow } from '../../../src/kafka/backup/index.ts'
import { stampBatch, writeBatch, writeMarker } from '../../../src/kafka/codec/index.ts'

export interface ExpectedRecord {
  readonly offset: number
  readonly timestamp: number
  readonly value: string
  readonly header: string
}

export interface RandomTopic {
  readonly rows: readonly BackupRow[]
  /** By partition: the start, and the records of a consumer of committed ones. */
  readonly expected: readonly { readonly start: number; readonly records: readonly ExpectedRecord[] }[]
}

const id = 'ab'.repeat(16)
/** Far above all numbers of the cluster that gets the topic. */
const lastDecided = 1_000_000
export const savedSettings: Record<string, string> = { 'retention.ms': '-1', 'segment.bytes': '30000' }

/** Partition 0 has a batch of three requests, 1 is compacted, 2 never had records, and those of 3 are all deleted. */
export async function saveRandomTopic(
  disk: Disk,
  directory: string,
  random: SeededRandom,
): Promise<RandomTopic> {
  const partitions = [
    await savePartition(disk, directory, random, { number: 0, compactedCount: 0, largeBytes: 1_000_000 }),
    await savePartition(disk, directory, random, { number: 1, compactedCount: 30, largeBytes: 0 }),
    { row: emptyRow(2, 0), records: [] },
    { row: emptyRow(3, 77), records: [] },
  ]
  const topic = { id, partitions: [1, 1, 1, 1], configuration: savedSettings }
  const undecided = { after: lastDecided, open: [] }
  const place = { kind: 'offset', group: 'billing', leaderEpoch: 90, metadata: 'note' } as const
  return {
    rows: [
      { kind: 'head', format: 1, cluster: 'c', producerId: 0, undecided },
      { kind: 'catalog', name: 'topic/orders', value: JSON.stringify(topic) },
      ...partitions.map(({ row }) => row),
      { ...place, partition: `${id}-0`, offset: 1_020 },
      { ...place, partition: `${'cd'.repeat(16)}-1`, offset: 5 },
      { kind: 'share', partition: `${id}-3`, group: 'workers', version: 9, state: '014d' },
    ],
    expected: partitions.map(({ row, records }) => ({ start: row.start, records })),
  }
}

function emptyRow(number: number, end: number): PartitionRow {
  const facts = { compactedEnd: 0, isCompacted: false, epochs: [], aborted: [] }
  return { kind: 'partition', name: `${id}-${number}`, eventGroup: 1, start: end, end, ...facts }
}

async function savePartition(
  disk: Disk,
  directory: string,
  random: SeededRandom,
  { number, compactedCount, largeBytes }: { number: number; compactedCount: number; largeBytes: number },
): Promise<{ row: PartitionRow; records: ExpectedRecord[] }> {
  const row = emptyRow(number, 1_000)
  await disk.makeDirectory(`${directory}/${row.name}`)
  const writer = new BatchWriter(disk, `${directory}/${row.name}`)
  const committed: ExpectedRecord[] = []
  const open = new Map<number, ExpectedRecord[]>()
  const aborted: [number, number, number][] = []
  let [offset, compactedEnd] = [row.end, 0]
  for (let step = 0; step < 90; step++) {
    const isCompacted = step < compactedCount
    if (isCompacted) offset += random.between(1, 9)
    // These producers never come back. Compaction has removed their markers.
    const producerId = isCompacted ? 100 + step : random.between(1, 4)
    const [timestamp, epoch] = [1_600_000_000_000 + 1_000 * step, 1 + step]
    const waiting = open.get(producerId)
    if (waiting !== undefined && random.chance(0.4)) {
      const outcome = random.pick(['committed', 'committed', 'aborted', 'undecided'])
      const transaction = lastDecided + (outcome === 'undecided' ? 1 : 0)
      const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 1, transaction }
      await writer.write(
        stampBatch(writeMarker({ ...marker, isCommitted: outcome !== 'aborted' }, timestamp), offset, epoch),
      )
      if (outcome === 'committed') committed.push(...waiting)
      if (outcome === 'aborted') aborted.push([producerId, waiting[0]?.offset ?? 0, offset])
      open.delete(producerId)
      offset++
    } else {
      const isLarge = step === 1 && largeBytes > 0
      const isTransactional = !isLarge && (waiting !== undefined || random.chance(0.5))
      const records = Array.from({ length: isLarge ? 1 : random.between(2, 5) }, (_, at) => ({
        offset: offset + at,
        timestamp: timestamp + at,
        value: `${offset + at}`.padEnd(isLarge ? largeBytes : 1_000),
        header: `of ${step}`,
      }))
      const written = records.map((each) => ({
        timestamp: each.timestamp,
        value: utf8Encode(each.value),
        headers: [{ key: 'h', value: utf8Encode(each.header) }],
      }))
      const producer = isTransactional && { producerId, producerEpoch: 0, baseSequence: 0, isTransactional }
      await writer.write(stampBatch(writeBatch(written, { timestamp, ...producer }), offset, epoch))
      if (isTransactional && !isCompacted) open.set(producerId, [...(waiting ?? []), ...records])
      else committed.push(...records)
      offset += records.length
    }
    if (isCompacted) compactedEnd = offset
    // Each file takes at least one request.
    if (step % 8 === 7) await writer.finish()
  }
  await writer.finish()
  const start = row.start + 1
  const records = committed
    .filter((each) => each.offset >= start)
    .sort((left, right) => left.offset - right.offset)
  return { row: { ...row, start, end: offset, compactedEnd, aborted, files: writer.files }, records }
}
