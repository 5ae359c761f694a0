/**
 * The registers of a HyperLogLog as a string. Redis' encodings let it move between Redis and Quorate:
 *
 *     string = "HYLL" u8 encoding, 3 unused bytes, u64 cached count, (dense | sparse)
 *     dense  = 6 bits for each register, the lowest bit first
 *     sparse = (00LLLLLL: L + 1 zeros | 01LLLLLL LLLLLLLL: L + 1 zeros | 1VVVVVLL: L + 1 times V + 1)*
 *
 * Stored data can also have Quorate's early encodings: "HYLLf" (u16 index, u8 run)*, or "HYLLa" and a byte for each register.
 *
 * Source: hyperloglog.c of Redis 7.4.
 */
import { latin1FromBytes } from '../../base/util/index.ts'
import type { Refusal } from './command.ts'

export const registerCount = 16_384
/** The number of bits of a hash that remain after the index of its register. */
export const runMax = 50

const [denseMark, sparseMark, earlySparseMark, earlyDenseMark] = ['HYLL\0', 'HYLL\x01', 'HYLLf', 'HYLLa']
/** The header after the encoding byte, for a new string. Its top bit says that no count is cached. */
const headerRest = `${'\0'.repeat(10)}\x80`
export const headerSize = 16
export const countOffset = 8
/** The bytes of four registers in the dense encoding. */
export const groupSize = 3
const denseSize = (registerCount * 6) / 8
/** Redis' default of `hll-sparse-max-bytes`. */
export const sparseSizeMax = 3_000
const sparseRunMax = 32
/** The most non-zero registers of a sparse string: each of its bytes holds at most four. */
const sparseCountMax = 4 * sparseSizeMax
const runBits = 6

const notValid: Refusal = { error: 'WRONGTYPE Key is not a valid HyperLogLog string value.' }
const corrupted: Refusal = { error: 'INVALIDOBJ Corrupted HLL object detected' }

/** Raises each of `registers` to that of the string. Returns the error for a string that is no HyperLogLog. */
export function mergeInto(registers: Uint8Array, value: string): Refusal | undefined {
  const raise = (index: number, run: number): void => {
    // Invalid runs and indexes are ignored, because a client can have written any bytes into the string.
    if (run <= runMax + 1 && (registers[index] ?? run) < run) registers[index] = run
  }
  const at = earlySparseMark.length
  if (value.startsWith(earlySparseMark)) {
    for (let i = at; i < value.length; i += 3)
      raise(value.charCodeAt(i) * 256 + value.charCodeAt(i + 1), value.charCodeAt(i + 2))
  } else if (value.startsWith(earlyDenseMark)) {
    for (let i = at; i < value.length; i++) raise(i - at, value.charCodeAt(i))
  } else if (isDense(value, value.length)) {
    for (let index = 0, first = headerSize; index < registerCount; index += 4, first += groupSize) {
      const bits = bitsAt(value, first)
      for (let i = 0; i < 4; i++) raise(index + i, (bits >> (6 * i)) & 63)
    }
  } else if (value.startsWith(sparseMark) && value.length >= headerSize) {
    return readSparse(value, raise) ? undefined : corrupted
  } else return notValid
  return undefined
}

/** Whether a string has the dense encoding. `header` is its beginning, and `size` its length. */
export function isDense(header: string, size: number): boolean {
  return size === headerSize + denseSize && header.startsWith(denseMark)
}

/** Where a dense string has the group of a register. */
export function groupOffsetOf(index: number): number {
  return headerSize + (index >> 2) * groupSize
}

/** The group with its register raised to `run`. Undefined if that changes nothing. */
export function raisedGroup(group: string, index: number, run: number): string | undefined {
  const [before, shift] = [bitsAt(group, 0), 6 * (index & 3)]
  const old = (before >> shift) & 63
  if (old >= run && old <= runMax + 1) return undefined
  const bits = (before & ~(63 << shift)) | (run << shift)
  return String.fromCharCode(bits & 255, (bits >> 8) & 255, bits >> 16)
}

function bitsAt(value: string, first: number): number {
  return value.charCodeAt(first) | (value.charCodeAt(first + 1) << 8) | (value.charCodeAt(first + 2) << 16)
}

/** Calls `raise` for each non-zero register of a sparse string. Returns whether the string covers exactly all registers. */
function readSparse(value: string, raise: (index: number, run: number) => void): boolean {
  let [at, index] = [headerSize, 0]
  while (at < value.length && index < registerCount) {
    const code = value.charCodeAt(at++)
    if (code < 0x40) index += code + 1
    else if (code < 0x80) index += (((code & 0x3f) << 8) | value.charCodeAt(at++)) + 1
    else for (let i = 0; i <= (code & 3); i++) raise(index++, ((code >> 2) & 31) + 1)
  }
  return at === value.length && index === registerCount
}

/** Returns the run of a register in a sparse string. It reads only as far as that register. Undefined for any other string. */
export function sparseRunAt(value: string, index: number): number | undefined {
  if (!value.startsWith(sparseMark)) return undefined
  for (let at = headerSize, end = 0; at < value.length;) {
    const code = value.charCodeAt(at++)
    if (code < 0x40) end += code + 1
    else if (code >= 0x80) end += (code & 3) + 1
    else if (at < value.length) end += (((code & 0x3f) << 8) | value.charCodeAt(at++)) + 1
    if (end > index) return code < 0x80 ? 0 : ((code >> 2) & 31) + 1
  }
  return undefined
}

/** Returns the count in a header of Redis, unless it is stale. */
export function cachedCountIn(header: string): number | undefined {
  if (header.charCodeAt(headerSize - 1) >= 0x80) return undefined
  let count = 0
  for (let at = headerSize - 1; at >= countOffset; at--) count = 256 * count + header.charCodeAt(at)
  return Math.min(count, Number.MAX_SAFE_INTEGER)
}

/** Whether a string with `size` bytes and this beginning has one of Redis' encodings. */
export function hasHeader(header: string, size: number): boolean {
  return isDense(header, size) || (header.startsWith(sparseMark) && size >= headerSize)
}

/** Returns the bytes at `countOffset` that cache this count. */
export function encodeCount(count: number): string {
  const bytes = new Uint8Array(headerSize - countOffset)
  new DataView(bytes.buffer).setBigUint64(0, BigInt(count), true)
  return latin1FromBytes(bytes)
}

/** Returns the bytes at `countOffset` after a change: as in Redis, the old count with the mark that it is stale. */
export function staleCountOf(header: string): string {
  return (
    header.slice(countOffset, headerSize - 1) + String.fromCharCode(header.charCodeAt(headerSize - 1) | 0x80)
  )
}

/** Converts a HyperLogLog from an early encoding to that of Redis. Any other string is returned as it is. */
export function inRedisEncoding(value: string): string {
  if (!isEarly(value)) return value
  const registers = new Uint8Array(registerCount)
  mergeInto(registers, value)
  return encode(registers)
}

/** Whether a string has an early encoding. A client's own text can begin with the same letters, so every byte is checked. */
function isEarly(value: string): boolean {
  const first = earlyDenseMark.length
  if (value.startsWith(earlyDenseMark))
    return (
      value.length === first + registerCount &&
      [...value.slice(first)].every((run) => run.charCodeAt(0) <= runMax + 1)
    )
  if (!value.startsWith(earlySparseMark) || (value.length - first) % 3 !== 0) return false
  for (let at = first, before = -1; at < value.length; at += 3) {
    const [index, run] = [value.charCodeAt(at) * 256 + value.charCodeAt(at + 1), value.charCodeAt(at + 2)]
    if (index <= before || index >= registerCount || run < 1 || run > runMax + 1) return false
    before = index
  }
  return true
}

export function encode(registers: Uint8Array): string {
  const used: UsedRegisters = []
  for (let index = 0; index < registerCount && used.length <= sparseCountMax; index++)
    if (registers[index] !== 0) used.push((index << runBits) | (registers[index] as number))
  return encodeSparse(used) ?? encodeDense(registers)
}

/** The registers that are not zero, in order. Each is its index, followed by `runBits` with its run. */
export type UsedRegisters = number[]

/** Returns the non-zero registers of a sparse string. Undefined for any other string. */
export function usedRegistersOf(value: string): UsedRegisters | undefined {
  const used: UsedRegisters = []
  const isSparse = value.startsWith(sparseMark) && value.length >= headerSize
  return isSparse && readSparse(value, (index, run) => used.push((index << runBits) | run)) ? used : undefined
}

export function runOf(used: number): number {
  return used & ((1 << runBits) - 1)
}

/** Raises a register to `run`. Returns false if it has this run or a longer one already. */
export function raiseUsed(used: UsedRegisters, index: number, run: number): boolean {
  let at = 0
  while (at < used.length && (used[at] as number) >> runBits < index) at++
  const isUsed = at < used.length && (used[at] as number) >> runBits === index
  if (isUsed && runOf(used[at] as number) >= run) return false
  used.splice(at, Number(isUsed), (index << runBits) | run)
  return true
}

export function encodeUsed(used: UsedRegisters): string {
  return encodeSparse(used) ?? encodeDense(allRegistersOf(used))
}

function allRegistersOf(used: UsedRegisters): Uint8Array {
  const registers = new Uint8Array(registerCount)
  for (const register of used) registers[register >> runBits] = runOf(register)
  return registers
}

/** Returns the sparse encoding, or undefined if the registers do not fit into it. */
function encodeSparse(used: UsedRegisters): string | undefined {
  const codes: number[] = []
  const addZeros = (count: number): void => {
    if (count > 64) codes.push(0x40 | ((count - 1) >> 8), (count - 1) & 255)
    else if (count > 0) codes.push(count - 1)
  }
  let end = 0
  for (let at = 0, count = 1; at < used.length; at += count) {
    const first = used[at] as number
    if (runOf(first) > sparseRunMax) return undefined
    for (count = 1; count < 4 && used[at + count] === first + (count << runBits);) count++
    addZeros((first >> runBits) - end)
    codes.push(0x80 | ((runOf(first) - 1) << 2) | (count - 1))
    end = (first >> runBits) + count
  }
  addZeros(registerCount - end)
  if (headerSize + codes.length > sparseSizeMax) return undefined
  return sparseMark + headerRest + String.fromCharCode(...codes)
}

function encodeDense(registers: Uint8Array): string {
  const bytes = new Uint8Array(denseSize)
  for (let index = 0, at = 0; index < registerCount; index += 4) {
    let bits = 0
    for (let i = 0; i < 4; i++) bits |= (registers[index + i] as number) << (6 * i)
    for (let i = 0; i < 3; i++) bytes[at++] = bits >> (8 * i)
  }
  return denseMark + headerRest + latin1FromBytes(bytes)
}
