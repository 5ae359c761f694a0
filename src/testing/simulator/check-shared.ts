import { checkSharedCounters } from './check-shared-counters.ts'
import { checkSharedItems } from './check-shared-items.ts'
import { checkAgreedKeys } from './check-shared-locks.ts'
import { checkSharedTexts } from './check-shared-texts.ts'
import type { Violation } from './history.ts'
import type { SharedHistory } from './shared-history.ts'

/** Checks what the Redis clients of a run saw. */
export function checkShared(history: SharedHistory): Violation[] {
  return [
    ...checkSharedTexts(history),
    ...checkSharedCounters(history),
    ...checkSharedItems(history),
    ...checkAgreedKeys(history),
  ]
}
