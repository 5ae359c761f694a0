import { type Fold, firstEndOf, type Windows } from '../plan/index.ts'
import { folded, frozenTotal, itemKinds, type KeyedOperator, resultOf, type Scope } from './operator.ts'
import { after, each } from './pending.ts'
import { fromStored, toStored } from './state.ts'
import { checkCausedSize } from './values.ts'

/**
 * Aggregates over windows. The total of an open window is an item of the agenda at its last millisecond, so it needs no separate
 * timer.
 */
export function windowOperator({ agenda, emit }: Scope, fold: Fold, windows: Windows): KeyedOperator {
  const { sizeMs, stepMs } = windows
  return {
    onEntry(entry) {
      const id = itemKinds.timer + toStored(entry.key)
      const open: { lastMs: number; isNew: boolean; total: string }[] = []
      for (let endMs = firstEndOf(windows, entry.positionMs); endMs - sizeMs <= entry.timeMs; endMs += stepMs)
        open.push({ lastMs: endMs - 1, isNew: false, total: '' })
      let bytes = 0
      const adding = each(open, (window) => {
        const old = agenda.get(window.lastMs, id)
        window.isNew = old === undefined
        return after(folded(fold, old, entry), (total): undefined => {
          window.total = frozenTotal(total)
          bytes += window.total.length
          checkCausedSize(bytes, 'window totals')
        })
      })
      return after(adding, (): undefined => {
        for (const { lastMs, isNew, total } of open) agenda.set(lastMs, id, total, isNew)
      })
    },
    onDue({ timeMs, id, value }): undefined {
      const key = fromStored(id.slice(1))
      emit(key, timeMs, {
        key,
        startMs: timeMs + 1 - sizeMs,
        endMs: timeMs + 1,
        value: resultOf(fold, value),
      })
    },
  }
}

/**
 * Aggregates over sessions. Records come in the order of their positions, so a key has one open session, and sessions never have
 * to be merged.
 */
export function sessionOperator({ state, agenda, emit }: Scope, fold: Fold, gapMs: number): KeyedOperator {
  const sessionOf = (stored: string): string[] => state.get(`s${stored}`)?.split('\t') ?? []
  return {
    isTooLate({ key, timeMs, positionMs }) {
      const [start = positionMs] = sessionOf(toStored(key))
      return timeMs + gapMs <= Math.min(Number(start), positionMs)
    },
    onEntry(entry) {
      const stored = toStored(entry.key)
      const [start = entry.timeMs, end = 0, old] = sessionOf(stored)
      return after(folded(fold, old, entry), (total): undefined => {
        const startMs = Math.min(Number(start), entry.timeMs)
        const endMs = Math.max(Number(end), entry.timeMs + gapMs)
        state.set(`s${stored}`, `${startMs}\t${endMs}\t${frozenTotal(total)}`, old === undefined)
        if (old === undefined) agenda.set(endMs - 1, itemKinds.timer + stored, '0', true)
      })
    },
    onDue({ timeMs, id }): undefined {
      const stored = id.slice(1)
      const [start, end, total = ''] = sessionOf(stored)
      const endMs = Number(end)
      if (endMs - 1 > timeMs) return void agenda.set(endMs - 1, id, '0', true)
      state.delete(`s${stored}`)
      const key = fromStored(stored)
      emit(key, timeMs, { key, startMs: Number(start), endMs, value: resultOf(fold, total) })
    },
  }
}
