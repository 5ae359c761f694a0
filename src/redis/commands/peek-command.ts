// PEEK, which Redis does not have. It describes a key, as for the web console, and does not count as an access: the key keeps its
// idle time and frequency, and there is no hit or miss. As a command of its own, it adds no flag to the path of other commands,
// wherever it is forwarded, and it can cut long elements before they travel.
//
//   PEEK key          null | [type, TTL in ms or -1, bytes of memory, length]
//   PEEK key cursor   the same, then: next cursor, rows, consumer groups as in XINFO GROUPS
//
// Cursor 0 is the start and the end. A row is a list of cells, and a cell is `[size, beginning]`.
import { present, type Steps } from '../../base/util/index.ts'
import { formatDouble, type Reply } from '../codec/index.ts'
import type { StoredParts } from '../json/index.ts'
import type { TypeName } from '../structures/index.ts'
import { type Command, errors, typeNames } from './command.ts'
import { json } from './json-commands.ts'
import type { Keyspace } from './keyspace.ts'
import { fieldsFrom } from './scan-commands.ts'
import { unpack } from './stream.ts'
import { readId, showId } from './stream-ids.ts'
import { describeGroups } from './stream-information.ts'
import { ttlUntil } from './ttl.ts'

interface Page {
  readonly next: string
  readonly rows: readonly (readonly string[])[]
}

const rowCountMax = 100
const cellBytesMax = 8 * 1024
/** The most bytes in a page of a string, and about the most in a page of a stream's entries. */
const pageBytesMax = 256 * 1024
const entryFieldCountMax = 100
const invalidCursor = { error: 'ERR invalid cursor' }

export const peekCommands: Readonly<Record<string, Command>> = {
  PEEK: {
    group: 'keyspace',
    arity: -2,
    flags: ['noKeyMiss', 'unreplicated'],
    keys: [1, 1, 1],
    isUncounted: true,
    run: peek,
  },
}

function* peek(keyspace: Keyspace, [key = '', cursor, ...rest]: readonly string[]): Steps<Reply> {
  if (rest.length > 0) return errors.syntax
  if (cursor !== undefined && !/^\d{1,20}(-\d{1,20})?$/.test(cursor)) return invalidCursor
  const [type, sample] = [keyspace.peekType(key), keyspace.describe(key)]
  if (type === undefined || sample === undefined) return null
  const ttlMs = Number.isFinite(sample.expiresAt) ? ttlUntil(keyspace, sample.expiresAt) : -1
  const length = type === 'string' ? keyspace.stringSize(key) : lengthOf(keyspace, key, type)
  const facts = [typeNames[type], ttlMs, sample.bytes, length]
  if (cursor === undefined) return facts
  const page = yield* pageOf(keyspace, key, type, cursor)
  if (page === undefined) return invalidCursor
  const bytesMax = type === 'string' ? pageBytesMax : cellBytesMax
  const rows = page.rows.map((row) => row.map((cell) => [cell.length, cell.slice(0, bytesMax)]))
  const groups = type === 'stream' ? yield* describeGroups(keyspace, key, rowCountMax) : []
  return [...facts, page.next, rows, groups]
}

function lengthOf(keyspace: Keyspace, key: string, type: Exclude<TypeName, 'string'>): number {
  if (type === 'json') return json().outlineLengthOf(partsOf(keyspace, key))
  return type === 'stream' ? keyspace.entries(key).count : keyspace.count(key, type)
}

function partsOf({ documents }: Keyspace, key: string): StoredParts {
  return present(documents?.partsOf(key), 'a document has parts')
}

/**
 * Returns the page at a cursor: a byte offset in a string,
 * an index in a list, sorted set or document, a hash as in HSCAN, or an entry's id.
 */
function* pageOf(keyspace: Keyspace, key: string, type: TypeName, cursor: string): Steps<Page | undefined> {
  if (type === 'stream') return entriesBefore(keyspace, key, cursor)
  const first = Number(cursor)
  if (!Number.isSafeInteger(first)) return undefined
  if (type === 'hash' || type === 'set') {
    const { fields, next } = yield* fieldsFrom(keyspace, key, type, first, rowCountMax)
    const rowOf = (field: string): string[] =>
      type === 'set' ? [field] : [field, keyspace.field(key, field) ?? '']
    return { next, rows: fields.map(rowOf) }
  }
  const length = type === 'string' ? keyspace.stringSize(key) : lengthOf(keyspace, key, type)
  const start = Math.min(first, length)
  const end = Math.min(start + (type === 'string' ? pageBytesMax : rowCountMax), length)
  const next = end < length ? `${end}` : '0'
  if (type === 'string') return { next, rows: [[keyspace.stringRange(key, start, end)]] }
  if (type === 'json') return { next, rows: yield* json().outlineOf(partsOf(keyspace, key), start, end) }
  if (type === 'list') {
    const elements = keyspace.elements(key).slice(start, end)
    return { next, rows: elements.map((element, at) => [`${start + at}`, element]) }
  }
  const members = keyspace.order(key).slice(start, end)
  return { next, rows: members.map(({ member, score }) => [member, formatDouble(score)]) }
}

/** Returns a page of entries, the newest first. A row is the id, the number of fields, and the first fields with their values. */
function entriesBefore(keyspace: Keyspace, key: string, cursor: string): Page | undefined {
  const entries = keyspace.entries(key)
  const before = readId(cursor)
  if (before === undefined) return undefined
  let left = cursor === '0' ? entries.count : entries.rankOf(before)
  const rows: string[][] = []
  let bytes = 0
  for (const { id, value } of entries.slice(Math.max(left - rowCountMax, 0), left).toReversed()) {
    if (bytes >= pageBytesMax) break
    const cells = unpack(value).slice(1)
    rows.push([showId(id), `${cells.length / 2}`, ...cells.slice(0, 2 * entryFieldCountMax)])
    bytes += value.length
    left--
  }
  return { next: left === 0 ? '0' : (rows.at(-1)?.[0] ?? '0'), rows }
}
