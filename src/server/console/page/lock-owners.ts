import { nameOf } from './bytes.ts'

/** The value with which programs share a lock, instead of waiting for each other. */
const sharedValue = 'shared'

/**
 * Returns how many of the contenders hold the lock. Usually that is the first one. If it shares the lock, so do all up to the
 * next exclusive one. In Quorate's semaphore, all keys under NAME/held have a permit. In its barrier, all under NAME/here wait.
 */
export function ownerCount(name: Uint8Array, values: readonly Uint8Array[]): number {
  const last = nameOf(name.subarray(name.lastIndexOf(0x2f) + 1))
  const isPlain = values.every(({ length }) => length === 0)
  if (isPlain && last === 'held') return values.length
  if (isPlain && last === 'here') return 0
  const first = values.findIndex((value) => nameOf(value) !== sharedValue)
  return first === 0 ? 1 : first === -1 ? values.length : first
}
