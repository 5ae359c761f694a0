// The joins of streams. They get their records in the order of time, so their results do not depend on which input is read first.
import type { JoinKind } from '../plan/index.ts'
import { itemKinds, type KeyedOperator, type Scope } from './operator.ts'
import { fromStored, sortable, sortableLength, toStored } from './state.ts'
import { thaw } from './values.ts'

/** Joins each record with the row that its key had at its time. */
export function lookupOperator({ state, emit }: Scope, join: JoinKind): KeyedOperator {
  return {
    onEntry({ kind, key, timeMs, text }): undefined {
      const rowKey = `s${toStored(key)}`
      if (kind === '0') return void (text === '' ? state.delete(rowKey) : state.set(rowKey, text))
      const row = state.get(rowKey)
      if (row !== undefined || join === 'left') emit(key, timeMs, [thaw(text), thaw(row ?? '')])
    },
    onDue: () => undefined,
  }
}

/**
 * Joins records that are at most `withinMs` apart. Each side has a queue for each key, and a timer removes a record when it is
 * that old. So a new record matches all that are in the other queue.
 */
export function streamJoinOperator(
  { state, agenda, emit }: Scope,
  join: JoinKind,
  withinMs: number,
): KeyedOperator {
  /** The numbers of the first record and of the next one. */
  const queueOf = (side: string, stored: string): [first: number, end: number] => {
    const [first = 0, end = 0] = state.get(`q${side}${stored}`)?.split('\t') ?? []
    return [Number(first), Number(end)]
  }
  const storedKeyOf = (id: string): string => id.slice(2 + sortableLength)
  return {
    onEntry({ kind: side, key, timeMs, text }): undefined {
      const stored = toStored(key)
      const otherSide = side === '0' ? '1' : '0'
      const [otherFirst, otherEnd] = queueOf(otherSide, stored)
      for (let n = otherFirst; n < otherEnd; n++) {
        const otherKey = `j${otherSide}${sortable(n)}${stored}`
        const held = state.get(otherKey) ?? ''
        if (held[0] === 'u') state.set(otherKey, `m${held.slice(1)}`)
        const pair = [thaw(text), thaw(held.slice(1))]
        emit(key, timeMs, side === '0' ? pair : pair.reverse())
      }
      const [first, end] = queueOf(side, stored)
      const id = side + sortable(end) + stored
      const isUnmatched = otherFirst === otherEnd && (join === 'outer' || (join === 'left' && side === '0'))
      state.set(`j${id}`, (isUnmatched ? 'u' : 'm') + text, true)
      state.set(`q${side}${stored}`, `${first}\t${end + 1}`, first === end)
      agenda.set(timeMs + withinMs, itemKinds.timer + id, '0', true)
    },
    onDue({ timeMs, id }): undefined {
      const side = id[1] as string
      const stored = storedKeyOf(id)
      const held = state.get(`j${id.slice(1)}`) ?? ''
      const [first, end] = queueOf(side, stored)
      state.delete(`j${id.slice(1)}`)
      if (first + 1 === end) state.delete(`q${side}${stored}`)
      else state.set(`q${side}${stored}`, `${first + 1}\t${end}`)
      if (held[0] !== 'u') return
      const pair = [thaw(held.slice(1)), undefined]
      emit(fromStored(stored), timeMs, side === '0' ? pair : pair.reverse())
    },
  }
}
