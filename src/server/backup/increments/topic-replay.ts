import type { Disk } from '../../../base/io/index.ts'
import { concatBytes, QuorateError, utf8Decode } from '../../../base/util/index.ts'
import {
  type BackupRow,
  BatchWriter,
  blankOf,
  type PartitionRow,
  parseFileName,
} from '../../../kafka/backup/index.ts'
import { readBatchHeader, splitBatches } from '../../../kafka/codec/index.ts'
import { decodeJson } from './frames.ts'
import { type KeysHead, keysHeadRow } from './key-changes.ts'
import { partitionGroupsIn } from './offline-parts.ts'
import { offlineParts, type Replay } from './replay.ts'
import { factSeries, type RecordFacts, recordSeries, registryRows } from './topic-changes.ts'

interface Place {
  readonly disk: Disk
  readonly directory: string
  /** Selects the partitions to replay and list. Default: all. */
  readonly isWanted?: (partition: string) => boolean
}

/**
 * The list of topics at the end of a replay. It names files of the base, and new ones that it writes into `place`. Errors:
 * `data-damaged`, those of the disk.
 */
export async function replayedTopics(
  replay: Replay,
  base: readonly BackupRow[],
  place: Place,
): Promise<readonly BackupRow[]> {
  const { revision } = decodeJson<KeysHead>(replay.row(keysHeadRow.prefix))
  const rows: BackupRow[] = []
  const continued = new Map<string, PartitionRow>()
  for (const row of base)
    if (row.kind === 'partition' && !replay.isRestarted(recordSeries(row.name))) continued.set(row.name, row)
  for (const row of replay.lastRows.complete(
    replay.topicList(),
    partitionGroupsIn(offlineParts(replay)),
    base,
  )) {
    if (row.kind === 'partition' && place.isWanted?.(row.name) === false) continue
    if (row.kind === 'partition')
      rows.push(await replayedPartition(replay, row, continued.get(row.name), place))
    else rows.push(row.kind === 'head' ? { ...row, revision } : row)
  }
  for (const [name, value] of replay.rows(registryRows.prefix))
    rows.push({ kind: 'catalog', name, value: utf8Decode(value) ?? '' })
  return rows
}

async function replayedPartition(
  { spool }: Replay,
  last: PartitionRow,
  base: PartitionRow | undefined,
  { disk, directory }: Place,
): Promise<PartitionRow> {
  const { name, start } = last
  const facts = Array.from(spool.read(factSeries(name)), (bytes) => decodeJson<RecordFacts>(bytes))
  const row = { ...last, ...joinFacts(base === undefined ? facts : [base, ...facts], start) }
  const writer = new BatchWriter(disk, `${directory}/${name}`)
  await disk.makeDirectory(`${directory}/${name}`)
  try {
    for (const batches of batchesAfter(spool.read(recordSeries(name)), base?.end ?? 0, row))
      await writer.write(batches)
    await writer.finish()
  } finally {
    await writer.abandon()
  }
  spool.clear(recordSeries(name))
  const kept = base?.files?.filter((file) => (parseFileName(file.name)?.end ?? 0) > start) ?? []
  return { ...row, late: undefined, files: [...kept, ...writer.files] }
}

function joinFacts(facts: readonly RecordFacts[], start: number): RecordFacts {
  const byMarker = new Map(facts.flatMap(({ aborted }) => aborted.map((each) => [each[2], each] as const)))
  return {
    aborted: [...byMarker.values()].filter(([, , marker]) => marker >= start),
    compactedEnd: facts.reduce((end, { compactedEnd }) => Math.max(end, compactedEnd), 0),
  }
}

/** Yields the batches after `baseEnd`. It throws at a gap, because a restore would take missing records for compacted ones. */
function* batchesAfter(
  chunks: Iterable<Uint8Array>,
  baseEnd: number,
  row: PartitionRow,
): Iterable<Uint8Array> {
  const late = new Set(row.late)
  let next = Math.max(baseEnd, row.start)
  const requireAllBefore = (offset: number): void => {
    if (offset > Math.max(next, row.compactedEnd))
      throw new QuorateError(
        'data-damaged',
        `the increments lack the offsets ${next} to ${offset - 1} of ${row.name}`,
      )
  }
  for (const chunk of chunks) {
    const batches: Uint8Array[] = []
    for (const batch of splitBatches(chunk)) {
      const { baseOffset, lastOffset } = readBatchHeader(batch)
      if (lastOffset < next) continue
      requireAllBefore(baseOffset)
      batches.push(late.has(baseOffset) ? blankOf(batch) : batch)
      next = lastOffset + 1
    }
    if (batches.length > 0) yield concatBytes(batches)
  }
  requireAllBefore(row.end)
}
