import type { Violation } from './history.ts'
import type { ItemCall, SharedHistory } from './redis-history.ts'

export const itemPromises = {
  source: 'Redis data: every item of a set was added',
  kept: 'Redis data: an item stays until a removal that saw it',
  removed: 'Redis data: a removed item does not return',
  ended: 'Redis data: a key ends when its time has passed',
  lives: 'Redis data: a key does not end before its time',
} as const

/** A key may expire this much later than by the clock of the run, because the clocks of members can be wrong. */
const clockErrorMsMax = 6_000

/** Checks the members of sets, and keys with a TTL. */
export function checkRedisItems({
  items,
  sessions,
  final,
}: Pick<SharedHistory, 'items' | 'sessions' | 'final'>): Violation[] {
  if (final === undefined) return []
  const violations: Violation[] = []
  const report = (promise: string, facts: string): void => {
    violations.push({ promise, facts })
  }
  const isSure = ({ copy, returnedAt }: Pick<ItemCall, 'copy' | 'returnedAt'>): boolean =>
    returnedAt !== undefined && final.copies.has(copy)
  const added = items.filter(({ kind }) => kind === 'add')
  const removals = items.filter(({ kind }) => kind === 'remove')
  for (const item of final.items) {
    if (!added.some((call) => call.item === item)) report(itemPromises.source, `nobody has added ${item}`)
  }
  for (const call of added) {
    // A removal that has found nothing removes nothing.
    const isRemoved = removals.some(({ item, hasRemoved }) => item === call.item && hasRemoved !== false)
    if (isSure(call) && !isRemoved && !final.items.has(call.item)) {
      report(itemPromises.kept, `${call.item} was added at ${call.copy}, and nobody has removed it`)
    }
  }
  for (const call of removals) {
    if (isSure(call) && call.hasRemoved && final.items.has(call.item)) {
      report(itemPromises.removed, `${call.item} was removed at ${call.copy}`)
    }
  }
  for (const call of sessions) {
    const { key, lifeMs, returnedAt = Number.POSITIVE_INFINITY } = call
    const hasKey = final.sessions.has(key)
    const lateMs = final.readAt - returnedAt - (lifeMs ?? Number.POSITIVE_INFINITY)
    if (hasKey && lateMs > clockErrorMsMax) {
      report(itemPromises.ended, `${key} is there ${lateMs.toFixed(0)} ms after its end`)
    }
    if (!hasKey && lifeMs === undefined && isSure(call)) {
      report(itemPromises.lives, `${call.key} was written at ${call.copy} and is gone`)
    }
  }
  return violations
}
