import type { Disk } from '../../base/io/index.ts'
import { assert, QuorateError } from '../../base/util/index.ts'
import { type Advance, claimDirectory, listName, removeUnused, writeDurably } from './backup-directory.ts'
import { BatchWriter, parseFileName, reusableFiles } from './batch-files.ts'
import { withBeginning } from './beginning.ts'
import {
  type BackupRow,
  type BatchFile,
  encodeRows,
  type HeadRow,
  type PartitionRow,
  RowReader,
} from './rows.ts'

/** A member of the cluster whose topics are saved. */
export interface BackupSource {
  /** Yields the encoded rows. A hold stops compaction and keeps deleted records until the caller ends the generator. */
  open(): AsyncGenerator<Uint8Array, void, void>
  read(partition: string, offset: number, end: number): AsyncIterable<ReadPart>
}

interface ReadPart {
  /** Whole batches. */
  readonly batches: Uint8Array
  /** Records before this offset are deleted by now. */
  readonly start: number
  /** True in the last part. If the parts end without it, the topic was deleted. */
  readonly complete: boolean
}

export interface SaveOptions {
  readonly disk: Disk
  readonly directory: string
  readonly source: BackupSource
  /** Revision of the keys that were saved before. */
  readonly revision: number
  /** The rows that `withOpenTopics` gave before those keys were saved; see `beginning.ts`. */
  readonly beginning?: readonly BackupRow[] | undefined
  readonly advance: Advance
  /** Throws if the directory is not for this cluster. It is called before any file is changed. */
  readonly checkCluster?: (head: HeadRow) => void
}

/** A smaller file is written again together with what is new, so that frequent saves do not leave countless files. */
const fileBytesMin = 4 * 1024 * 1024

/**
 * Saves all topics, or adds what is new to an earlier save. The backup that is there stays whole until the new one replaces it.
 * After an interruption, the next save continues with the files that were complete. Errors: those of the source and the disk,
 * `data-wrong-cluster`.
 */
export async function saveTopics(options: SaveOptions): Promise<void> {
  const { disk, directory } = options
  await removeUnused(disk, { directory, rows: await addTopics(options, listName) })
}

/** Like `saveTopics`, but the list gets the name `list`, and the files of other lists stay. Returns its rows. */
export async function addTopics(options: SaveOptions, list: string): Promise<readonly BackupRow[]> {
  const { disk, directory, source, revision, beginning } = options
  await disk.makeDirectory(directory)
  return await withOpenTopics(source, async (last) => {
    const rows = withBeginning(beginning ?? last, last)
    const [head] = rows
    assert(head?.kind === 'head', 'the first row is the head')
    options.checkCluster?.(head)
    await claimDirectory(disk, directory, head.cluster)
    const deleted: string[] = []
    const saved: BackupRow[] = [{ ...head, revision }]
    for (const row of rows.slice(1)) {
      const changed = row.kind === 'partition' ? await savePartition(options, row) : row
      if (changed === undefined) deleted.push((row as PartitionRow).name)
      else saved.push(changed)
    }
    const present = withoutTopicsOf(saved, deleted)
    await writeDurably(disk, directory, list, encodeRows(present))
    return present
  })
}

/** Calls `work` with the state of the topics. Their records can be read until it ends. */
export async function withOpenTopics<Result>(
  source: BackupSource,
  work: (rows: readonly BackupRow[]) => Promise<Result>,
): Promise<Result> {
  const state = source.open()
  try {
    const reader = new RowReader()
    while (!reader.isComplete) {
      const { value: part, done: isDone } = await state.next()
      if (isDone === true) break
      reader.write(part)
    }
    return await work(reader.finish())
  } finally {
    await state.return()
  }
}

/** Saves the batches of a partition, and returns its row with its files. Undefined if the topic was deleted meanwhile. */
async function savePartition(
  options: SaveOptions,
  { late, ...row }: PartitionRow,
): Promise<PartitionRow | undefined> {
  const { disk, source, advance } = options
  const directory = `${options.directory}/${row.name}`
  const present = (await disk.exists(directory)) ? await disk.list(directory) : []
  const ranges = present.flatMap((name) => parseFileName(name) ?? [])
  const files: BatchFile[] = []
  for (const { name } of reusableFiles(ranges, row)) {
    const file = await disk.open(`${directory}/${name}`, { create: false })
    files.push({ name, bytes: await file.size().finally(() => file.close()) })
  }
  const endOf = (file: BatchFile | undefined): number => parseFileName(file?.name ?? '')?.end ?? row.start
  if (endOf(files.at(-1)) >= row.end) return { ...row, files }
  if ((files.at(-1)?.bytes ?? fileBytesMin) < fileBytesMin) files.pop()
  await disk.makeDirectory(directory)
  const writer = new BatchWriter(disk, directory)
  const lateOffsets = new Set(late)
  let { start } = row
  let isComplete = false
  try {
    for await (const part of source.read(row.name, endOf(files.at(-1)), row.end)) {
      if (part.batches.length > 0) await writer.writeWithout(part.batches, lateOffsets)
      advance(part.batches.length)
      start = Math.min(Math.max(start, part.start), row.end)
      isComplete = part.complete
    }
    await writer.finish()
  } finally {
    await writer.abandon()
  }
  return isComplete ? { ...row, start, files: [...files, ...writer.files] } : undefined
}

/** The rows without all that belongs to the topics of these partitions, which were deleted while they were read. */
export function withoutTopicsOf(
  rows: readonly BackupRow[],
  partitions: readonly string[],
): readonly BackupRow[] {
  const topics = new Set(partitions.map(topicOf))
  return rows.filter((row) => !isOfTopic(row, topics))
}

function topicOf(partition: string): string {
  return partition.slice(0, partition.indexOf('-'))
}

function isOfTopic(row: BackupRow, topics: ReadonlySet<string>): boolean {
  if (topics.size === 0) return false
  if (row.kind === 'partition') return topics.has(topicOf(row.name))
  if (row.kind === 'offset' || row.kind === 'share') return topics.has(topicOf(row.partition))
  return row.kind === 'catalog' && row.name.startsWith('topic/') && topics.has(topicIdOf(row.value))
}

function topicIdOf(value: string): string {
  const { id }: { id?: unknown } = JSON.parse(value)
  if (typeof id === 'string') return id
  throw new QuorateError('format-unsupported', 'a topic has no id')
}
