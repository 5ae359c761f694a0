// Joins records that are at most `withinMs` apart. Each side has a queue for each key, in the order of positions.
//
// A record is open until the watermark is `withinMs` beyond it. Then it has its unmatched result, if it needs one. It stays for
// another `withinMs`, because a record that is behind the watermark may still be its partner.
import type { Operator } from '../plan/index.ts'
import type { Item } from './agenda.ts'
import { keepsUnmatched } from './lateness.ts'
import { itemKinds, type KeyedOperator, type Scope } from './operator.ts'
import { fromStored, sortable, sortableLength, toStored } from './state.ts'
import { thaw } from './values.ts'

/** One step of matching ends when it has looked at this many partners, or at this much of their text. */
const partnersMax = 32
const partnersLengthMax = 64 * 1024

/** The values of a record's timer. The first timer closes the record, and the second removes it. */
const closes = '0'
const expires = '1'

/** The records with the numbers in [first, end). Those from `open` on are open. */
interface Queue {
  readonly first: number
  readonly end: number
  readonly open: number
  /**
   * The greatest position in the queue. The timers of a queue must fire in its order, so a new one counts from this time at the
   * earliest.
   */
  readonly lastMs: number
}

/** A record in a queue. In state of version 1 it has no times, and then matches all others while it is open. */
interface Buffered {
  readonly isUnmatched: boolean
  readonly timeMs: number | undefined
  readonly positionMs: number | undefined
  readonly text: string
}

/** The id of a record is its side, its number and its key. */
const idOf = (side: string, number: number, stored: string): string => side + sortable(number) + stored
const sideOf = (id: string): string => id[0] as string
const storedKeyOf = (id: string): string => id.slice(1 + sortableLength)
const otherOf = (side: string): string => (side === '0' ? '1' : '0')
const inOrder = (side: string, own: unknown, other: unknown): unknown[] =>
  side === '0' ? [own, other] : [other, own]

export function streamJoinOperator(
  { state, agenda, expiries, pending, emit }: Scope,
  operator: Extract<Operator, { kind: 'stream-join' }>,
): KeyedOperator {
  const { withinMs } = operator

  function queueOf(side: string, stored: string): Queue {
    const [first = 0, end = 0, open = first, lastMs = 0] =
      state.get(`q${side}${stored}`)?.split('\t').map(Number) ?? []
    return { first, end, open, lastMs }
  }

  function setQueue(side: string, stored: string, { first, end, open, lastMs }: Queue, isNew = false): void {
    if (first === end) state.delete(`q${side}${stored}`)
    else state.set(`q${side}${stored}`, `${first}\t${end}\t${open}\t${lastMs}`, isNew)
  }

  function recordOf(id: string): Buffered {
    const stored = state.get(`j${id}`) ?? ''
    const isUnmatched = stored[0] === 'u'
    if (stored[1] !== '\t')
      return { isUnmatched, timeMs: undefined, positionMs: undefined, text: stored.slice(1) }
    const [, time, position, text = ''] = stored.split('\t')
    return { isUnmatched, timeMs: Number(time), positionMs: Number(position), text }
  }

  /** Marks a record as matched, so that it gets no unmatched result. Call it when the record has got a result. */
  function settle(id: string, { isUnmatched, positionMs }: Buffered): void {
    if (!isUnmatched) return
    state.set(`j${id}`, `m${state.get(`j${id}`)?.slice(1)}`)
    if (positionMs !== undefined) pending.delete(positionMs, id)
  }

  /**
   * Pairs a record with the other side's records in [first, end). If they are too many for one step, the rest becomes the first
   * item of the agenda.
   */
  function match(id: string, atMs: number, first: number, end: number): undefined {
    const [side, stored] = [sideOf(id), storedKeyOf(id)]
    const own = recordOf(id)
    const { timeMs = atMs, positionMs = atMs } = own
    const { open } = queueOf(otherOf(side), stored)
    let [n, length, hasPartner] = [first, 0, false]
    for (; n < end && n - first < partnersMax && length <= partnersLengthMax; n++) {
      const otherId = idOf(otherOf(side), n, stored)
      const other = recordOf(otherId)
      length += own.text.length + other.text.length
      if (other.timeMs === undefined ? n < open : Math.abs(other.timeMs - timeMs) > withinMs) continue
      hasPartner = true
      settle(otherId, other)
      const pair = inOrder(side, thaw(own.text), thaw(other.text))
      emit(fromStored(stored), Math.max(timeMs, other.timeMs ?? 0), pair, positionMs)
    }
    if (hasPartner) settle(id, own)
    if (n < end) agenda.set(own.timeMs === undefined ? atMs : 0, itemKinds.rest + id, `${n}\t${end}`, true)
  }

  function onTimer(id: string, { timeMs, value }: Item): undefined {
    const [side, stored] = [sideOf(id), storedKeyOf(id)]
    const queue = queueOf(side, stored)
    if (value === expires) {
      state.delete(`j${id}`)
      return void setQueue(side, stored, { ...queue, first: queue.first + 1 })
    }
    setQueue(side, stored, { ...queue, open: queue.open + 1 })
    expiries.set(timeMs + withinMs, itemKinds.timer + id, expires, true)
    const record = recordOf(id)
    if (!record.isUnmatched) return
    settle(id, record)
    emit(
      fromStored(stored),
      record.timeMs ?? timeMs,
      inOrder(side, thaw(record.text), undefined),
      record.positionMs,
    )
  }

  return {
    onEntry({ kind: side, key, timeMs, positionMs, text }): undefined {
      const stored = toStored(key)
      const queue = queueOf(side, stored)
      const id = idOf(side, queue.end, stored)
      const isUnmatched = keepsUnmatched(operator, side === '0' ? 0 : 1)
      const lastMs = Math.max(queue.lastMs, positionMs)
      state.set(`j${id}`, `${isUnmatched ? 'u' : 'm'}\t${timeMs}\t${positionMs}\t${text}`, true)
      setQueue(side, stored, { ...queue, end: queue.end + 1, lastMs }, queue.first === queue.end)
      expiries.set(lastMs + withinMs, itemKinds.timer + id, closes, true)
      if (isUnmatched) pending.set(positionMs, id, '0', true)
      const { first, open, end } = queueOf(otherOf(side), stored)
      if (first < end) match(id, positionMs, timeMs < positionMs ? first : open, end)
    },
    onDue(item): undefined {
      const id = item.id.slice(1)
      if (item.id[0] === itemKinds.timer) return onTimer(id, item)
      const [next, end] = item.value.split('\t')
      match(id, item.timeMs, Number(next), Number(end))
    },
  }
}
