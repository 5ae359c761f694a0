// The commands that write a saved value.
import { finish } from '../../../base/util/index.ts'
import { formatDouble } from '../../../redis/codec/index.ts'
import { dumpValue, type Value } from '../../../redis/rdb/index.ts'
import { packed } from './part-restore.ts'
import type { Command } from './redis-calls.ts'
import type { SavedValue } from './saved-database.ts'

interface ValueSize {
  /** What a write of the whole value counts against the limit of a command. It also estimates the value's memory. */
  readonly bytes: number
  readonly longestBytes: number
}

const itemBytes = 64
/** The highest double below 2^63. */
const expiryMax = 2 ** 63 - 1_024
const commandBytesMax = 8 * 1024
const adders = { list: 'RPUSH', set: 'SADD', sortedSet: 'ZADD', hash: 'HSET' } as const

export function sizeOfValue({ key, value }: SavedValue): ValueSize {
  let [bytes, longestBytes] = [itemBytes + key.length, key.length]
  for (const texts of itemsOf(value)) {
    const sizes = texts.map(({ length }) => length)
    const sum = sizes.reduce((all, size) => all + size, 0)
    bytes += itemBytes + key.length + sum
    longestBytes = Math.max(longestBytes, ...(value.type === 'stream' ? [sum] : sizes))
  }
  return { bytes, longestBytes }
}

/** Returns a RESTORE command, which writes all or nothing, and gets BUSYKEY if the key exists. */
export function restoreCommandOf({ key, value, expiresAt }: SavedValue): Command {
  const payload = finish(dumpValue(value, Number.POSITIVE_INFINITY)) ?? ''
  return ['RESTORE', key, Number.isFinite(expiresAt) ? timeOf(expiresAt) : '0', payload, 'ABSTTL']
}

interface PieceOptions {
  /** How many leading items the key has already. They are skipped. */
  readonly presentCount: number
  /** A field or a member that the key has keeps its value or its score. */
  readonly keepsValues: boolean
}

/** Yields the commands that write a collection too large for one command. The TTLs are in `expiryCommandsOf`. */
export function* piecesOf(
  { key, value }: SavedValue,
  { presentCount, keepsValues }: PieceOptions,
): Iterable<Command> {
  if (value.type === 'string' || value.type === 'json') return
  const missing = itemsOf(value)
  for (let skipped = 0; skipped < presentCount; skipped++) missing.next()
  if (value.type === 'stream') {
    // No command could add the pending entries of a group, so the groups come with an empty stream.
    const empty = { ...value, count: 0, items: [], lastId: '0-0', addedCount: 0, deletedId: '0-0' }
    if (presentCount === 0) yield restoreCommandOf({ key, value: empty, expiresAt: Number.POSITIVE_INFINITY })
    for (const entry of missing) yield ['XADD', key, ...entry]
    yield [
      'XSETID',
      key,
      value.lastId,
      'ENTRIESADDED',
      `${value.addedCount}`,
      'MAXDELETEDID',
      value.deletedId,
    ]
    return
  }
  if (value.type === 'hash' && keepsValues) {
    for (const texts of missing) yield ['HSETNX', key, ...texts]
    return
  }
  const start = [adders[value.type], key, ...(value.type === 'sortedSet' && keepsValues ? ['NX'] : [])]
  const sizeOf = (texts: readonly string[]): number =>
    texts.reduce((sum, { length }) => sum + length, itemBytes)
  for (const items of packed(missing, sizeOf, commandBytesMax)) yield [...start, ...items.flat()]
}

export function* expiryCommandsOf({ key, value, expiresAt }: SavedValue): Iterable<Command> {
  for (const each of value.type === 'hash' ? value.items : [])
    if (Number.isFinite(each.expiresAt))
      yield ['HPEXPIREAT', key, timeOf(each.expiresAt), 'FIELDS', '1', each.field]
  if (Number.isFinite(expiresAt)) yield ['PEXPIREAT', key, timeOf(expiresAt)]
}

/** The arguments of each item in the command that adds it. */
function* itemsOf(value: Value): Generator<readonly string[], void, void> {
  switch (value.type) {
    case 'string':
    case 'json':
      return yield [value.value]
    case 'list':
    case 'set':
      for (const item of value.items) yield [item]
      return
    case 'sortedSet':
      for (const [member, score] of value.items) yield [formatDouble(score), member]
      return
    case 'hash':
      for (const each of value.items) yield [each.field, each.value]
      return
    case 'stream':
      for (const { id, fields } of value.items) yield [id, ...fields]
  }
}

function timeOf(expiresAt: number): string {
  return `${BigInt(Math.min(Math.ceil(expiresAt), expiryMax))}`
}
