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
  /** The operator's items in event time. An item is due when the watermark is beyond its time. */
  readonly agenda: Agenda
  readonly clockAgenda: Agenda
  /** Items that wait for the watermark even while idle input lets those of `agenda` go ahead. */
  readonly expiries: Agenda
  /** The positions of values that the operator may still emit. They hold back the watermark of its receivers. */
  readonly pending: Agenda
  readonly isOrdered: boolean
  readonly isBatch: boolean
  nowMs(): number
  watermarkMs(): number
  /** Counts a record that the operator has taken although it came too late, unless it was counted when it arrived. */
  countLate(record: LateRecord): undefined
  /** Sends a record to the late records, and counts it once. */
  reject(record: LateRecord): Pending
  /** Whether the input of a batch job has ended, and has no record after this time. */
  isInputOver(timeMs: number): boolean
  /** Emits a value, which goes through the next steps when the operator has returned. `positionMs` defaults to `timeMs`. */
  emit(key: string | undefined, timeMs: number, value: unknown, positionMs?: number): void
}

export interface KeyedEntry extends Entry {
  readonly key: string
}

export type LateRecord = Pick<KeyedEntry, 'key' | 'timeMs' | 'positionMs' | 'text'>

/**
 * The logic of a keyed stage. It calls the program's handlers before it changes or emits anything, so one that throws leaves no
 * trace.
 */
export interface KeyedOperator {
  onEntry(entry: KeyedEntry): Pending
  /**
   * Whether the state shows that an entry is too late for any result. It is asked before `onEntry`, if the entry's time is before
   * its position.
   */
  isTooLate?(entry: KeyedEntry): boolean
  /** Called before an entry is held until the watermark passes it. Returns the position that it must wait for. */
  onHold?(entry: KeyedEntry): number
  /**
   * Called when the table's task for the same keys is idle at this watermark. Older rows that it sends later take effect there.
   */
  onIdleTable?(watermarkMs: number): void
  /** Called for an item of the operator that is due, and has been removed from its agenda. */
  onDue(item: Item, isOfClock: boolean): Pending
  /** Emits what the operator has kept for the end of a commit. */
  onDrain?(): void
}

/**
 * Returns the total with the entry added, or a promise of it. Each call has its own copy of the old total, which the fold may
 * change.
 */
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
