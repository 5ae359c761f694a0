import type { Operator } from '../plan/index.ts'
import { itemKinds, type KeyedEntry, type KeyedOperator, type LateRecord, type Scope } from './operator.ts'
import { fromStored, GreatestTime, sortable, sortableLength, toStored } from './state.ts'
import { thaw } from './values.ts'

/** The last field of a waiting record of a left join, which says that its result without a row is still to be emitted. */
const owed = 'o'

/**
 * The records of a key that idle input has released and that found no row: how many wait, and the number for the next one. Those
 * with a number below `missedEnd` may have missed their row.
 */
type Waiting = [count: number, end: number, missedEnd: number]

/**
 * Joins each record with the row that its key had at its position. The result does not depend on which input is read first.
 *
 * Only the current rows are kept, so a record can miss its row if it is late, or if idle input has released entries before the
 * watermark. Such a record is rejected as late. So a left join emits a record without a row only after the watermark has passed.
 */
export function lookupOperator(
  scope: Scope,
  operator: Operator & { readonly kind: 'lookup' },
): KeyedOperator {
  const { state, expiries, pending, emit } = scope
  /** A record before this time may have had a row that is deleted by now, or that takes effect later than it should. */
  const doubted = new GreatestTime(state, 'd')
  /** The greatest position of the entries that idle input has released ahead of the watermark, here or in the table's task. */
  const released = new GreatestTime(state, 'i')
  const isLeft = operator.join === 'left'
  const waitingOf = (stored: string): Waiting =>
    (state.get(`w${stored}`) ?? '0\t0\t0').split('\t').map(Number) as Waiting

  function setWaiting(stored: string, waiting: Waiting): void {
    if (waiting[0] === 0) state.delete(`w${stored}`)
    else state.set(`w${stored}`, waiting.join('\t'))
  }

  /** Keeps a released record without a row until the watermark has passed it, because its row can still come until then. */
  function wait(stored: string, { timeMs, positionMs, text }: KeyedEntry): void {
    const [count, end, missedEnd] = waitingOf(stored)
    setWaiting(stored, [count + 1, end + 1, missedEnd])
    const id = itemKinds.timer + sortable(end) + stored
    expiries.set(positionMs, id, isLeft ? `${timeMs}\t${text}\t${owed}` : `${timeMs}\t${text}`)
    if (isLeft) pending.set(positionMs, id, '0')
  }

  function emitPair({ key, timeMs, positionMs, text }: LateRecord, row = ''): undefined {
    emit(key, timeMs, [thaw(text), thaw(row)], positionMs)
  }

  return {
    onHold({ kind, key, positionMs, text }) {
      if (kind === '0' && text !== '' && positionMs <= released.timeMs) {
        doubted.raise(positionMs)
        const [count, end] = waitingOf(toStored(key))
        if (count > 0) setWaiting(toStored(key), [count, end, end])
      }
      return positionMs
    },
    onIdleTable: (watermarkMs) => released.raise(watermarkMs),
    onEntry(entry) {
      const { kind, key, timeMs, positionMs, text } = entry
      const stored = toStored(key)
      const rowKey = `s${stored}`
      const isReleased = positionMs >= scope.watermarkMs()
      if (isReleased) released.raise(positionMs)
      if (kind === '0') {
        if (text === '') doubted.raise(positionMs)
        return void (text === '' ? state.delete(rowKey) : state.set(rowKey, text))
      }
      const row = state.get(rowKey)
      if (row !== undefined) return emitPair(entry, row)
      if (timeMs < doubted.timeMs) return scope.reject(entry)
      if (isReleased) wait(stored, entry)
      else if (isLeft) emitPair(entry)
      return undefined
    },
    onDue({ id, timeMs: positionMs, value }) {
      const stored = id.slice(1 + sortableLength)
      const [count, end, missedEnd] = waitingOf(stored)
      setWaiting(stored, [count - 1, end, missedEnd])
      // In stored state of a left join, an entry without `owed` is of a record that has been emitted already.
      const [time, text = '', result] = value.split('\t')
      const record = { key: fromStored(stored), timeMs: Number(time), positionMs, text }
      if (result === owed) pending.delete(positionMs, id)
      const isMissed = Number.parseInt(id.slice(1, 1 + sortableLength), 16) < missedEnd
      if (!isMissed) return result === owed ? emitPair(record) : undefined
      return result === owed || !isLeft ? scope.reject(record) : scope.countLate(record)
    },
  }
}
