import { checkRedisCounters } from './check-redis-counters.ts'
import { checkRedisItems } from './check-redis-items.ts'
import { checkAgreedKeys } from './check-redis-locks.ts'
import { checkRedisStrings } from './check-redis-strings.ts'
import type { Violation } from './history.ts'
import type { SharedHistory } from './redis-history.ts'

/** Checks what the Redis clients of a run saw. */
export function checkRedis(history: SharedHistory): Violation[] {
  return [
    ...checkRedisStrings(history),
    ...checkRedisCounters(history),
    ...checkRedisItems(history),
    ...checkAgreedKeys(history),
  ]
}
