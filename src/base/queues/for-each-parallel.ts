import { isQuorateError } from '../util/index.ts'

/**
 * Calls `action` for all items, at most `parallelMax` at a time. After an error no further call begins, and a long one can end
 * early by `hasFailed`. The error is thrown when all calls have ended. Any other error takes precedence over `disk-full`, because
 * callers retry the work after that one.
 */
export async function forEachParallel<Item>(
  items: Iterable<Item>,
  parallelMax: number,
  action: (item: Item, hasFailed: () => boolean) => Promise<void>,
): Promise<void> {
  const iterator = items[Symbol.iterator]()
  const errors: unknown[] = []
  const hasFailed = (): boolean => errors.length > 0
  const work = async (): Promise<void> => {
    try {
      while (!hasFailed()) {
        const next = iterator.next()
        if (next.done === true) return
        await action(next.value, hasFailed)
      }
    } catch (error) {
      errors.push(error)
    }
  }
  await Promise.all(Array.from({ length: parallelMax }, work))
  if (hasFailed()) throw errors.find((error) => !isQuorateError(error, 'disk-full')) ?? errors[0]
}
