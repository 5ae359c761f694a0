// Compares the values of a document.
import type { Steps } from '../../base/util/index.ts'
import { childOf, lengthOf, runsOf } from './children.ts'
import type { Draft } from './parts.ts'
import { contentsOf, isInteger } from './scalars.ts'
import { isContainer, kindOf, type Slot } from './slots.ts'

/** Returns the sign of `one - other` for two scalars of one kind, and NaN otherwise. Strings compare by their bytes. */
export function orderOf(one: Slot, other: Slot): number {
  const kind = kindOf(one)
  if (kind !== kindOf(other) || isContainer(one)) return Number.NaN
  if (kind === 'number') return signOf(numberOf(one), numberOf(other))
  // `false` comes before `true` as a text too.
  return kind === 'string' ? signOf(contentsOf(one), contentsOf(other)) : signOf(one, other)
}

/** Whether two values are the same, apart from the order of members. As in Redis, an integer differs from each float here. */
export function* isSame(draft: Draft, one: Slot, other: Slot): Steps<boolean> {
  draft.work.spend(1, isContainer(one) ? one.length + other.length : Math.min(one.length, other.length))
  if (draft.work.takePause()) yield
  if (one === other) return true
  if (!isContainer(one) || kindOf(one) !== kindOf(other) || lengthOf(draft, one) !== lengthOf(draft, other))
    return false
  let index = 0
  for (const { names, slots } of runsOf(draft, one)) {
    const others =
      names?.map((name) => childOf(draft, other, name)) ??
      [...runsOf(draft, other, index, index + slots.length)].flatMap((run) => run.slots)
    for (const [at, slot] of slots.entries()) {
      const counterpart = others[at]
      if (counterpart === undefined || !(yield* isSame(draft, slot, counterpart))) return false
    }
    index += slots.length
  }
  return true
}

/** Returns a number exactly. An integer of more than 15 digits may not fit a double. */
function numberOf(slot: Slot): number | bigint {
  return slot.length > 15 && isInteger(slot) ? BigInt(slot) : Number(slot)
}

function signOf<Value extends string | number | bigint>(one: Value, other: Value): number {
  return one < other ? -1 : one > other ? 1 : 0
}
