import type { Fold } from '../plan/index.ts'
import type { Agenda, Item } from './agenda.ts'
import { Element } from './element.ts'
import type { Entry } from './packs.ts'
import type { Pending } from './pending.ts'
import type { State } from './state.ts'
import { checkedTotal } from './steps.ts'
import { copyOf, freeze, thaw } from './values.ts'

/** The first character of an item's id. In a millisecond, unfinished work comes first, then held records, then timers. */
export const itemKinds = { rest: '+', record: '0', timer: '1' } as const

/** What a keyed operator works with. */
export interface Scope {
  readonly state: State
  /** An item is due when the watermark is beyond its time. */
  readonly agenda: Agenda
  readonly clockAgenda: Agenda
  /** Its items wait for the watermark while idle input lets those of `agenda` go ahead. */
  readonly expiries: Agenda
  /** The positions of values that the operator may still emit. They hold back the watermark of its receivers. */
  readonly pending: Agenda
  readonly isOrdered: boolean
  readonly isBatch: boolean
  nowMs(): number
  watermarkMs(): number
  /** Counts a record that the operator has taken although it came too late, unless it was counted when it arrived. */
  countLate(record: LateRecord): undefined
  /** Gives a record to the late ones, and counts it once. */
  reject(record: LateRecord): Pending
  /** The input of a batch job has ended, and has no record after this time. */
  isInputOver(timeMs: number): boolean
  /** The value goes through the next steps when the operator has returned. `positionMs` defaults to `timeMs`. */
  emit(key: string | undefined, timeMs: number, value: unknown, positionMs?: number): void
}

export interface KeyedEntry extends Entry {
  readonly key: string
}

export type LateRecord = Pick<KeyedEntry, 'key' | 'timeMs' | 'positionMs' | 'text'>

/** It calls the handlers of the program before it changes or emits anything, so one that throws leaves no trace. */
export interface KeyedOperator {
  onEntry(entry: KeyedEntry): Pending
  /** For an entry behind its position, before `onEntry`: the state shows that it comes too late for any result. */
  isTooLate?(entry: KeyedEntry): boolean
  /** Before an entry waits for its position: the position that it needs instead. */
  onHold?(entry: KeyedEntry): number
  /** The task that has the rows of its keys is idle at this watermark. Older rows will take effect there. */
  onIdleTable?(watermarkMs: number): void
  /** For one of its items, which has left the agenda. */
  onDue(item: Item, isOfClock: boolean): Pending
  /** Emits what it has kept for the end of a commit. */
  onDrain?(): void
}

/** The total with the entry, or a promise of it. Each call has its own copy of the old total, which it may change. */
export function folded(fold: Fold, old: string | undefined, entry: KeyedEntry): unknown {
  const value = thaw(entry.text)
  if (entry.kind === 'p') return old === undefined ? value : fold.merge?.(thaw(old), value)
  return fold.add(
    old === undefined ? copyOf(fold.initial()) : thaw(old),
    value,
    new Element(entry.key, entry.timeMs),
  )
}

export function resultOf(fold: Fold, total: string): unknown {
  return fold.result ? fold.result(thaw(total)) : thaw(total)
}

export function frozenTotal(total: unknown): string {
  return freeze(checkedTotal(total))
}
