/**
 * Steps through the partitions of a topic, merged by time. The server keeps nothing between two steps: the response names the
 * place in each partition, and the browser sends it back. Records of one partition keep their order, whatever their times are.
 */
import { present, QuorateError } from '../../base/util/index.ts'
import { findOffsets, type KafkaClient, type ReadOptions, RecordReader } from '../../kafka/client/index.ts'
import { atEachLeader, attempt, type LedPartition, partitionsOf, readOffsets } from './partial-reads.ts'
import { PartitionCursor, type ReadBatches, type Seen } from './partition-cursor.ts'
import { recordMatcher, type SearchedPart } from './record-match.ts'
import type { RecordSchemas } from './record-schemas.ts'
import { mergedPartitionsMax, type ReportedRecord, type ScanReport } from './topic-data.ts'

export interface ScanRequest {
  readonly topic: string
  /** The scan covers `count` partitions from `first` on, as far as the topic has them. */
  readonly first: number
  readonly count: number
  readonly isBackward: boolean
  /** The first record is at this offset or time, or the nearest one in the direction. Undefined: the newest or the oldest. */
  readonly start: { readonly offset: number } | { readonly timeMs: number } | undefined
  /** From the `next` of the step before, for each partition. Undefined: begin at `start`. */
  readonly places: readonly (number | undefined)[]
  /** Empty: every record matches. */
  readonly text: string
  readonly part: SearchedPart
  readonly limit: number
  /** Undefined: records are searched and shown as they are stored. */
  readonly schemas?: RecordSchemas | undefined
}

/** A step ends after this much work. The time counts from when each partition has its first window. */
const stepMs = 1_000
const stepBytesMax = 16 * 1024 * 1024
/** A step ends after this time, even if it has not reached a record. */
const stepMsMax = 6_000
const keptBytesMax = 16 * 1024 * 1024
const fetchBytesMax = 256 * 1024
const searchSpan = 256
const recordsPerTurn = 1_024

interface PartitionScan extends LedPartition {
  /** The cursor in the partition. Undefined: the partition is skipped, for `reason`. */
  cursor: PartitionCursor | undefined
  /** The place at which the partition begins or was skipped, if that is known. */
  place: number | undefined
  reason: string
}

/** Errors: `topic-not-found`, `permission-denied`. */
export async function scanRecords(
  client: KafkaClient,
  request: ScanRequest,
  decompress: ReadOptions['decompress'],
): Promise<ScanReport> {
  const { time } = client
  const lastMs = time.monotonicMs() + stepMsMax
  const scans = await openScans(client, request, decompress)
  const records: ReportedRecord[] = []
  const scanned = { records: 0, bytes: 0 }
  let endMs = Number.POSITIVE_INFINITY
  let empty = scans.filter(needsWindow)
  while (records.length < request.limit && scanned.bytes < stepBytesMax) {
    if (empty.length > 0) {
      if (time.monotonicMs() > (scanned.records === 0 ? lastMs : Math.min(endMs, lastMs))) break
      await fill(client, empty)
      empty = empty.filter(needsWindow)
      continue
    }
    if (scanned.records === 0) endMs = time.monotonicMs() + stepMs
    const scan = firstOf(scans, request.isBackward)
    if (scan?.cursor?.head === undefined) break
    const { bytes, match } = scan.cursor.head
    scan.cursor.take()
    if (match !== undefined) records.push(match)
    scanned.bytes += bytes
    if (++scanned.records % recordsPerTurn === 0) await time.yieldTurn()
    if (needsWindow(scan)) empty = [scan]
  }
  return {
    records,
    scanned,
    ...(request.schemas?.problem !== undefined && { undecoded: request.schemas.problem }),
    left: scans.reduce((sum, { cursor }) => sum + (cursor?.left ?? 0), 0),
    next: scans.map(({ cursor, place }) => cursor?.place ?? place ?? '').join('_'),
    skipped: scans.flatMap(({ cursor, partition, reason }) =>
      cursor === undefined ? [{ partition, reason }] : [],
    ),
  }
}

/** Parses the `next` of a response into the `places` of a request. Undefined if the text is malformed. */
export function parsePlaces(next: string): ScanRequest['places'] | undefined {
  const places = next.split('_')
  if (!places.every((place) => /^\d{0,15}$/.test(place))) return undefined
  return places.map((place) => (place === '' ? undefined : Number(place)))
}

async function openScans(
  client: KafkaClient,
  { topic, first, count, isBackward, start, places, text, part, limit, schemas }: ScanRequest,
  decompress: ReadOptions['decompress'],
): Promise<readonly PartitionScan[]> {
  const [found] = await client.topics([topic])
  const scans = partitionsOf(present(found, 'a missing topic is an error'))
    .slice(first, first + Math.min(count, mergedPartitionsMax))
    .map((each, i): PartitionScan => {
      const reason = each.leader === undefined ? 'no leader' : 'its leader does not respond'
      return { ...each, cursor: undefined, place: places[i], reason }
    })
  if (scans.length === 0)
    throw new QuorateError('topic-not-found', `topic ${topic} has no partition ${first}`)
  const fresh = scans.filter(({ place, leader }) => place === undefined && leader !== undefined)
  const [offsetsOf] = await Promise.all([
    readOffsets(client, scans, { isCommittedOnly: true }),
    start !== undefined && findPlaces(client, fresh, start, isBackward),
  ])
  const options = {
    isBackward,
    schemas,
    matches: recordMatcher(text, part),
    // One more, for the marker at the end of a transaction.
    span: text === '' ? Math.min(Math.ceil((2 * limit) / scans.length), limit) + 1 : searchSpan,
    keptBytesMax: keptBytesMax / scans.length,
  }
  for (const scan of scans) {
    const offsets = offsetsOf(scan)
    const place = scan.place ?? (start !== undefined ? undefined : isBackward ? offsets?.end : offsets?.start)
    if (offsets !== undefined && place !== undefined)
      scan.cursor = new PartitionCursor(batchesOf(client, scan, decompress), offsets, place, options)
  }
  return scans
}

/** Sets the place of each partition from `start`. When going backward, a place is one past the first record. */
async function findPlaces(
  client: KafkaClient,
  scans: readonly PartitionScan[],
  start: NonNullable<ScanRequest['start']>,
  isBackward: boolean,
): Promise<void> {
  await atEachLeader(scans, async (theirs) => {
    const found =
      'offset' in start
        ? theirs.map(() => start.offset + Number(isBackward))
        : await attempt(client, findOffsets(client, theirs, start.timeMs + Number(isBackward), true))
    if (!(found instanceof QuorateError)) for (const [i, scan] of theirs.entries()) scan.place = found[i]
  })
}

function batchesOf(
  client: KafkaClient,
  { topic, partition }: LedPartition,
  decompress: ReadOptions['decompress'],
): ReadBatches {
  return async function* (offset) {
    const options = { decompress, partitionBytesMax: fetchBytesMax }
    const reader = new RecordReader(client, [{ topic, partition, offset }], options)
    for await (const records of reader.read()) yield { records, next: reader.positions[0]?.offset ?? offset }
  }
}

function needsWindow({ cursor }: PartitionScan): boolean {
  return cursor !== undefined && cursor.head === undefined && cursor.left > 0
}

/** Reads a window of each partition, one at a time for each leader. After a timeout, the leader's others are skipped too. */
async function fill(client: KafkaClient, scans: readonly PartitionScan[]): Promise<void> {
  await atEachLeader(scans, async (theirs) => {
    let silence: QuorateError | undefined
    for (const scan of theirs) {
      if (scan.cursor === undefined) continue
      const { place } = scan.cursor
      const failure = silence ?? (await attempt(client, scan.cursor.fill()))
      if (failure === undefined) continue
      if (['permission-denied', 'topic-not-found', 'stopped'].includes(failure.code)) throw failure
      Object.assign(scan, { cursor: undefined, place, reason: failure.message })
      if (failure.code === 'timeout') silence = failure
    }
  })
}

/** Returns the partition with the next record. Backward is exactly the reverse order, also within one millisecond. */
function firstOf(scans: readonly PartitionScan[], isBackward: boolean): PartitionScan | undefined {
  let first: PartitionScan | undefined
  let best: Seen | undefined
  for (const scan of scans) {
    const head = scan.cursor?.head
    if (head === undefined) continue
    if (best !== undefined && head.timestamp < best.timestamp === isBackward) continue
    first = scan
    best = head
  }
  return first
}
