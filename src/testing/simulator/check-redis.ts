import { checkSharedCounters } from './check-redis-counters.ts'
import { checkSharedItems } from './check-redis-items.ts'
import { checkAgreedKeys } from './check-redis-locks.ts'
import { checkSharedTexts } from './check-redis-strings.ts'
import type { Violation } from './history.ts'
import type { SharedHistory } from './redis-history.ts'

/** Checks what the Redis clients of a run saw. */
export function checkShared(history: SharedHistory): Violation[] {
  return [
    ...checkSharedTexts(history),
    ...checkSharedCounters(history),
    ...checkSharedItems(history),
    ...checkAgreedKeys(history),
  ]
}
