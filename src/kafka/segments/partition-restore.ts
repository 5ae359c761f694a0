import type { Disk, Logger } from '../../base/io/index.ts'
import type { Semaphore } from '../../base/queues/index.ts'
import type { PartitionName, Segment } from '../state/index.ts'
import { CompactedFiles } from './compacted-files.ts'
import { type Compaction, compactionBytes, decodeCompaction, fileNumberOf } from './compacted-segment.ts'
import type { CompactedFile } from './compacted-writer.ts'
import { forEachWithin } from './partition-parallel.ts'
import {
  deletedName,
  indexPath,
  parseCompactedName,
  partitionPath,
  segmentName,
  segmentStart,
} from './partition-paths.ts'
import { damagedAt } from './segment-batches.ts'

export interface RestoreOptions {
  readonly disk: Disk
  readonly logger: Logger
  readonly directory: string
  readonly writes: Semaphore
  /** Called when a segment has lost bytes that were durable. */
  damaged(path: string, cause: string): void
}

/**
 * Gives the files the state that the state machine has after a start: cuts longer segments and deletes everything else. Returns
 * the files of compacted segments.
 *
 * A segment can have several complete files if a crash came before the old one was removed, or if others were fetched for a
 * snapshot. The one that was compacted furthest is kept. But if a tombstone is missing in it, then all earlier segments must be
 * clean up to there, because the value that the tombstone deleted would return. The file may even end later than the segment:
 * then the segment grew and was compacted after the snapshot, and the log will append again what the file already has.
 *
 * A segment may be missing. Either its removal is in the log, which is applied again after this, or somebody deleted the file.
 * Which one is unknown before the log is applied. So this is no error, but reading the segment is one.
 *
 * A segment that is shorter than it was is damaged, because no crash shortens durable files. Its readers repair it.
 *
 * Error: `data-damaged` if compacted files are damaged or do not fit together.
 */
export async function restorePartitions(
  options: RestoreOptions,
  restored: ReadonlyMap<PartitionName, readonly Segment[]>,
): Promise<CompactedFiles> {
  const { disk, directory, writes } = options
  const compacted = new CompactedFiles()
  await disk.makeDirectory(directory)
  const names = await disk.list(directory)
  const unknown = names.filter((name) => (restored.get(name) ?? []).length === 0)
  await forEachWithin(writes, unknown, (name) => disk.removeTree(`${directory}/${name}`))
  if (unknown.length > 0) await disk.syncDirectory(directory)
  await forEachWithin(writes, restored, async ([partition, segments]) => {
    if (segments.length > 0) await restorePartition(options, partition, segments, compacted)
  })
  return compacted
}

async function restorePartition(
  { disk, logger, directory, damaged }: RestoreOptions,
  partition: PartitionName,
  segments: readonly Segment[],
  compacted: CompactedFiles,
): Promise<void> {
  const path = partitionPath(directory, partition)
  await disk.makeDirectory(path)
  const unknown = new Set(await disk.list(path))
  await removeDeleted(disk, path, segments, unknown)
  const files = await findCompacted(disk, path, unknown)
  /** All earlier segments are clean up to here. */
  let cleanEnd = Number.POSITIVE_INFINITY
  let hasChangedNames = false
  for (const segment of segments) {
    const name = segmentName(segment.baseOffset)
    const limits = { endOffset: segment.endOffset, tombstonesEndMax: cleanEnd }
    const replacement = furthest(files.get(segment.baseOffset) ?? [], limits)
    if (replacement !== undefined) {
      unknown.delete(replacement.name)
      unknown.delete(indexPath(replacement.name))
      compacted.set(partition, replacement)
      cleanEnd = Math.min(cleanEnd, replacement.compaction.cleanEnd)
      continue
    }
    const isPresent = unknown.delete(name)
    if (!isPresent && files.has(segment.baseOffset))
      throw damagedAt(`${path}/${name}`, 0, 'its compacted files do not fit to those of earlier segments')
    const isLast = segment === segments.at(-1)
    // More batches may follow in the last segment. So it gets a file even if its content is missing.
    const size = isPresent || isLast ? await setSize(disk, `${path}/${name}`, segment.bytes, !isPresent) : 0
    if (size === segment.bytes) unknown.delete(indexPath(name))
    // An empty file is no damage: an earlier start may have created it, and crashed before it set the size.
    if (size > 0 && size < segment.bytes)
      damaged(`${path}/${name}`, `it has ${size} of ${segment.bytes} bytes`)
    if (size > 0) cleanEnd = 0
    if (size === 0) logger.log('info', 'segment-missing', { path: `${path}/${name}`, bytes: segment.bytes })
    hasChangedNames ||= isLast && !isPresent
  }
  for (const name of unknown) await disk.remove(`${path}/${name}`)
  if (hasChangedNames || unknown.size > 0) await disk.syncDirectory(path)
}

/** Removes the files of segments that the leader deleted while this member fetched them, because they may be incomplete. */
async function removeDeleted(
  disk: Disk,
  path: string,
  segments: readonly Segment[],
  names: Set<string>,
): Promise<void> {
  let isChanged = false
  for (const { baseOffset } of segments) {
    const note = deletedName(baseOffset)
    if (!names.has(note)) continue
    for (const name of names) {
      if (name === note || !name.startsWith(segmentStart(baseOffset))) continue
      await disk.remove(`${path}/${name}`)
      names.delete(name)
      isChanged = true
    }
  }
  // The removals must be durable before the notes are removed. Without its note, an incomplete file would count as damage.
  if (isChanged) await disk.syncDirectory(path)
}

interface NamedFile extends CompactedFile {
  readonly name: string
}

/** All files of compacted segments, by base offset. */
async function findCompacted(
  disk: Disk,
  path: string,
  names: Iterable<string>,
): Promise<ReadonlyMap<number, readonly NamedFile[]>> {
  const found = new Map<number, NamedFile[]>()
  for (const name of names) {
    const parsed = parseCompactedName(name)
    if (parsed === undefined) continue
    const { baseOffset, number } = parsed
    const compaction = await readCompaction(disk, `${path}/${name}`, number)
    found.set(baseOffset, [...(found.get(baseOffset) ?? []), { name, number, compaction }])
  }
  return found
}

function furthest(
  files: readonly NamedFile[],
  { endOffset, tombstonesEndMax }: { readonly endOffset: number; readonly tombstonesEndMax: number },
): NamedFile | undefined {
  const fitting = files.filter(
    ({ compaction }) => compaction.endOffset >= endOffset && compaction.tombstonesEnd <= tombstonesEndMax,
  )
  return fitting.sort(
    ({ compaction: one }, { compaction: other }) =>
      other.cleanEnd - one.cleanEnd || other.tombstonesEnd - one.tombstonesEnd,
  )[0]
}

/**
 * Reads the end of a compacted file. An invalid end is `data-damaged`, because a file gets this name only when it is complete.
 */
async function readCompaction(disk: Disk, path: string, number: number): Promise<Compaction> {
  const file = await disk.open(path, { create: false })
  try {
    const size = await file.size()
    const end = new Uint8Array(compactionBytes)
    const count = size < end.length ? 0 : await file.read(size - end.length, end)
    const compaction = count < end.length ? undefined : decodeCompaction(end)
    if (compaction?.bytes !== size - end.length || fileNumberOf(end) !== number)
      throw damagedAt(path, Math.max(size - end.length, 0), 'this is not the end of a compacted segment')
    return compaction
  } finally {
    await file.close()
  }
}

/** Truncates or extends a file to `bytes`. Returns the size that it had before. */
async function setSize(disk: Disk, path: string, bytes: number, create: boolean): Promise<number> {
  const file = await disk.open(path, { create })
  try {
    const size = await file.size()
    if (size !== bytes) await file.truncate(bytes)
    return size
  } finally {
    await file.close()
  }
}
