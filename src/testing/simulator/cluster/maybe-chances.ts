import type { MaybePlace } from '../../../base/io/index.ts'

/** Chance that an enabled place does the rare thing when it asks. Places that cost much time have a smaller one below. */
const maybeChance = 0.05
const maybeChances: Partial<Record<MaybePlace, number>> = {
  'peer-reconnect': 0.002,
  'peer-message-lost': 0.01,
  'inbox-full': 0.01,
  'snapshot-gone': 0.5,
  'discard-deleted': 0.1,
  'snapshot-part-short': 0.5,
  snapshot: 0.05,
}

/** How often this place does the rare thing in runs that enable it. */
export function maybeChanceOf(place: MaybePlace): number {
  return maybeChances[place] ?? maybeChance
}
