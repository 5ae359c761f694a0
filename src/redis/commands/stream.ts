import { eachInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { StreamEntry } from '../structures/index.ts'
import type { Keyspace } from './keyspace.ts'
import { firstId, showId } from './stream-ids.ts'

/** A stream's metadata. */
export interface StreamState {
  /** The highest id so far. New entries have higher ones. */
  readonly lastId: string
  /** How many entries were ever added. */
  readonly addedCount: number
  /** The highest id that XDEL has removed. */
  readonly deletedId: string
}

/** Several strings in one: their lengths, then the strings. */
export function pack(values: readonly string[]): string {
  return `${values.map(({ length }) => length).join()} ${values.join('')}`
}

export function unpack(packed = ''): readonly string[] {
  let at = packed.indexOf(' ') + 1
  if (at === 0) return []
  const values: string[] = []
  for (const length of packed.slice(0, at - 1).split(',')) {
    const end = at + Number(length)
    values.push(packed.slice(at, end))
    at = end
  }
  return values
}

/** The first string of a packed one. The others can be many. */
function firstValue(packed = ''): string {
  const at = packed.indexOf(' ') + 1
  return packed.slice(at, at + Number.parseInt(packed, 10))
}

/** Each entry also stores the stream's added count. So XADD is a single update, and the last entry carries the state. */
export function stateOf(keyspace: Keyspace, key: string): StreamState {
  const [lastId = firstId, addedCount = 0, deletedId = firstId] = unpack(keyspace.streamValue(key, ''))
  const entries = keyspace.entries(key)
  const last = entries.at(entries.count - 1)
  if (last === undefined || last.id <= lastId) return { lastId, addedCount: Number(addedCount), deletedId }
  return { lastId: last.id, addedCount: Number(firstValue(last.value)), deletedId }
}

export function saveState(keyspace: Keyspace, key: string, state: StreamState): void {
  keyspace.setStreamValue(key, '', pack([state.lastId, `${state.addedCount}`, state.deletedId]))
}

/** All `ids` must exist. */
export function* removeEntries(keyspace: Keyspace, key: string, ids: readonly string[]): Steps<void> {
  const state = stateOf(keyspace, key)
  // The last entry holds the state, and a stream without entries still exists.
  if (ids.includes(state.lastId)) saveState(keyspace, key, state)
  yield* eachInSteps(ids, (id) => keyspace.removeField(key, 'stream', id))
}

export interface StreamRange {
  readonly first: string
  readonly last: string
  readonly countMax?: number
  readonly isReverse?: boolean
}

export function entriesIn(keyspace: Keyspace, key: string, range: StreamRange): readonly StreamEntry[] {
  const { first, last, countMax = Number.POSITIVE_INFINITY, isReverse = false } = range
  const entries = keyspace.entries(key)
  const start = entries.countBefore(({ id }) => id < first)
  if (!isReverse && countMax < entries.count) {
    return entries.slice(start, start + countMax).filter(({ id }) => id <= last)
  }
  const end = entries.countBefore(({ id }) => id <= last)
  return isReverse
    ? [...entries.slice(Math.max(start, end - countMax), end)].reverse()
    : entries.slice(start, end)
}

export function findEntry(keyspace: Keyspace, key: string, id: string): StreamEntry | undefined {
  return keyspace.entries(key).find({ id, value: '' })
}

export function showEntry({ id, value }: StreamEntry): readonly Reply[] {
  return [showId(id), unpack(value).slice(1)]
}

/** A `showEntry` for a request that can name an entry many times. They all share one reply. */
export function showEachOnce(): (entry: StreamEntry) => readonly Reply[] {
  const shown = new Map<StreamEntry, readonly Reply[]>()
  return (entry) => {
    const reply = shown.get(entry) ?? showEntry(entry)
    shown.set(entry, reply)
    return reply
  }
}
