import { Semaphore } from '../../base/queues/index.ts'
import { isQuorateError } from '../../base/util/index.ts'

/**
 * Calls `action` for all items, at most `parallelMax` at a time. After an error no further call begins. Throws when all calls
 * have ended: `disk-full` only if there was no other error, because callers retry the work after it.
 */
export async function forEachParallel<T>(
  items: Iterable<T>,
  parallelMax: number,
  action: (item: T) => Promise<void>,
): Promise<void> {
  const iterator = items[Symbol.iterator]()
  const errors: unknown[] = []
  const work = async (): Promise<void> => {
    while (errors.length === 0) {
      const next = iterator.next()
      if (next.done === true) return
      try {
        await action(next.value)
      } catch (error) {
        errors.push(error)
      }
    }
  }
  await Promise.all(Array.from({ length: parallelMax }, work))
  if (errors.length > 0) throw errors.find((error) => !isQuorateError(error, 'disk-full')) ?? errors[0]
}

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
  /** The part of its open files and cached indexes that each group may keep. It falls when a node has many groups. */
  share = 1
}
