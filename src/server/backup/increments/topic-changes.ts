import { assert, concatBytes, utf8Encode } from '../../../base/util/index.ts'
import type { CatalogEntry } from '../../../cluster/catalog/index.ts'
import {
  type BackupRow,
  type PartitionRow,
  withBeginning,
  withoutTopicsOf,
} from '../../../kafka/backup/index.ts'
import type { OpenTopics } from '../../../kafka/broker/index.ts'
import { encodeJson, type Frames, frameOf } from './frames.ts'
import { catalogRows, type RowKind, type RowSet } from './row-set.ts'

/** End offsets by the name of the partition. */
export type PartitionEnds = Readonly<Record<string, number>>

/** The aborted transactions and the compacted range among the records that one increment has saved. */
export type RecordFacts = Pick<PartitionRow, 'aborted' | 'compactedEnd'>

interface TopicReading {
  /** The partitions before the keys were read. */
  readonly beginning: readonly BackupRow[]
  readonly topics: OpenTopics
}

/** The row with the head of the topic list and the log positions of the partition groups. */
export const momentRow = 'moment'
export const registryRows: RowKind<CatalogEntry> = catalogRows('registry/')
/** The lines of a topic list that `momentRow` lacks. The lines of partitions come without their `RecordFacts`. */
export const topicRows: RowKind<string> = {
  prefix: 'topics/',
  nameOf(line) {
    const { kind, name, partition, group } = JSON.parse(line)
    return JSON.stringify([kind, name, partition, group])
  },
  encode: utf8Encode,
}
const readBytes = 1024 * 1024

export function recordSeries(partition: string): string {
  return `records/${partition}`
}

export function factSeries(partition: string): string {
  return `facts/${partition}`
}

export function endsOf(rows: readonly BackupRow[]): PartitionEnds {
  return Object.fromEntries(
    rows.filter((row) => row.kind === 'partition').map(({ name, end }) => [name, end]),
  )
}

/** Whether compacted records must be read, which needs a pause of compaction. */
export function needsCompacted({ rows }: OpenTopics, saved: PartitionEnds): boolean {
  return rows.some((row) => row.kind === 'partition' && row.compactedEnd > (continuationOf(row, saved) ?? 0))
}

/**
 * The records beyond `saved`, and the rows that have changed. Errors: those of `TopicBackups`.
 *
 * A topic that is deleted meanwhile is left out. A second attempt would have more to read, and could meet the next deletion.
 */
export async function* topicChanges(
  { beginning, topics }: TopicReading,
  saved: PartitionEnds,
  rows: RowSet,
): Frames<PartitionEnds> {
  const moment: BackupRow[] = []
  const read: BackupRow[] = []
  const deleted: string[] = []
  for (const row of withBeginning(beginning, topics.rows)) {
    if (row.kind === 'head' || row.kind === 'eventGroup') moment.push(row)
    else if (row.kind !== 'partition') read.push(row)
    else {
      const start =
        saved[row.name] === row.end ? row.start : yield* newRecords(topics, row, continuationOf(row, saved))
      if (start === undefined) deleted.push(row.name)
      else read.push({ ...row, start, aborted: [], compactedEnd: 0 })
    }
  }
  const others = withoutTopicsOf(read, deleted)
  yield* rows.update(topicRows, linesOf(others))
  yield* rows.update(registryRows, topics.registry)
  yield frameOf('note', momentRow, encodeJson(moment))
  const unread = new Set(topics.offline.flatMap(({ partitions }) => partitions))
  return {
    ...Object.fromEntries(Object.entries(saved).filter(([name]) => unread.has(name))),
    ...endsOf(others),
  }
}

function* linesOf(rows: readonly BackupRow[]): Iterable<string> {
  for (const row of rows) yield JSON.stringify(row)
}

/**
 * Returns the offset at which the saved records can be continued, or undefined if the partition must be saved anew: compaction
 * may have removed the tombstone or the marker that a saved record needs.
 */
function continuationOf({ name, end, compactedEnd }: PartitionRow, saved: PartitionEnds): number | undefined {
  const offset = saved[name]
  return offset !== undefined && compactedEnd <= offset && offset <= end ? offset : undefined
}

/**
 * Yields the records after `savedEnd`. Returns the start of the partition, which retention may have moved meanwhile, or undefined
 * if its topic was deleted.
 */
async function* newRecords(
  topics: OpenTopics,
  row: PartitionRow,
  savedEnd: number | undefined,
): Frames<number | undefined> {
  const { name, end } = row
  if (savedEnd === undefined)
    yield* [frameOf('restart', recordSeries(name)), frameOf('restart', factSeries(name))]
  const facts: RecordFacts = {
    aborted: row.aborted.filter(([, , marker]) => marker >= (savedEnd ?? 0)),
    compactedEnd: savedEnd === undefined ? row.compactedEnd : 0,
  }
  if (facts.aborted.length > 0 || facts.compactedEnd > 0)
    yield frameOf('append', factSeries(name), encodeJson(facts))
  let { start } = row
  for (let offset = Math.max(start, savedEnd ?? 0); offset < end;) {
    const part = await topics.read(name, { offset, end, bytesMax: readBytes })
    if (part === undefined) return undefined
    assert(offset < part.next && part.next <= end, 'a read of records advances, and stays before the end')
    if (part.batches.length > 0) yield frameOf('append', recordSeries(name), concatBytes(part.batches))
    start = Math.min(Math.max(start, part.start), end)
    offset = part.next
  }
  return start
}
