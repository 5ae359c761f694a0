import { endsStep, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, ok, type Refusal } from './command.ts'
import { adds, allKeys, hasResult } from './event-rules.ts'
import {
  cachedCountIn,
  countOffset,
  encode,
  encodeCount,
  groupOffsetOf,
  groupSize,
  hasHeader,
  headerSize,
  isDense,
  mergeInto,
  raisedGroup,
  registerCount,
  runMax,
  staleCountOf,
} from './hyperloglog-encoding.ts'
import type { Keyspace } from './keyspace.ts'
import { presets } from './presets.ts'
import { distinct } from './set-commands.ts'

/**
 * HyperLogLog: estimates the number of distinct elements in at most 16 KiB. The hash and the estimator are those of Redis, so the
 * counts are the same.
 *
 * Source: Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", algorithm 6.
 */
const indexBits = 14n

/** For more elements, it is cheaper to decode all registers. */
const inPlaceCountMax = 256

const mask = 2n ** 64n - 1n
const factor = 0xc6a4a7935bd1e995n
const seed = 0xadc83b19n

const { read, insertion } = presets({ group: 'hyperloglog', type: 'string' })

export const hyperLogLogCommands: Readonly<Record<string, Command>> = {
  PFADD: {
    ...insertion,
    arity: -2,
    flags: ['fast'],
    merge: 'inexact',
    events: adds('$', 'pfadd', hasResult),
    run: add,
  },
  PFCOUNT: {
    ...read,
    arity: -2,
    // It caches the count in the string, which only a leader can do.
    flags: ['paused', 'unreplicated'],
    keys: [1, -1, 1],
    run: count,
  },
  PFMERGE: {
    ...insertion,
    arity: -2,
    keys: [1, -1, 1],
    keyFlags: ['RW access insert', 'RO access'],
    merge: 'inexact',
    events: { ...adds('$', 'pfadd'), sources: allKeys },
    *run(keyspace, keys) {
      const registers = yield* merged(keyspace, keys)
      if ('error' in registers) return registers
      save(keyspace, keys[0] as string, registers)
      return ok
    },
  },
}

function* count(keyspace: Keyspace, keys: readonly string[]): Steps<Reply> {
  const [key = ''] = keys
  const header = keys.length === 1 ? keyspace.stringRange(key, 0, headerSize) : ''
  const hasCache = header !== '' && hasHeader(header, keyspace.stringSize(key))
  const cached = hasCache ? cachedCountIn(header) : undefined
  if (cached !== undefined) return cached
  const registers = yield* merged(keyspace, keys)
  if ('error' in registers) return registers
  const found = estimate(registers)
  if (hasCache && keyspace.mayReadsWrite === true) keyspace.setRange(key, countOffset, encodeCount(found))
  return found
}

function* add(keyspace: Keyspace, [key = '', ...elements]: readonly string[]): Steps<Reply> {
  // The always-writable database writes a whole string for each range.
  const isInPlace = keyspace.databases !== undefined && elements.length <= inPlaceCountMax
  if (isInPlace && isDense(keyspace.stringRange(key, 0, headerSize), keyspace.stringSize(key)))
    return yield* addInPlace(keyspace, key, elements)
  const registers = yield* merged(keyspace, [key])
  if ('error' in registers) return registers
  let isChanged = keyspace.typeOf(key) === undefined
  for (const [at, element] of elements.entries()) {
    if (at > 0 && endsStep(at, elements[at - 1])) yield
    const { index, run } = registerOf(yield* hashOf(element))
    if ((registers[index] as number) >= run) continue
    registers[index] = run
    isChanged = true
  }
  if (isChanged) save(keyspace, key, registers)
  return Number(isChanged)
}

function* addInPlace(keyspace: Keyspace, key: string, elements: readonly string[]): Steps<Reply> {
  let isChanged = false
  for (const [at, element] of elements.entries()) {
    if (at > 0 && endsStep(at, elements[at - 1])) yield
    const { index, run } = registerOf(yield* hashOf(element))
    const offset = groupOffsetOf(index)
    const group = raisedGroup(keyspace.stringRange(key, offset, offset + groupSize), index, run)
    if (group === undefined) continue
    keyspace.setRange(key, offset, group)
    isChanged = true
  }
  const header = keyspace.stringRange(key, 0, headerSize)
  if (isChanged && !header.endsWith(staleCountOf(header)))
    keyspace.setRange(key, countOffset, staleCountOf(header))
  return Number(isChanged)
}

/** The union of the sketches at the keys. */
function* merged(keyspace: Keyspace, keys: readonly string[]): Steps<Uint8Array | Refusal> {
  const registers = new Uint8Array(registerCount)
  for (const key of yield* distinct(keys)) {
    yield
    const value = keyspace.string(key)
    const refusal = value === undefined ? undefined : mergeInto(registers, value)
    if (refusal !== undefined) return refusal
  }
  return registers
}

function save(keyspace: Keyspace, key: string, registers: Uint8Array): void {
  const header = keyspace.stringRange(key, 0, headerSize)
  const value = encode(registers)
  const staleCount = staleCountOf(hasHeader(header, keyspace.stringSize(key)) ? header : value)
  keyspace.setString(key, value.slice(0, countOffset) + staleCount + value.slice(headerSize), 'keep')
}

function registerOf(hash: bigint): { readonly index: number; readonly run: number } {
  let [rest, run] = [hash >> indexBits, 1]
  while (run <= runMax && (rest & 1n) === 0n) {
    rest >>= 1n
    run++
  }
  return { index: Number(hash & BigInt(registerCount - 1)), run }
}

/** MurmurHash64A. */
function* hashOf(value: string): Steps<bigint> {
  let hash = seed ^ ((BigInt(value.length) * factor) & mask)
  const end = value.length - (value.length % 8)
  for (let at = 0; at < end; at += 8) {
    if (at % 1_024 === 1_016) yield
    const part = (numberAt(value, at, at + 8) * factor) & mask
    hash = ((hash ^ (((part ^ (part >> 47n)) * factor) & mask)) * factor) & mask
  }
  if (end < value.length) hash = ((hash ^ numberAt(value, end, value.length)) * factor) & mask
  hash = ((hash ^ (hash >> 47n)) * factor) & mask
  return hash ^ (hash >> 47n)
}

/** Little-endian. */
function numberAt(value: string, first: number, end: number): bigint {
  let number = 0n
  for (let at = end - 1; at >= first; at--) number = (number << 8n) | BigInt(value.charCodeAt(at))
  return number
}

function estimate(registers: Uint8Array): number {
  const counts = new Array<number>(runMax + 2).fill(0)
  for (const run of registers) counts[run] = (counts[run] ?? 0) + 1
  let sum = registerCount * tau(1 - (counts[runMax + 1] as number) / registerCount)
  for (let run = runMax; run >= 1; run--) sum = (sum + (counts[run] as number)) / 2
  sum += registerCount * sigma((counts[0] as number) / registerCount)
  return Math.min(Number.MAX_SAFE_INTEGER, Math.round(registerCount ** 2 / (2 * Math.LN2 * sum)))
}

function sigma(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY
  let [x, y, sum, before] = [share, 1, share, -1]
  while (sum !== before) {
    before = sum
    x *= x
    sum += x * y
    y += y
  }
  return sum
}

function tau(share: number): number {
  if (share === 0 || share === 1) return 0
  let [x, y, sum, before] = [share, 1, 1 - share, -1]
  while (sum !== before) {
    before = sum
    x = Math.sqrt(x)
    y /= 2
    sum -= (1 - x) ** 2 * y
  }
  return sum / 3
}
