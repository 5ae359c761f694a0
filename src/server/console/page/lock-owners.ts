import { nameOf } from './bytes.ts'

/** The value with which programs share a lock, instead of waiting for each other. */
const sharedValue = 'shared'

/**
 * How many of the contenders have the lock. Usually it is the first one. Among those that share it, all before the next one that
 * does not. Quorate's semaphore NAME lists whoever has a permit under NAME/held, and its barrier those who wait for others under
 * NAME/here.
 */
export function ownerCount(name: Uint8Array, values: readonly Uint8Array[]): number {
  const last = nameOf(name.subarray(name.lastIndexOf(0x2f) + 1))
  const isPlain = values.every(({ length }) => length === 0)
  if (isPlain && last === 'held') return values.length
  if (isPlain && last === 'here') return 0
  const first = values.findIndex((value) => nameOf(value) !== sharedValue)
  return first === 0 ? 1 : first === -1 ? values.length : first
}
