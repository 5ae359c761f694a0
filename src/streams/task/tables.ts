import type { Fold, JoinKind } from '../plan/index.ts'
import type { Item } from './agenda.ts'
import type { Store } from './contract.ts'
import {
  folded,
  frozenTotal,
  itemKinds,
  type KeyedEntry,
  type KeyedOperator,
  type Scope,
} from './operator.ts'
import { after } from './pending.ts'
import { fromStored, State, sortable, toStored } from './state.ts'
import { ExpiredTombstones } from './tombstones.ts'
import { checkStoredSize, freeze, thaw, timeMsMax } from './values.ts'

/** In a batch job, each row has an item at this time, which only the end of the input makes due. */
const finalMs = timeMsMax + 1

interface Row {
  readonly timeMs: number
  /** The value as the text of `freeze`, which is empty for a tombstone. */
  readonly value: string
  /**
   * A second field, which depends on the operator: the sender of the value, the right side of a join, or a total that differs
   * from its result.
   */
  readonly other: string
}

/** Returns the value of a key in a stage with `isTable`, as the text of `freeze`, or undefined if there is no row. */
export function readRow(store: Store, key: string): string | undefined {
  return rowOf(new State(store), key)?.value || undefined
}

/**
 * Keeps the last value of each key. Within a partition the order decides, as in a compacted topic, and a key's time never falls.
 * Between partitions the later time wins, so a tombstone stays until the watermark has passed it.
 *
 * Keys move when their topic gains partitions. Where the table's own times cannot order two records then, their timestamps do.
 * No watermark covers timestamps, so such a tombstone is remembered beyond it.
 */
export function latestOperator(scope: Scope): KeyedOperator {
  const { state, isOrdered } = scope
  const rows = new Rows(scope, ({ value }) => thaw(value))
  /** Returns the state key that holds the position of the last held record of a key and sender. */
  const keyOfHeld = ({ key, sender }: KeyedEntry): string => `o${sortable(sender)}${toStored(key)}`
  const expired = new ExpiredTombstones(state)
  /**
   * Whether a remembered tombstone supersedes the entry, whose key has no row. If such a tombstone may have been lost, the entry
   * is accepted and counted as late.
   */
  function isDeleted(entry: KeyedEntry): boolean {
    const { key, text, writtenMs = Number.POSITIVE_INFINITY } = entry
    const slot = expired.find(key, writtenMs)
    if (slot === undefined) return false
    if (slot.tombstone !== undefined && !replaces(entry, { ...slot.tombstone, value: '' })) return true
    if (text !== '' && writtenMs <= slot.lostMs) scope.countLate(entry)
    return false
  }
  return {
    onHold(entry) {
      const held = state.get(keyOfHeld(entry))
      const positionMs = Math.max(entry.positionMs, Number(held ?? 0))
      state.set(keyOfHeld(entry), String(positionMs), held === undefined)
      return positionMs
    },
    onEntry(entry): undefined {
      const { key, text, sender, writtenMs } = entry
      if (isOrdered && state.get(keyOfHeld(entry)) === String(entry.timeMs)) state.delete(keyOfHeld(entry))
      const old = rowOf(state, key)
      if (old === undefined ? isDeleted(entry) : !replaces(entry, old)) return
      const timeMs = Math.max(entry.timeMs, old?.timeMs ?? 0)
      const other = writtenMs === undefined ? String(sender) : `${sender}@${writtenMs}`
      rows.change(key, old, { timeMs, value: text, other })
      if (text !== '') return
      const timers = writtenMs === undefined ? scope.agenda : scope.expiries
      timers.set(Math.max(timeMs, writtenMs ?? 0), itemKinds.timer + toStored(key), '0')
    },
    onDue(item): undefined {
      if (item.timeMs === finalMs) return rows.onFinal(item)
      const key = fromStored(item.id.slice(1))
      const row = rowOf(state, key)
      if (row?.value !== '' || Math.max(row.timeMs, writtenMsOf(row)) > item.timeMs) return
      state.delete(keyOfRow(key))
      if (writtenMsOf(row) >= 0 && !scope.isBatch) expired.add(key, row, writtenMsOf(row))
    },
    onDrain: () => rows.onDrain(),
  }
}

function replaces({ sender, timeMs, writtenMs = -1, text }: KeyedEntry, old: Row): boolean {
  const bySender = sender - Number.parseInt(old.other, 10)
  if (bySender === 0) return true
  const byTime = timeMs - old.timeMs
  const byWriting = writtenMs - writtenMsOf(old)
  const hasTombstone = text === '' || old.value === ''
  return ((hasTombstone ? byWriting || byTime : byTime || byWriting) || bySender) > 0
}

/** Returns the timestamp of the row's record, or -1 if its sender sent none. All senders do once the topic has grown. */
function writtenMsOf({ other }: Row): number {
  return Number(other.split('@')[1] ?? -1)
}

export function aggregateOperator(scope: Scope, fold: Fold): KeyedOperator {
  const rows = new Rows(scope, ({ value }) => thaw(value))
  return {
    onEntry(entry) {
      const old = rowOf(scope.state, entry.key)
      return after(folded(fold, old?.other || old?.value, entry), (total): undefined => {
        const timeMs = Math.max(entry.timeMs, old?.timeMs ?? 0)
        const text = fold.isEmpty?.(total) ? '' : frozenTotal(total)
        const value = text && fold.result ? freeze(fold.result(total)) : text
        rows.change(entry.key, old, { timeMs, value, other: value === text ? '' : text })
      })
    },
    onDue: (item) => rows.onFinal(item),
    onDrain: () => rows.onDrain(),
  }
}

/**
 * Joins two tables. The pair of a key depends only on the last value of each side, and so not on the order in which they arrive.
 */
export function tableJoinOperator(scope: Scope, join: JoinKind): KeyedOperator {
  const rows = new Rows(scope, ({ value: left, other: right }) => {
    const isPair = { inner: left && right, left, outer: left || right }[join]
    return isPair ? [thaw(left), thaw(right)] : undefined
  })
  return {
    onEntry({ kind, key, timeMs, text }): undefined {
      const old = rowOf(scope.state, key)
      const [value, other] = kind === '0' ? [text, old?.other ?? ''] : [old?.value ?? '', text]
      checkStoredSize(value + other, 'the two rows of a join have')
      rows.change(key, old, { timeMs: Math.max(timeMs, old?.timeMs ?? 0), value, other })
    },
    onDue: (item) => rows.onFinal(item),
    onDrain: () => rows.onDrain(),
  }
}

/**
 * Writes rows, and emits their changes: every change if the table is ordered, and otherwise only the last of a commit or of a
 * batch job.
 */
class Rows {
  readonly #scope: Scope
  readonly #valueOf: (row: Row) => unknown
  readonly #changed = new Map<string, { readonly old: Row | undefined; row: Row }>()

  constructor(scope: Scope, read: (row: Row) => unknown) {
    this.#scope = scope
    this.#valueOf = read
  }

  change(key: string, old: Row | undefined, row: Row): void {
    const { state, agenda, isOrdered, isBatch } = this.#scope
    if (row.value === '' && row.other === '') state.delete(keyOfRow(key))
    else state.set(keyOfRow(key), `${row.timeMs}\t${row.value}\t${row.other}`, old === undefined)
    if (isOrdered) this.#emit(key, old, row)
    else if (!isBatch) {
      const changed = this.#changed.get(key)
      if (changed === undefined) this.#changed.set(key, { old, row })
      else changed.row = row
    } else if (old === undefined) agenda.set(finalMs, itemKinds.timer + toStored(key), '0')
  }

  onFinal({ id }: Item): undefined {
    const key = fromStored(id.slice(1))
    const row = rowOf(this.#scope.state, key)
    if (row !== undefined) this.#emit(key, undefined, row)
  }

  onDrain(): void {
    for (const [key, { old, row }] of this.#changed) this.#emit(key, old, row)
    this.#changed.clear()
  }

  #emit(key: string, old: Row | undefined, row: Row): void {
    const value = this.#valueOf(row)
    if (value !== undefined || (old !== undefined && this.#valueOf(old) !== undefined))
      this.#scope.emit(key, row.timeMs, value)
  }
}

function keyOfRow(key: string): string {
  return `r${toStored(key)}`
}

function rowOf(state: State, key: string): Row | undefined {
  const text = state.get(keyOfRow(key))
  if (text === undefined) return undefined
  const [timeMs, value = '', other = ''] = text.split('\t')
  return { timeMs: Number(timeMs), value, other }
}
