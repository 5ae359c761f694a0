import { endsStep, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, ok, type Refusal } from './command.ts'
import { adds, allKeys, hasResult } from './event-rules.ts'
import {
  cachedCountIn,
  countOffset,
  encode,
  encodeCount,
  encodeUsed,
  groupOffsetOf,
  groupSize,
  hasHeader,
  headerSize,
  isDense,
  mergeInto,
  raisedGroup,
  raiseUsed,
  registerCount,
  runMax,
  runOf,
  sparseRunAt,
  sparseSizeMax,
  staleCountOf,
  type UsedRegisters,
  usedRegistersOf,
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
const indexBits = 14

/** With more elements than this, PFADD decodes all registers instead of changing them in place. */
const inPlaceCountMax = 256

const hashedPerStep = 1_024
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
    // PFCOUNT caches the count in the string, which only a leader can do.
    flags: ['quick', 'paused', 'unreplicated'],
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
      save(keyspace, keys[0] as string, encode(registers))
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
  const used = keys.length === 1 ? usedRegistersAt(keyspace, key) : undefined
  const runs = used?.map(runOf) ?? (yield* merged(keyspace, keys))
  if ('error' in runs) return runs
  const found = estimate(runs)
  if (hasCache && keyspace.mayReadsWrite === true) keyspace.setRange(key, countOffset, encodeCount(found))
  return found
}

/** PFADD. Most calls add one element that changes nothing, which is checked first and without steps. */
function add(keyspace: Keyspace, args: readonly string[]): Reply | Steps<Reply> {
  const { 0: key = '', 1: element = '' } = args
  const isKnown = args.length === 2 && element.length <= hashedPerStep && isCovered(keyspace, key, element)
  return isKnown ? 0 : addEach(keyspace, key, args.slice(1))
}

/** True only if adding the element would change nothing, because its register has a run that is at least as long. */
function isCovered(keyspace: Keyspace, key: string, element: string): boolean {
  const { index, run } = registerOf(endHash(mixed(beginHash(element), element, 0, element.length), element))
  const size = keyspace.stringSize(key)
  if (size <= sparseSizeMax) return (sparseRunAt(keyspace.string(key) ?? '', index) ?? 0) >= run
  const offset = groupOffsetOf(index)
  return (
    isDense(keyspace.stringRange(key, 0, headerSize), size) &&
    raisedGroup(keyspace.stringRange(key, offset, offset + groupSize), index, run) === undefined
  )
}

function* addEach(keyspace: Keyspace, key: string, elements: readonly string[]): Steps<Reply> {
  if (elements.length <= inPlaceCountMax) {
    // Only a consistent database changes a string in place. The always-writable one would write the whole string for each range.
    const hasRanges = keyspace.databases !== undefined
    if (hasRanges && isDense(keyspace.stringRange(key, 0, headerSize), keyspace.stringSize(key)))
      return yield* addInPlace(keyspace, key, elements)
    const used = usedRegistersAt(keyspace, key)
    if (used !== undefined) return yield* addToSparse(keyspace, key, used, elements)
  }
  const registers = yield* merged(keyspace, [key])
  if ('error' in registers) return registers
  const isRaised = yield* raiseEach(elements, (index, run) => {
    if ((registers[index] as number) >= run) return false
    registers[index] = run
    return true
  })
  if (!isRaised && keyspace.typeOf(key) !== undefined) return 0
  save(keyspace, key, encode(registers))
  return 1
}

/** Returns the registers that are not zero. Undefined if the key exists and does not have the sparse encoding. */
function usedRegistersAt(keyspace: Keyspace, key: string): UsedRegisters | undefined {
  const value = keyspace.string(key)
  return value === undefined ? [] : usedRegistersOf(value)
}

/** Adds elements to a sparse sketch. Most sketches are small, and this visits only their registers that are not zero. */
function* addToSparse(
  keyspace: Keyspace,
  key: string,
  used: UsedRegisters,
  elements: readonly string[],
): Steps<Reply> {
  const isRaised = yield* raiseEach(elements, (index, run) => raiseUsed(used, index, run))
  if (!isRaised && keyspace.typeOf(key) !== undefined) return 0
  save(keyspace, key, encodeUsed(used))
  return 1
}

/** Returns whether `raise` has changed the register of some element. */
function* raiseEach(
  elements: readonly string[],
  raise: (index: number, run: number) => boolean,
): Steps<boolean> {
  let isRaised = false
  for (let at = 0; at < elements.length; at++) {
    if (at > 0 && endsStep(at, elements[at - 1])) yield
    const { index, run } = registerOf(yield* hashOf(elements[at] as string))
    if (raise(index, run)) isRaised = true
  }
  return isRaised
}

function* addInPlace(keyspace: Keyspace, key: string, elements: readonly string[]): Steps<Reply> {
  const isChanged = yield* raiseEach(elements, (index, run) => {
    const offset = groupOffsetOf(index)
    const group = raisedGroup(keyspace.stringRange(key, offset, offset + groupSize), index, run)
    if (group !== undefined) keyspace.setRange(key, offset, group)
    return group !== undefined
  })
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

function save(keyspace: Keyspace, key: string, value: string): void {
  const header = keyspace.stringRange(key, 0, headerSize)
  const staleCount = staleCountOf(hasHeader(header, keyspace.stringSize(key)) ? header : value)
  keyspace.setString(key, value.slice(0, countOffset) + staleCount + value.slice(headerSize), 'keep')
}

/** Returns the register that a hash selects with its low bits, and its run: the position of the lowest set bit above those. */
function registerOf(hash: bigint): { readonly index: number; readonly run: number } {
  const low = Number(BigInt.asUintN(32, hash))
  const run =
    low >>> indexBits !== 0
      ? lowestBitOf(low >>> indexBits)
      : 32 - indexBits + (lowestBitOf(Number(hash >> 32n)) || 33)
  return { index: low % registerCount, run }
}

/** Returns the position of the lowest set bit, counted from 1, or 0 if no bit is set. */
function lowestBitOf(word: number): number {
  return 32 - Math.clz32(word & -word)
}

/** MurmurHash64A. */
function* hashOf(value: string): Steps<bigint> {
  let hash = beginHash(value)
  for (let at = 0; at < value.length; at += hashedPerStep) {
    if (at > 0) yield
    hash = mixed(hash, value, at, Math.min(value.length, at + hashedPerStep))
  }
  return endHash(hash, value)
}

function beginHash(value: string): bigint {
  return seed ^ times(BigInt(value.length))
}

/** Mixes the whole words in [first, end) into the hash. */
function mixed(before: bigint, value: string, first: number, end: number): bigint {
  let hash = before
  for (let at = first; at + 8 <= end; at += 8) hash = times(hash ^ times(folded(times(numberAt(value, at)))))
  return hash
}

function endHash(hash: bigint, value: string): bigint {
  const restSize = value.length % 8
  return folded(times(folded(restSize === 0 ? hash : times(hash ^ numberAt(value, value.length - restSize)))))
}

function times(number: bigint): bigint {
  return BigInt.asUintN(64, number * factor)
}

function folded(number: bigint): bigint {
  return number ^ (number >> 47n)
}

/** Up to eight bytes, little-endian. */
function numberAt(value: string, first: number): bigint {
  return BigInt(wordAt(value, first)) | (BigInt(wordAt(value, first + 4)) << 32n)
}

function wordAt(value: string, first: number): number {
  let word = 0
  for (let at = Math.min(value.length, first + 4) - 1; at >= first; at--)
    word = (word << 8) | value.charCodeAt(at)
  return word >>> 0
}

/** Returns the estimated count. `runs` has the run of each register, but may leave out those that are zero. */
function estimate(runs: ArrayLike<number>): number {
  const counts = new Int32Array(runMax + 2)
  counts[0] = registerCount - runs.length
  for (let at = 0; at < runs.length; at++) (counts[runs[at] as number] as number)++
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
