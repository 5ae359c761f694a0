import type { Disk } from '../../base/io/index.ts'
import type { Semaphore } from '../../base/queues/index.ts'
import type { GivenPartitions } from '../state/index.ts'
import { forEachWithin } from './partition-parallel.ts'
import { partitionPath } from './partition-paths.ts'

/**
 * Moves the directories of partitions into the directory of a split's child, which lies beside `directory`. Resolves when they
 * are durable there.
 *
 * A partition that is there already was moved before a crash. The parent has since replayed its log into new, incomplete files.
 * These are not moved, and the caller deletes them.
 */
export async function movePartitions(
  { disk, directory, writes }: { disk: Disk; directory: string; writes: Semaphore },
  { child, partitions }: GivenPartitions,
): Promise<void> {
  const target = `${directory.slice(0, directory.lastIndexOf('/'))}/${child}`
  await disk.makeDirectory(target)
  const [own, moved] = [new Set(await disk.list(directory)), new Set(await disk.list(target))]
  await forEachWithin(
    writes,
    partitions.filter((name) => own.has(name) && !moved.has(name)),
    (name) => disk.rename(partitionPath(directory, name), partitionPath(target, name)),
  )
  await disk.syncDirectory(target)
}
