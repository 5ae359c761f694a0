/** Checks keys that may be evicted. Each is written once, with its name as its value, and has a TTL longer than any run. */
import type { Violation } from './history.ts'

export const cachePromises = {
  back: 'consistent Redis: an evicted key does not return',
  value: 'consistent Redis: a cached key has its value or none',
  limit: 'consistent Redis: a healed cluster evicts down to its limit, on all replicas',
} as const

/** A linearizable read that began after the write of its key was acknowledged. */
export interface CacheRead {
  readonly key: string
  readonly host: string
  readonly calledAt: number
  readonly returnedAt: number
  readonly value: string | null
}

export function checkCache(reads: readonly CacheRead[]): Violation[] {
  return reads.flatMap(({ key, host, calledAt, value }): Violation[] => {
    const facts = `${key} is ${value} at ${host} at ${calledAt.toFixed(1)}`
    if (value === null) return []
    if (value !== key) return [{ promise: cachePromises.value, facts }]
    const miss = reads.find(
      (other) => other.key === key && other.value === null && other.returnedAt < calledAt,
    )
    return miss === undefined
      ? []
      : [{ promise: cachePromises.back, facts: `${facts}, and was gone at ${miss.host}` }]
  })
}
