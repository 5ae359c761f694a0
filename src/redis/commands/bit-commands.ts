import {
  eachInSteps,
  latin1FromBytes,
  putLatin1,
  type Steps,
  StringMap,
  someInSteps,
} from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { setsBits, stores } from './event-rules.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'

const pageSize = 64 * 1024

/** Scratch space for one step: a copy of a page, which can be read four bytes at a time. */
const pageWords = new Int32Array(pageSize / 4)
const pageBytes = new Uint8Array(pageWords.buffer)

/** The bits [first, end). */
interface Range {
  readonly first: number
  readonly end: number
}

/** A range of `value`, which begins at the bit `offset` of the whole string. */
interface Page extends Range {
  readonly offset: number
  readonly value: string
}

/** The source keys of BITOP, with how often it names each. */
type Sources = StringMap<number>

export const wrongOffset: Refusal = { error: 'ERR bit offset is not an integer or out of range' }

const { read, fastRead, change, storing } = presets({ group: 'bitmap', type: 'string' })

/** Bit 0 is the most significant bit of a string's first byte. */
export const bitCommands: Readonly<Record<string, Command>> = {
  GETBIT: {
    ...fastRead,
    arity: 3,
    run: (keyspace, { 0: key = '', 1: arg = '' }) => {
      const offset = readOffset(keyspace, arg)
      return offset === undefined ? wrongOffset : bitAt(byteWith(keyspace, key, offset), offset % 8)
    },
  },
  SETBIT: {
    ...change,
    arity: 4,
    flags: ['quick'],
    merge: 'inexact',
    events: setsBits(([, key = '', offset = '']) => ['GETBIT', key, offset]),
    run: setBit,
  },
  BITCOUNT: { ...read, arity: -2, flags: ['quick'], run: countBits },
  BITPOS: { ...read, arity: -3, run: findBit },
  BITOP: {
    ...storing,
    arity: -4,
    keys: [2, -1, 1],
    merge: 'inexact',
    events: stores('$', 'set', (args) => args.slice(2, 3)),
    run: combine,
  },
}

function* countBits(keyspace: Keyspace, [key = '', ...args]: readonly string[]): Steps<Reply> {
  const range = readRange(args, keyspace.stringSize(key))
  if ('error' in range) return range
  let count = 0
  for (const page of pagesOf(keyspace, key, range)) {
    count += countInPage(page)
    if (page.offset + page.end < range.end) yield
  }
  return count
}

/** The bytes of a range of bits, in pages that are short enough for one step. */
function* pagesOf(keyspace: Keyspace, key: string, { first, end }: Range): Iterable<Page> {
  for (let offset = first - (first % 8); offset < end; offset += 8 * pageSize) {
    const size = Math.min(end - offset, 8 * pageSize)
    const value = keyspace.stringRange(key, offset / 8, offset / 8 + Math.ceil(size / 8))
    yield { offset, value, first: Math.max(0, first - offset), end: size }
  }
}

function countInPage({ value, first, end }: Page): number {
  let [offset, count] = [first, 0]
  for (; offset < end && offset % 32 !== 0; offset++) count += bitAt(value, offset)
  putLatin1(pageBytes, 0, value)
  for (; offset + 32 <= end; offset += 32) count += bitCountOf(pageWords[offset >> 5] as number)
  for (; offset < end; offset++) count += bitAt(value, offset)
  return count
}

/** Adds up the bits in pairs, then in groups of four, and then in bytes. */
function bitCountOf(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0
  const fours = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333)
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24
}

function setBit(keyspace: Keyspace, { 0: key = '', 1: arg = '', 2: bit = '' }: readonly string[]): Reply {
  const offset = readOffset(keyspace, arg)
  if (offset === undefined) return wrongOffset
  if (!/^[01]$/.test(bit)) return { error: 'ERR bit is not an integer or out of range' }
  const byte = byteWith(keyspace, key, offset)
  const before = bitAt(byte, offset % 8)
  // Writing an unchanged bit is skipped on a single node, so that it breaks no WATCH. In a cluster, another replica may differ.
  if (keyspace.isOnlyWriter && byte !== '' && before === Number(bit)) return before
  const [code, mask] = [byte.charCodeAt(0) || 0, 0x80 >> (offset % 8)]
  keyspace.setRange(
    key,
    Math.floor(offset / 8),
    String.fromCharCode(bit === '1' ? code | mask : code & ~mask),
  )
  return before
}

/** The byte with a bit, or '' after the end of the string. */
function byteWith(keyspace: Keyspace, key: string, offset: number): string {
  const at = Math.floor(offset / 8)
  return keyspace.stringRange(key, at, at + 1)
}

function* findBit(keyspace: Keyspace, [key = '', arg = '', ...args]: readonly string[]): Steps<Reply> {
  const bit = parseIndex(arg)
  if (bit === undefined) return errors.notInteger
  if (bit !== 0 && bit !== 1) return { error: 'ERR The bit argument must be 1 or 0.' }
  const range = readRange(args, keyspace.stringSize(key))
  if ('error' in range) return range
  if (keyspace.typeOf(key) === undefined) return -bit
  for (const page of pagesOf(keyspace, key, range)) {
    const found = findInPage(page, bit)
    if (found !== undefined) return page.offset + found
    yield
  }
  // Without an end argument, the string counts as followed by zeros.
  return bit === 0 && args.length < 2 && range.first < range.end ? range.end : -1
}

function findInPage({ value, first, end }: Page, bit: number): number | undefined {
  const without = bit === 1 ? 0 : 0xff
  for (let offset = first; offset < end; offset++) {
    if (value.charCodeAt(offset >> 3) === without) offset |= 7
    else if (bitAt(value, offset) === bit) return offset
  }
  return undefined
}

function* combine(keyspace: Keyspace, [name = '', to = '', ...keys]: readonly string[]): Steps<Reply> {
  const operation = name.toUpperCase()
  if (!/^(AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE)$/.test(operation)) return errors.syntax
  if (operation === 'NOT' && keys.length > 1) {
    return { error: 'ERR BITOP NOT must be called with a single source key.' }
  }
  if (/^(DIFF|DIFF1|ANDOR)$/.test(operation) && keys.length < 2) {
    return { error: `ERR BITOP ${operation} must be called with at least two source keys.` }
  }
  // Each source is read once, with a count of how often the request names it.
  const counts = new StringMap<number>()
  yield* eachInSteps(keys, (key) => counts.set(key, (counts.get(key) ?? 0) + 1))
  let [shortest, size] = [Number.POSITIVE_INFINITY, 0]
  const hasOtherType = yield* someInSteps(counts.keys(), (key) => {
    const type = keyspace.typeOf(key)
    const length = type === 'string' ? keyspace.stringSize(key) : 0
    shortest = Math.min(shortest, length)
    size = Math.max(size, length)
    return (type ?? 'string') !== 'string'
  })
  if (hasOtherType) return errors.wrongType
  const bytes = new Uint8Array(size)
  if (operation === 'AND' || operation === 'NOT') bytes.fill(0xff, 0, shortest)
  if (/^(AND|OR|XOR|NOT)$/.test(operation)) yield* mixAll(keyspace, bytes, counts, operation)
  else if (operation === 'ONE') yield* keepSingleBits(keyspace, bytes, counts)
  else yield* compareWithFirst(keyspace, bytes, counts, { first: keys[0] as string, operation })
  if (size === 0) yield* keyspace.remove(to)
  else keyspace.setString(to, latin1FromBytes(bytes))
  yield* keyspace.removeReplaced()
  return size
}

function* mixAll(keyspace: Keyspace, bytes: Uint8Array, counts: Sources, operation: string): Steps<void> {
  for (const [key, count] of counts) {
    const hasEffect = operation === 'XOR' ? count % 2 === 1 : count > 0
    const end = hasEffect ? 8 * keyspace.stringSize(key) : 0
    for (const { offset, value } of pagesOf(keyspace, key, { first: 0, end })) {
      mix(bytes.subarray(offset / 8), value, operation)
      yield
    }
    yield
  }
}

/** ONE: the bits that exactly one source has. */
function* keepSingleBits(keyspace: Keyspace, bytes: Uint8Array, counts: Sources): Steps<void> {
  const seen = new Uint8Array(bytes.length)
  for (const [key, count] of counts) {
    for (const { offset, value } of pagesOf(keyspace, key, { first: 0, end: 8 * keyspace.stringSize(key) })) {
      for (let i = 0, at = offset / 8; i < value.length; i++, at++) {
        const byte = value.charCodeAt(i)
        const fresh = count === 1 ? byte & ~(seen[at] as number) : 0
        bytes[at] = ((bytes[at] as number) & ~byte) | fresh
        seen[at] = (seen[at] as number) | byte
      }
      yield
    }
    yield
  }
}

/** The bits that only the first source has (DIFF), that only the others have (DIFF1), or that both have (ANDOR). */
function* compareWithFirst(
  keyspace: Keyspace,
  bytes: Uint8Array,
  counts: Sources,
  { first, operation }: { readonly first: string; readonly operation: string },
): Steps<void> {
  counts.set(first, (counts.get(first) as number) - 1)
  yield* mixAll(keyspace, bytes, counts, 'OR')
  const firstMask = operation === 'DIFF1' ? 0xff : 0
  const othersMask = operation === 'DIFF' ? 0xff : 0
  for (let start = 0; start < bytes.length; start += pageSize) {
    const page = bytes.subarray(start, start + pageSize)
    const value = keyspace.stringRange(first, start, start + pageSize).padEnd(page.length, '\0')
    for (let at = 0; at < page.length; at++) {
      page[at] = (value.charCodeAt(at) ^ firstMask) & ((page[at] as number) ^ othersMask)
    }
    yield
  }
}

/** Combines `value` into `bytes`. NOT is computed as XOR, into bytes that the caller has filled with ones. */
function mix(bytes: Uint8Array, value: string, operation: string): void {
  const [isAnd, isOr] = [operation === 'AND', operation === 'OR']
  for (let at = 0; at < value.length; at++) {
    const one = bytes[at] as number
    const other = value.charCodeAt(at)
    bytes[at] = isAnd ? one & other : isOr ? one | other : one ^ other
  }
}

function bitAt(value: string, offset: number): number {
  const at = Math.floor(offset / 8)
  return at < value.length ? (value.charCodeAt(at) >> (7 - (offset % 8))) & 1 : 0
}

function readOffset(keyspace: Keyspace, arg: string): number | undefined {
  const offset = parseIndex(arg)
  return offset === undefined || offset < 0 || offset >= keyspace.stringSizeMax * 8 ? undefined : offset
}

/** The bits [first, end) of the string. `args`: the first and last byte, or bit if BIT follows. */
function readRange(
  [first, last, unit = 'BYTE', ...rest]: readonly string[],
  byteCount: number,
): Range | Refusal {
  if (rest.length > 0) return errors.syntax
  const [from, to] = [parseIndex(first ?? '0'), parseIndex(last ?? '-1')]
  if (from === undefined || to === undefined) return errors.notInteger
  if (!/^(BYTE|BIT)$/i.test(unit)) return errors.syntax
  if (from < 0 && to < 0 && from > to) return { first: 0, end: 0 }
  const scale = unit.toUpperCase() === 'BIT' ? 1 : 8
  const size = (byteCount * 8) / scale
  const start = Math.max(0, from < 0 ? from + size : from)
  const end = Math.min(size, Math.max(0, to < 0 ? to + size : to) + 1)
  return start < end ? { first: start * scale, end: end * scale } : { first: 0, end: 0 }
}
