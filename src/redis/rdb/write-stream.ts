/** Writes streams in versions 3 and 5 of the grammar in `read-stream`. */
import {
  type Deduplication,
  type Entry,
  type Group,
  noDeduplication,
  type Pending,
  type StreamValue,
} from './format.ts'
import { writeBigEndian, writeByte, writeInteger, writeLength, writeString, writeTime } from './output.ts'
import { backwardSizeBytes } from './packed.ts'
import { sameNamesFlag } from './read-stream.ts'

/**
 * The entries in each node, as by default in Redis. Nodes cannot be cut by their size in bytes, because their count comes first.
 */
const entriesPerNode = 100
const unknownCount = 2n ** 64n - 1n
const deliveryCountMax = 2n ** 63n - 1n

/** Whether the stream has state that only version 5 can hold. */
export function needsVersion5({ deduplication, groups }: StreamValue): boolean {
  return deduplication !== undefined || groups.some(({ released }) => released.length > 0)
}

export function* writeStream(stream: StreamValue): Iterable<string> {
  yield writeLength(Math.ceil(stream.count / entriesPerNode))
  let firstId: string | undefined
  let node: Entry[] = []
  for (const entry of stream.items) {
    firstId ??= entry.id
    if (node.push(entry) < entriesPerNode) continue
    yield* writeNode(node)
    node = []
  }
  if (node.length > 0) yield* writeNode(node)
  const ids = [stream.lastId, firstId ?? '0-0', stream.deletedId].map(writeId).join('')
  yield writeLength(stream.count) + ids + writeLength(stream.addedCount) + writeLength(stream.groups.length)
  const isVersion5 = needsVersion5(stream)
  for (const group of stream.groups) yield* writeGroup(group, isVersion5)
  if (isVersion5) yield* writeDeduplication(stream.deduplication ?? noDeduplication)
}

/** Yields the bytes of one node. The empty strings let the caller end a step while a large node is built. */
function* writeNode(entries: readonly Entry[]): Iterable<string> {
  const items: string[] = []
  let size = 7
  for (const item of itemsOf(entries)) {
    const bytes = withBackwardSize(typeof item === 'string' ? stringItem(item) : integerItem(BigInt(item)))
    size += bytes.length
    if (items.push(bytes) % 16 === 0) yield ''
  }
  yield writeString(rawId((entries[0] as Entry).id))
  yield writeLength(size) + writeInteger(size, 4) + writeInteger(Math.min(items.length, 0xffff), 2)
  yield* items
  yield '\xff'
}

function* itemsOf(entries: readonly Entry[]): Iterable<string | number | bigint> {
  const first = entries[0] as Entry
  const [baseMs, baseNumber] = halvesOf(first.id)
  yield* [entries.length, 0, first.fields.length / 2]
  yield* first.fields.filter((_, at) => at % 2 === 0)
  yield 0
  for (const { id, fields } of entries) {
    const [ms, number] = halvesOf(id)
    const hasSameNames =
      fields.length === first.fields.length &&
      fields.every((name, at) => at % 2 === 1 || name === first.fields[at])
    const rest = hasSameNames ? fields.filter((_, at) => at % 2 === 1) : [fields.length / 2, ...fields]
    yield* [hasSameNames ? sameNamesFlag : 0, ms - baseMs, number - baseNumber]
    yield* rest
    yield rest.length + 3
  }
}

function stringItem(text: string): string {
  const { length } = text
  if (length < 64) return writeByte(0x80 | length) + text
  if (length < 4_096) return String.fromCharCode(0xe0 | (length >> 8), length & 255) + text
  return `\xf0${writeInteger(length, 4)}${text}`
}

function integerItem(number: bigint): string {
  if (number >= 0n && number < 128n) return writeByte(Number(number))
  return BigInt.asIntN(32, number) === number
    ? `\xf3${writeInteger(number, 4)}`
    : `\xf4${writeInteger(number, 8)}`
}

/** Appends the item's size in groups of seven bits, the highest first. All bytes but the first have their top bit set. */
function withBackwardSize(item: string): string {
  const count = backwardSizeBytes(item.length)
  let size = ''
  for (let i = 0; i < count; i++)
    size += writeByte(((item.length >> (7 * (count - 1 - i))) & 127) | (i > 0 ? 128 : 0))
  return item + size
}

function* writeGroup(
  { name, lastId, readCount, consumers, released }: Group,
  isVersion5: boolean,
): Iterable<string> {
  const lists = [released, ...consumers.map(({ pending }) => pending)]
  const pendingCount = lists.reduce((sum, { length }) => sum + length, 0)
  yield writeString(name) +
    writeId(lastId) +
    writeLength(readCount ?? unknownCount) +
    writeLength(pendingCount)
  // The pending entries are written in any order, because Redis sorts them when it loads them.
  for (const pending of lists)
    for (const { id, atMs, count } of pending)
      yield rawId(id) + writeTime(atMs) + writeLength(Number.isSafeInteger(count) ? count : deliveryCountMax)
  yield writeLength(consumers.length)
  for (const { name: consumer, seenMs, activeMs = -1, pending } of consumers) {
    yield writeString(consumer) + writeTime(seenMs) + writeTime(activeMs)
    yield* writeIds(pending)
  }
  if (isVersion5) yield* writeIds(released)
}

function* writeIds(pending: readonly Pending[]): Iterable<string> {
  yield writeLength(pending.length)
  for (const { id } of pending) yield rawId(id)
}

function* writeDeduplication(state: Deduplication): Iterable<string> {
  yield writeLength(state.seconds) + writeLength(state.countMax) + writeLength(state.producers.length)
  for (const { name, ids } of state.producers) {
    yield writeString(name) + writeLength(ids.length)
    for (const [idempotentId, id] of ids) yield writeString(idempotentId) + writeId(id)
  }
  yield writeLength(state.addedCount) + writeLength(state.duplicateCount)
}

function halvesOf(id: string): readonly [ms: bigint, number: bigint] {
  const at = id.indexOf('-')
  return [BigInt(id.slice(0, at)), BigInt(id.slice(at + 1))]
}

function writeId(id: string): string {
  return halvesOf(id).map(writeLength).join('')
}

function rawId(id: string): string {
  return halvesOf(id).map(writeBigEndian).join('')
}
