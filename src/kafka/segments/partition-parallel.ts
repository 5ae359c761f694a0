import { forEachParallel, Semaphore } from '../../base/queues/index.ts'

/** Like `forEachParallel`, with a limit that other callers share. */
export async function forEachWithin<T>(
  semaphore: Semaphore,
  items: Iterable<T>,
  action: (item: T) => Promise<void>,
): Promise<void> {
  await forEachParallel(items, semaphore.count, (item) => semaphore.run(() => action(item)))
}

/**
 * The limits for concurrent work on the partition files of all partition groups of a node. Node has four threads for all
 * disks, and the log needs them, too.
 */
export class PartitionThreads {
  readonly reads: Semaphore = new Semaphore(2)
  readonly writes: Semaphore = new Semaphore(2)
  /**
   * The fraction of the limits on open files and cached indexes that each group may use. It falls when a node has many groups.
   */
  share = 1
}
