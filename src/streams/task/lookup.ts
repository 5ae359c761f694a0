import type { JoinKind } from '../plan/index.ts'
import type { KeyedOperator, Scope } from './operator.ts'
import { toStored } from './state.ts'
import { thaw } from './values.ts'

/** Joins each record with the row that its key had at its position. The result does not depend on which input is read first. */
export function lookupOperator({ state, emit }: Scope, join: JoinKind): KeyedOperator {
  return {
    onEntry({ kind, key, timeMs, positionMs, text }): undefined {
      const rowKey = `s${toStored(key)}`
      if (kind === '0') return void (text === '' ? state.delete(rowKey) : state.set(rowKey, text))
      const row = state.get(rowKey)
      if (row !== undefined || join === 'left') emit(key, timeMs, [thaw(text), thaw(row ?? '')], positionMs)
    },
    onDue: () => undefined,
  }
}
