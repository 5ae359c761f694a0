/**
 *     stream   = length (string base id, string node)*, count, last id, [2: first id, deleted id, added count], length group*,
 *                [4: seconds, count to keep, length producer*, added count, duplicate count]
 *     node     = a listpack: count, deleted count, count of names, name*, 0, entry*
 *     entry    = flags, id minus base id, (value* | count (name value)*), count of its items
 *     group    = name, last id, [2: read count], length (id, time, count)*, length consumer*, [5: length id* without an owner]
 *     consumer = name, seen time, [3: active time], length id*
 *     producer = name, length (idempotent id, id)*
 *
 * A number in brackets is the first version of the stream format that has these items.
 */
import { type Steps, StringSet } from '../../base/util/index.ts'
import {
  type Consumer,
  damaged,
  type Emit,
  type Entry,
  type Group,
  noDeduplication,
  type Pending,
  type Producer,
} from './format.ts'
import { type Input, viewOf } from './input.ts'
import { type Items, listpackItems, nextInteger, nextOf } from './packed.ts'

/** The flags of an entry. */
const deletedFlag = 1
export const sameNamesFlag = 2
/** The most fields of an entry that the reader accepts. A request cannot have that many. */
const nameCountMax = 1024 * 1024

/** Reads a stream and emits its parts. Within this file, an id is one number of 128 bits. */
export function* readStream(input: Input, emit: Emit, version: number): Steps<void> {
  let [count, lowest, highest] = [0, 0n, 0n]
  for (let left = yield* input.length(); left > 0; left--) {
    const base = yield* input.blob()
    expect(base.length === 16)
    for (const entry of entriesOf(idIn(base), listpackItems(yield* input.blob()))) {
      yield
      if (entry === undefined) continue
      expect(entry.id > highest)
      highest = entry.id
      if (count++ === 0) lowest = highest
      emit({ kind: 'entry', id: showId(entry.id), fields: entry.fields })
    }
    yield
  }
  expect((yield* input.length()) === count)
  const lastId = yield* readId(input)
  if (version >= 2) yield* readId(input)
  const deletedId = version >= 2 ? yield* readId(input) : 0n
  const addedCount = version >= 2 ? yield* input.length() : count
  expect(lastId >= highest && addedCount >= count && Number.isSafeInteger(addedCount))
  emit({ kind: 'state', lastId: showId(lastId), addedCount, deletedId: showId(deletedId) })
  const names = new StringSet()
  for (let left = yield* input.length(); left > 0; left--) {
    const name = yield* readNewName(input, names)
    const groupId = yield* readId(input)
    const stored = version >= 2 ? yield* input.length() : estimateRead(groupId, { count, lowest, lastId })
    // Redis writes an unknown count as -1, which reads as the highest unsigned number.
    const readCount = stored >= 0 && Number.isSafeInteger(stored) ? stored : undefined
    emit({
      kind: 'group',
      name,
      lastId: showId(groupId),
      readCount,
      ...(yield* readConsumers(input, version)),
    })
    yield
  }
  if (version >= 4) yield* readDeduplication(input, emit)
}

/**
 * Returns how many entries a group at `id` has read, or -1 if unknown. Version 1 does not store that count. As in Redis, it can
 * be derived only at the two ends of the stream.
 */
function estimateRead(
  id: bigint,
  { count, lowest, lastId }: { count: number; lowest: bigint; lastId: bigint },
): number {
  if (count === 0 || id === lastId) return count
  return id <= lowest ? Number(id === lowest) : -1
}

/** Yields the entries of a node. Undefined is yielded for a deleted entry, and wherever the caller should end a step. */
function* entriesOf(
  base: bigint,
  items: Items,
): Iterable<{ readonly id: bigint; readonly fields: Entry['fields'] } | undefined> {
  const nextCount = (): number => {
    const count = Number(nextInteger(items))
    expect(count > 0 && count <= nameCountMax)
    return count
  }
  const nextHalf = (half: bigint): bigint => BigInt.asUintN(64, half + nextInteger(items))
  let liveCount = Number(nextInteger(items))
  nextInteger(items)
  const names: string[] = []
  for (let left = nextCount(); left > 0; left--) if (names.push(nextOf(items)) % 64 === 0) yield undefined
  expect(nextOf(items) === '0')
  for (const first of items) {
    const flags = Number(first)
    const id = (nextHalf(base >> 64n) << 64n) | nextHalf(base)
    const hasSameNames = (flags & sameNamesFlag) !== 0
    const fields: string[] = []
    for (let i = 0, count = hasSameNames ? names.length : nextCount(); i < count; i++) {
      if (fields.push(hasSameNames ? (names[i] as string) : nextOf(items), nextOf(items)) % 128 === 0)
        yield undefined
    }
    nextOf(items)
    const isLive = (flags & deletedFlag) === 0
    if (isLive) liveCount--
    yield isLive ? { id, fields } : undefined
  }
  expect(liveCount === 0)
}

/** Reads the pending entries and consumers of a group. Each pending entry must belong to exactly one consumer, or be released. */
function* readConsumers(input: Input, version: number): Steps<Pick<Group, 'consumers' | 'released'>> {
  const unowned = new Map<string, Pending>()
  for (let left = yield* input.length(); left > 0; left--) {
    const id = showId(idIn(yield* input.raw(16)))
    expect(!unowned.has(id))
    unowned.set(id, { id, atMs: clamp(yield* input.time()), count: Math.min(yield* input.length(), 2 ** 63) })
    yield
  }
  const consumers: Consumer[] = []
  const names = new StringSet()
  for (let left = yield* input.length(); left > 0; left--) {
    const [name, seenMs] = [yield* readNewName(input, names), clamp(yield* input.time())]
    const active = version >= 3 ? yield* input.time() : seenMs
    const activeMs = active < 0 ? undefined : clamp(active)
    consumers.push({ name, seenMs, activeMs, pending: yield* takePending(input, unowned) })
    yield
  }
  const released = version >= 5 ? yield* takePending(input, unowned) : []
  expect(unowned.size === 0)
  return { consumers, released }
}

function* takePending(input: Input, unowned: Map<string, Pending>): Steps<readonly Pending[]> {
  const pending: Pending[] = []
  for (let idsLeft = yield* input.length(); idsLeft > 0; idsLeft--) {
    const found = unowned.get(showId(idIn(yield* input.raw(16))))
    expect(found !== undefined)
    unowned.delete(found.id)
    pending.push(found)
    yield
  }
  return pending
}

/** Reads the state of XADD IDMP. Redis writes it for every stream, so it is emitted only if it differs from the defaults. */
function* readDeduplication(input: Input, emit: Emit): Steps<void> {
  const [seconds, countMax] = [yield* input.length(), yield* input.length()]
  const producers: Producer[] = []
  const names = new StringSet()
  for (let left = yield* input.length(); left > 0; left--) {
    const name = yield* readNewName(input, names)
    const ids: Producer['ids'][number][] = []
    for (let idsLeft = yield* input.length(); idsLeft > 0; idsLeft--) {
      ids.push([yield* input.string(), showId(yield* readId(input))])
      yield
    }
    producers.push({ name, ids })
    yield
  }
  const [addedCount, duplicateCount] = [yield* input.length(), yield* input.length()]
  expect([seconds, countMax, addedCount, duplicateCount].every(Number.isSafeInteger))
  const hasDefaults = seconds === noDeduplication.seconds && countMax === noDeduplication.countMax
  if (!hasDefaults || addedCount > 0 || producers.length > 0)
    emit({ kind: 'deduplication', seconds, countMax, addedCount, duplicateCount, producers })
}

function* readNewName(input: Input, names: StringSet): Steps<string> {
  const name = yield* input.string()
  expect(!names.has(name))
  names.add(name)
  return name
}

function* readId(input: Input): Steps<bigint> {
  return ((yield* input.bigLength()) << 64n) | (yield* input.bigLength())
}

function idIn(bytes: Uint8Array): bigint {
  const view = viewOf(bytes)
  return (view.getBigUint64(0) << 64n) | view.getBigUint64(8)
}

function showId(id: bigint): string {
  return `${id >> 64n}-${BigInt.asUintN(64, id)}`
}

function clamp(number: number): number {
  return Math.min(Math.max(0, number), Number.MAX_SAFE_INTEGER)
}

function expect(isRight: boolean): asserts isRight {
  if (!isRight) throw damaged('a stream is malformed')
}
