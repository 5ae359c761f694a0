// The joins of streams. They get their records in the order of time, so their results do not depend on which input is read first.
import type { JoinKind } from '../plan/index.ts'
import { itemKinds, type KeyedOperator, type Scope } from './operator.ts'
import { fromStored, sortable, sortableLength, toStored } from './state.ts'
import { thaw } from './values.ts'

/** One step of a stream join ends at either. */
const pairsMax = 32
const pairsLengthMax = 64 * 1024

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
 * that old. So a new record matches all that are in the other queue. If those are many, it leaves the rest as the first item of
 * the agenda, so the queues do not change until it is done.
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
  const otherOf = (side: string): string => (side === '0' ? '1' : '0')
  /** Pairs a record with those of the other queue from `first` on. `id` is its side, number and key. */
  function match(id: string, timeMs: number, text: string, first: number, end: number): undefined {
    const side = id[0] as string
    const stored = id.slice(1 + sortableLength)
    for (let n = first, length = 0; n < end; n++) {
      if (n - first === pairsMax || length > pairsLengthMax)
        return void agenda.set(timeMs, itemKinds.rest + id, `${n}\t${end}`, true)
      const otherKey = `j${otherOf(side)}${sortable(n)}${stored}`
      const held = state.get(otherKey) ?? ''
      if (held[0] === 'u') state.set(otherKey, `m${held.slice(1)}`)
      const pair = [thaw(text), thaw(held.slice(1))]
      emit(fromStored(stored), timeMs, side === '0' ? pair : pair.reverse())
      length += text.length + held.length
    }
  }
  return {
    onEntry({ kind: side, key, timeMs, text }): undefined {
      const stored = toStored(key)
      const [otherFirst, otherEnd] = queueOf(otherOf(side), stored)
      const [first, end] = queueOf(side, stored)
      const id = side + sortable(end) + stored
      const isUnmatched = otherFirst === otherEnd && (join === 'outer' || (join === 'left' && side === '0'))
      state.set(`j${id}`, (isUnmatched ? 'u' : 'm') + text, true)
      state.set(`q${side}${stored}`, `${first}\t${end + 1}`, first === end)
      agenda.set(timeMs + withinMs, itemKinds.timer + id, '0', true)
      match(id, timeMs, text, otherFirst, otherEnd)
    },
    onDue({ timeMs, id, value }): undefined {
      const side = id[1] as string
      const stored = storedKeyOf(id)
      const held = state.get(`j${id.slice(1)}`) ?? ''
      if (id[0] === itemKinds.rest) {
        const [next, otherEnd] = value.split('\t')
        return match(id.slice(1), timeMs, held.slice(1), Number(next), Number(otherEnd))
      }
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
