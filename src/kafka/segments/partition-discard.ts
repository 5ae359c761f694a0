import type { Disk } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { PartitionName } from '../state/index.ts'
import { baseOffsetOf, partitionPath } from './partition-paths.ts'

export interface DiscardOptions {
  readonly disk: Disk
  readonly directory: string
  /** Asks the leader whether it has deleted the segment. Error `not-leader` if the partition has left the group. */
  isDeleted(partition: PartitionName, baseOffset: number): Promise<boolean>
  /** Frees the space of one file. */
  discard(partition: PartitionName, name: string): Promise<void>
  isWanted(): boolean
}

/**
 * Frees the space of the segments that the leader has deleted, on a member whose disk is too full to apply the log up to that
 * deletion. Its state then has segments without content, as after a crash between a removal and the next snapshot.
 *
 * It lists the files on disk, because the state does not know those that were fetched for a snapshot. Returns the freed bytes.
 */
export async function discardDeleted(options: DiscardOptions): Promise<number> {
  let freedBytes = 0
  for (const partition of await options.disk.list(options.directory)) {
    try {
      for await (const { name, baseOffset, bytes } of segmentFiles(options, partition)) {
        if (!options.isWanted()) return freedBytes
        // Segments are deleted oldest first.
        if (!(await options.isDeleted(partition, baseOffset))) break
        await options.discard(partition, name)
        freedBytes += bytes
      }
    } catch (error) {
      if (!isQuorateError(error, 'file-not-found', 'not-leader')) throw error
    }
  }
  return freedBytes
}

/** The files with content, oldest first. */
async function* segmentFiles(
  { disk, directory }: DiscardOptions,
  partition: PartitionName,
): AsyncGenerator<{ name: string; baseOffset: number; bytes: number }> {
  const path = partitionPath(directory, partition)
  for (const name of await disk.list(path)) {
    const baseOffset = baseOffsetOf(name)
    if (baseOffset === undefined) continue
    const file = await disk.open(`${path}/${name}`, { create: false })
    const bytes = await file.size().finally(() => file.close())
    if (bytes > 0) yield { name, baseOffset, bytes }
  }
}
