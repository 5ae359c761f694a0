import { latin1FromRange, putLatin1 } from '../../base/util/index.ts'
import { type Cell, CellIndex, Cells, noCell } from '../cells/index.ts'
import { LoneValue } from '../clocks/index.ts'
import { seededHashOf } from '../structures/index.ts'
import { LoneSum, type Register } from './register.ts'
import type { StringRegister } from './string.ts'

/** All registers of a packed key. */
export interface PackedRegisters {
  readonly string: StringRegister
  readonly expiry: Register<number, never> | undefined
}

/** The offsets of the fields of a cell. The string follows the name; a counter has `f64 since | i64 total` in its place. */
const at = {
  /** i32: the cells of the next and the previous key in the same chain. */
  next: 0,
  previous: 4,
  /** u16 */
  chain: 8,
  nameSize: 10,
  stringSize: 12,
  /** i32. `expiryActor` is `noActor` if the key has no expiry register. */
  actor: 14,
  expiryActor: 18,
  /** f64 */
  timestamp: 22,
  expiryTimestamp: 30,
  expiresAt: 38,
  /** i32. See `CrdtMap.use`. */
  used: 46,
  name: 50,
} as const

/** The largest cell, in bytes. A larger key stays on the heap. */
export const packedSizeMax = 4_096
const tableBits = 6
const counterMark = 0xffff
const counterSize = 16
const noActor = -1
const prefetchedSizeMax = 256
const actorMax = 2 ** 31 - 1

/** Keys that are listed together, such as those of a slot. Their cells are linked. */
interface Chain {
  first: Cell
  count: number
}

/**
 * The common keys as bytes outside the heap: a short string or a counter, perhaps with an expiry, each from one actor. As
 * objects, a key needs 200 bytes more, a lookup has seven cache misses instead of two, and the garbage collector moves each
 * string.
 */
export class PackedKeys {
  readonly #cells = new Cells()
  readonly #index = new CellIndex(2 ** tableBits)
  readonly #chains = new Map<number, Chain>()
  readonly #seed: number
  readonly #chainOf: (key: string) => number
  #size = 0
  /** `prefetch` stores a checksum of what it reads here, because V8 could otherwise drop the reads. */
  prefetched = 0
  /** Caches the last lookup, because a key is usually changed right after it was looked up. */
  #key: string | undefined
  #hash = 0
  #cell = noCell

  /** `seed` must be secret, or clients could choose colliding keys. `chainOf` returns a number below 65,536. */
  constructor(seed: number, chainOf: (key: string) => number) {
    this.#seed = seed | 0
    this.#chainOf = chainOf
  }

  get size(): number {
    return this.#size
  }

  /**
   * Loads the keys' index entries and cells into the CPU cache. The CPU overlaps reads that are close together and independent.
   */
  prefetch(keys: readonly string[]): void {
    const hashes = keys.map((key) => (key.length > prefetchedSizeMax ? 0 : seededHashOf(this.#seed, key)))
    for (const hash of hashes) this.prefetched ^= this.#index.touch(tableOf(hash), hash)
    for (const cell of hashes.map((hash) => this.#index.find(tableOf(hash), hash))) {
      if (cell !== noCell) this.prefetched ^= this.#cells.touch(cell)
    }
  }

  has(key: string): boolean {
    return this.#find(key) !== noCell
  }

  get(key: string): PackedRegisters | undefined {
    const cell = this.#find(key)
    if (cell === noCell) return undefined
    const { bytes, numbers } = this.#cells.pageOf(cell)
    const offset = this.#cells.offsetOf(cell)
    const first = offset + at.name + key.length
    const actor = numbers.getInt32(offset + at.actor, true)
    const timestamp = numbers.getFloat64(offset + at.timestamp, true)
    const size = numbers.getUint16(offset + at.stringSize, true)
    const string =
      size === counterMark
        ? new LoneSum(
            { actor, timestamp },
            numbers.getFloat64(first, true),
            numbers.getBigInt64(first + 8, true),
          )
        : new LoneValue(actor, timestamp, latin1FromRange(bytes, first, first + size))
    const expiryActor = numbers.getInt32(offset + at.expiryActor, true)
    if (expiryActor === noActor) return { string, expiry: undefined }
    const expiryTimestamp = numbers.getFloat64(offset + at.expiryTimestamp, true)
    return {
      string,
      expiry: new LoneValue(expiryActor, expiryTimestamp, numbers.getFloat64(offset + at.expiresAt, true)),
    }
  }

  /** Stores the registers of a key. If they cannot be packed, it deletes the key and returns false. */
  set(key: string, string: Register<unknown> | undefined, expiry: Register<unknown> | undefined): boolean {
    if (!isPackableString(string) || !(expiry === undefined || isPackableValue<number>(expiry))) {
      this.delete(key)
      return false
    }
    const size = string instanceof LoneValue ? string.value.length : counterSize
    const cell = this.#cellFor(key, at.name + key.length + size)
    if (cell === noCell) return false
    const { bytes, numbers } = this.#cells.pageOf(cell)
    const offset = this.#cells.offsetOf(cell)
    const first = offset + at.name + key.length
    numbers.setInt32(offset + at.actor, string.actor, true)
    numbers.setFloat64(offset + at.timestamp, string.timestamp, true)
    numbers.setInt32(offset + at.expiryActor, expiry?.actor ?? noActor, true)
    numbers.setFloat64(offset + at.expiryTimestamp, expiry?.timestamp ?? 0, true)
    numbers.setFloat64(offset + at.expiresAt, expiry?.value ?? Number.POSITIVE_INFINITY, true)
    if (string instanceof LoneValue) {
      numbers.setUint16(offset + at.stringSize, size, true)
      putLatin1(bytes, first, string.value)
    } else {
      numbers.setUint16(offset + at.stringSize, counterMark, true)
      numbers.setFloat64(first, string.since, true)
      numbers.setBigInt64(first + 8, string.total, true)
    }
    return true
  }

  delete(key: string): void {
    const cell = this.#find(key)
    if (cell === noCell) return
    this.#cell = noCell
    this.#size--
    this.#index.remove(tableOf(this.#hash), this.#hash, cell)
    const chain = this.#chainAt(cell)
    this.#link(chain, this.#read(cell, at.previous), this.#read(cell, at.next))
    if (--(this.#chains.get(chain) as Chain).count === 0) this.#chains.delete(chain)
    this.#cells.free(cell)
    this.#cells.tidySome()
  }

  /** Stores the access data of a key, which must exist. See `CrdtMap.use`. */
  use(key: string, second: number): void {
    const cell = this.#find(key)
    // This repeats the code of `#write`, because every read passes here and V8 does not inline that method.
    this.#cells.pageOf(cell).numbers.setInt32(this.#cells.offsetOf(cell) + at.used, second, true)
  }

  lastUse(key: string): number {
    return this.#read(this.#find(key), at.used)
  }

  countOf(chain: number): number {
    return this.#chains.get(chain)?.count ?? 0
  }

  /** The keys of a chain whose expiry `isWanted` accepts. No key may change during the iteration. */
  *keysOf(chain: number, isWanted: (expiresAt: number) => boolean): Iterable<string> {
    const first = this.#chains.get(chain)?.first ?? noCell
    for (let cell = first; cell !== noCell; cell = this.#read(cell, at.next)) {
      const { bytes, numbers } = this.#cells.pageOf(cell)
      const offset = this.#cells.offsetOf(cell)
      if (!isWanted(numbers.getFloat64(offset + at.expiresAt, true))) continue
      yield latin1FromRange(
        bytes,
        offset + at.name,
        offset + at.name + numbers.getUint16(offset + at.nameSize, true),
      )
    }
  }

  #find(key: string): Cell {
    if (key === this.#key) return this.#cell
    const hash = seededHashOf(this.#seed, key)
    let cell = this.#index.find(tableOf(hash), hash)
    while (cell !== noCell && !this.#hasName(cell, key)) cell = this.#index.find(tableOf(hash), hash, cell)
    this.#key = key
    this.#hash = hash
    this.#cell = cell
    return cell
  }

  #hasName(cell: Cell, key: string): boolean {
    const { bytes, numbers } = this.#cells.pageOf(cell)
    const offset = this.#cells.offsetOf(cell)
    if (numbers.getUint16(offset + at.nameSize, true) !== key.length) return false
    for (let i = 0; i < key.length; i++) if (bytes[offset + at.name + i] !== key.charCodeAt(i)) return false
    return true
  }

  /**
   * Returns the key's cell, created or resized to `size`. If that is too large to pack, it deletes the key and returns `noCell`.
   */
  #cellFor(key: string, size: number): Cell {
    const old = this.#find(key)
    if (size > packedSizeMax) {
      this.delete(key)
      return noCell
    }
    if (old !== noCell) {
      this.#cells.resize(old, size)
      this.#cells.tidySome()
      return old
    }
    const cell = this.#cells.take(size)
    const { bytes, numbers } = this.#cells.pageOf(cell)
    const offset = this.#cells.offsetOf(cell)
    const chain = this.#chainOf(key)
    numbers.setInt32(offset + at.used, 0, true)
    numbers.setUint16(offset + at.chain, chain, true)
    numbers.setUint16(offset + at.nameSize, key.length, true)
    putLatin1(bytes, offset + at.name, key)
    const list = this.#chains.get(chain) ?? { first: noCell, count: 0 }
    if (list.count++ === 0) this.#chains.set(chain, list)
    this.#link(chain, cell, list.first)
    this.#link(chain, noCell, cell)
    this.#index.add(tableOf(this.#hash), this.#hash, cell)
    this.#size++
    this.#cell = cell
    return cell
  }

  /** Links two cells of a chain. `noCell` stands for its start or end. */
  #link(chain: number, previous: Cell, next: Cell): void {
    if (previous === noCell) (this.#chains.get(chain) as Chain).first = next
    else this.#write(previous, at.next, next)
    if (next !== noCell) this.#write(next, at.previous, previous)
  }

  #chainAt(cell: Cell): number {
    return this.#cells.pageOf(cell).numbers.getUint16(this.#cells.offsetOf(cell) + at.chain, true)
  }

  #read(cell: Cell, field: number): number {
    return this.#cells.pageOf(cell).numbers.getInt32(this.#cells.offsetOf(cell) + field, true)
  }

  #write(cell: Cell, field: number, value: number): void {
    this.#cells.pageOf(cell).numbers.setInt32(this.#cells.offsetOf(cell) + field, value, true)
  }
}

function tableOf(hash: number): number {
  return hash >>> (32 - tableBits)
}

function isPackableString(string: unknown): string is LoneValue<string> | LoneSum<bigint> {
  if (!(string instanceof LoneSum)) return isPackableValue(string)
  return string.actor <= actorMax && BigInt.asIntN(64, string.total) === string.total
}

function isPackableValue<Value>(register: unknown): register is LoneValue<Value> {
  return register instanceof LoneValue && register.actor <= actorMax
}
