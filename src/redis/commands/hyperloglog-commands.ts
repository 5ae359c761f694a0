import { latin1FromBytes, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, ok } from './command.ts'
import type { Keyspace } from './keyspace.ts'
import { distinct } from './set-commands.ts'

/**
 * HyperLogLog: estimates the number of distinct elements in at most 16 KiB. The hash and the estimator are those of Redis, so the
 * counts are the same.
 *
 * Source: Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", algorithm 6.
 */
const registerCount = 16_384
const indexBits = 14n
/** The bits of a hash without its index. */
const runMax = 50

const mask = 2n ** 64n - 1n
const factor = 0xc6a4a7935bd1e995n
const seed = 0xadc83b19n

/** The sparse encoding: this mark, then `u16 index | u8 run` for each register that is not 0. */
const sparseMark = 'HYLLf'
/** The dense encoding: this mark, then a byte for each register. */
const denseMark = 'HYLLa'
const sparseCountMax = registerCount / 3

const notValid: Reply = { error: 'WRONGTYPE Key is not a valid HyperLogLog string value.' }

export const hyperLogLogCommands: Readonly<Record<string, Command>> = {
  PFADD: { keys: [1, 1, 1], type: 'string', isWrite: true, arity: -2, run: add },
  PFCOUNT: {
    keys: [1, -1, 1],
    type: 'string',
    arity: -2,
    *run(keyspace, keys) {
      const registers = yield* merged(keyspace, keys)
      return registers === undefined ? notValid : estimate(registers)
    },
  },
  PFMERGE: {
    keys: [1, -1, 1],
    type: 'string',
    isWrite: true,
    arity: -2,
    *run(keyspace, keys) {
      const registers = yield* merged(keyspace, keys)
      if (registers === undefined) return notValid
      keyspace.setString(keys[0] as string, write(registers), 'keep')
      return ok
    },
  },
}

function* add(keyspace: Keyspace, [key = '', ...elements]: readonly string[]): Steps<Reply> {
  const registers = yield* merged(keyspace, [key])
  if (registers === undefined) return notValid
  let isChanged = keyspace.typeOf(key) === undefined
  for (const element of elements) {
    const { index, run } = registerOf(yield* hashOf(element))
    if ((registers[index] as number) >= run) continue
    registers[index] = run
    isChanged = true
  }
  if (isChanged) keyspace.setString(key, write(registers), 'keep')
  return Number(isChanged)
}

/** The union of the sketches at the keys. Undefined if a key holds another string. */
function* merged(keyspace: Keyspace, keys: readonly string[]): Steps<Uint8Array | undefined> {
  const registers = new Uint8Array(registerCount)
  const raise = (index: number, run: number): void => {
    // A client can have written anything there.
    if (run <= runMax + 1 && (registers[index] ?? run) < run) registers[index] = run
  }
  for (const key of yield* distinct(keys)) {
    yield
    const value = keyspace.string(key) ?? sparseMark
    const at = sparseMark.length
    if (value.startsWith(sparseMark)) {
      for (let i = at; i < value.length; i += 3) {
        raise(value.charCodeAt(i) * 256 + value.charCodeAt(i + 1), value.charCodeAt(i + 2))
      }
    } else if (value.startsWith(denseMark)) {
      for (let i = at; i < value.length; i++) raise(i - at, value.charCodeAt(i))
    } else return undefined
  }
  return registers
}

function write(registers: Uint8Array): string {
  let [value, count] = [sparseMark, 0]
  for (let index = 0; index < registerCount; index++) {
    const run = registers[index] as number
    if (run === 0) continue
    if (++count > sparseCountMax) return denseMark + latin1FromBytes(registers)
    value += String.fromCharCode(index >> 8, index & 255, run)
  }
  return value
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
  yield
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
