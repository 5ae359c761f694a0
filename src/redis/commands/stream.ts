import { eachInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply, ReplySink } from '../codec/index.ts'
import { parseDigits, type StreamEntries, type StreamEntry } from '../structures/index.ts'
import type { Keyspace, Ranks } from './keyspace.ts'
import { itemsOf, reversedItemsOf } from './pages.ts'
import { heldBytesMax } from './reply-list.ts'
import { showAll } from './shown-items.ts'
import { firstId, lastId, showId } from './stream-ids.ts'

/** This many entries are shown in one step. */
const shownPageSize = 16
const noStrings: readonly string[] = []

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
  const parts = ['']
  let lengths = ''
  for (let at = 0; at < values.length; at++) {
    const value = values[at] as string
    lengths += at === 0 ? value.length : `,${value.length}`
    parts.push(value)
  }
  parts[0] = `${lengths} `
  // `join` makes a flat string, which the store can copy at once.
  return parts.join('')
}

export function unpack(packed = ''): readonly string[] {
  let at = packed.indexOf(' ') + 1
  if (at === 0) return []
  const values: string[] = []
  for (let i = 0, end = at, length = 0; i < end; i++) {
    const digit = packed.charCodeAt(i) - 0x30
    if (digit >= 0) length = 10 * length + digit
    else {
      values.push(packed.slice(at, at + length))
      at += length
      length = 0
    }
  }
  return values
}

/** Returns the first string of a packed value as a number, without unpacking the others, which can be many. */
function firstNumber(packed: string): number {
  const first = packed.indexOf(' ') + 1
  const end = first + (parseDigits(packed, 0, packed.indexOf(',')) ?? Number.parseInt(packed, 10))
  return parseDigits(packed, first, end) ?? Number(packed.slice(first, end))
}

/**
 * Returns a stream's state.
 * Each entry also stores the stream's added count, so the last entry carries the state, and XADD needs only a single update.
 */
export function stateOf(keyspace: Keyspace, key: string): StreamState {
  const packed = keyspace.streamValue(key, '')
  const saved = packed === undefined ? noStrings : unpack(packed)
  const savedId = saved[0] ?? firstId
  const deletedId = saved[2] ?? firstId
  const entries = keyspace.entries(key)
  const last = entries.at(entries.count - 1)
  if (last === undefined || last.id <= savedId)
    return { lastId: savedId, addedCount: Number(saved[1] ?? 0), deletedId }
  return { lastId: last.id, addedCount: firstNumber(last.value), deletedId }
}

export function saveState(keyspace: Keyspace, key: string, state: StreamState): void {
  keyspace.setStreamValue(key, '', pack([state.lastId, `${state.addedCount}`, state.deletedId]))
}

/** Removes the entries with these ids, all of which must exist. */
export function* removeEntries(keyspace: Keyspace, key: string, ids: readonly string[]): Steps<void> {
  const state = stateOf(keyspace, key)
  // If the last entry goes, the state that it holds is saved first. That also keeps a stream without entries in existence.
  if (ids.includes(state.lastId)) saveState(keyspace, key, state)
  yield* eachInSteps(ids, (id) => keyspace.removeEntry(key, id))
}

export interface StreamRange {
  readonly first: string
  readonly last: string
  readonly countMax?: number | undefined
  readonly isReverse?: boolean
}

/** Returns the entries in a range, lazily. The entries of the stream must not change meanwhile. */
export function entriesIn(keyspace: Keyspace, key: string, range: StreamRange): Iterable<StreamEntry> {
  const entries = keyspace.entries(key)
  const { first, end } = ranksOf(entries, range)
  return range.isReverse === true ? reversedItemsOf(entries, first, end) : itemsOf(entries, first, end)
}

/** Writes the entries in a range into a reply, each as `showEntry` does. */
export function showEntriesIn(
  keyspace: Keyspace,
  key: string,
  range: StreamRange,
  out: ReplySink,
): Reply | Steps<Reply> {
  const entries = keyspace.entries(key)
  const { first, end } = ranksOf(entries, range)
  const count = Math.max(0, end - first)
  out.begin('list', count)
  return showAll(out, count, (shownCount) => {
    const size = Math.min(shownPageSize, count - shownCount)
    const page =
      range.isReverse === true
        ? entries.slice(end - shownCount - size, end - shownCount).toReversed()
        : entries.slice(first + shownCount, first + shownCount + size)
    for (const { id, value } of page) {
      const strings = unpack(value)
      out.begin('list', 2)
      out.text(showId(id))
      out.begin('list', strings.length - 1)
      for (let at = 1; at < strings.length; at++) out.text(strings[at] as string)
    }
    return size
  })
}

function ranksOf(entries: StreamEntries, range: StreamRange): Ranks {
  const { countMax = Number.POSITIVE_INFINITY } = range
  const first = range.first === firstId ? 0 : entries.rankOf(range.first)
  const end = range.last === lastId ? entries.count : entries.rankOf(range.last, 'through')
  return range.isReverse === true
    ? { first: Math.max(first, end - countMax), end }
    : { first, end: Math.min(end, first + countMax) }
}

export function findEntry(keyspace: Keyspace, key: string, id: string): StreamEntry | undefined {
  return keyspace.entries(key).find(id)
}

export function showEntry({ id, value }: StreamEntry): readonly Reply[] {
  return [showId(id), unpack(value).slice(1)]
}

/** A `showEntry` with a size limit, for a request that can name an entry many times. Repeats share one reply object. */
export class ShownEntries {
  /** The replies so far. The value is kept for comparison, because an entry of another stream can have the same id. */
  readonly #byId = new Map<string, { readonly value: string; readonly reply: readonly Reply[] }>()
  #bytes = 0

  /** Whether the reply has become too large for any client to receive. */
  get isFull(): boolean {
    return this.#bytes > heldBytesMax
  }

  readonly show = (entry: StreamEntry): readonly Reply[] => {
    this.#bytes += entry.value.length
    const known = this.#byId.get(entry.id)
    if (known?.value === entry.value) return known.reply
    const reply = showEntry(entry)
    this.#byId.set(entry.id, { value: entry.value, reply })
    return reply
  }
}
