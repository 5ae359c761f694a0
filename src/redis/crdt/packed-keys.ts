import { latin1FromRange, putLatin1 } from '../../base/util/index.ts'
import { LoneValue } from '../clocks/index.ts'
import { seededHashOf } from '../structures/index.ts'
import { CellIndex } from './cell-index.ts'
import { type Address, Cells, noAddress } from './cells.ts'
import { LoneSum, type Register } from './register.ts'
import type { StringRegister } from './string.ts'

/** All registers of a packed key. */
export interface PackedRegisters {
  readonly string: StringRegister
  readonly expiry: Register<number, never> | undefined
}

/** The layout of a cell. The string follows the name; a counter has `f64 since | i64 total` there. */
const at = {
  /** i32. The neighbours are keys of the same chain. */
  hash: 0,
  next: 4,
  previous: 8,
  /** u16 */
  chain: 12,
  nameSize: 14,
  stringSize: 16,
  /** i32. `expiryActor` is `noActor` if the key has no expiry register. */
  actor: 20,
  expiryActor: 24,
  /** f64 */
  timestamp: 28,
  expiryTimestamp: 36,
  expiresAt: 44,
  /** i32. See `CrdtMap.use`. */
  used: 52,
  name: 56,
} as const

const counterMark = 0xffff
const counterSize = 16
const noActor = -1
const prefetchedSizeMax = 256
const actorMax = 2 ** 31 - 1

/** Keys that are listed together, such as those of a slot. Their cells are linked. */
interface Chain {
  first: Address
  count: number
}

/**
 * The common keys as bytes outside the heap: a short string or a counter, perhaps with an expiry, each from one actor. As
 * objects, a key needs 200 bytes more, a lookup has seven cache misses instead of two, and the garbage collector moves each
 * string.
 */
export class PackedKeys {
  readonly #cells = new Cells()
  readonly #index = new CellIndex()
  readonly #chains = new Map<number, Chain>()
  readonly #seed: number
  readonly #chainOf: (key: string) => number
  #size = 0
  /** Without a use of what `prefetch` reads, V8 could leave out the reads. */
  prefetched = 0
  /** Caches the last lookup: a change follows its lookup. */
  #key: string | undefined
  #hash = 0
  #address = noAddress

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
    for (const hash of hashes) this.prefetched ^= this.#index.touch(hash)
    for (const address of hashes.map((hash) => this.#index.find(hash))) {
      if (address !== noAddress) this.prefetched ^= this.#cells.touch(address)
    }
  }

  has(key: string): boolean {
    return this.#find(key) !== noAddress
  }

  get(key: string): PackedRegisters | undefined {
    const address = this.#find(key)
    if (address === noAddress) return undefined
    const { bytes, numbers } = this.#cells.pageOf(address)
    const cell = this.#cells.offsetOf(address)
    const first = cell + at.name + key.length
    const actor = numbers.getInt32(cell + at.actor, true)
    const timestamp = numbers.getFloat64(cell + at.timestamp, true)
    const size = numbers.getUint16(cell + at.stringSize, true)
    const string =
      size === counterMark
        ? new LoneSum(
            { actor, timestamp },
            numbers.getFloat64(first, true),
            numbers.getBigInt64(first + 8, true),
          )
        : new LoneValue(actor, timestamp, latin1FromRange(bytes, first, first + size))
    const expiryActor = numbers.getInt32(cell + at.expiryActor, true)
    if (expiryActor === noActor) return { string, expiry: undefined }
    const expiryTimestamp = numbers.getFloat64(cell + at.expiryTimestamp, true)
    return {
      string,
      expiry: new LoneValue(expiryActor, expiryTimestamp, numbers.getFloat64(cell + at.expiresAt, true)),
    }
  }

  /** Stores the registers of a key. If they cannot be packed, it deletes the key and returns false. */
  set(key: string, string: Register<unknown> | undefined, expiry: Register<unknown> | undefined): boolean {
    if (!isPackableString(string) || !(expiry === undefined || isPackableValue<number>(expiry))) {
      this.delete(key)
      return false
    }
    const size = string instanceof LoneValue ? string.value.length : counterSize
    const address = this.#cellFor(key, at.name + key.length + size)
    if (address === noAddress) return false
    const { bytes, numbers } = this.#cells.pageOf(address)
    const cell = this.#cells.offsetOf(address)
    const first = cell + at.name + key.length
    numbers.setInt32(cell + at.actor, string.actor, true)
    numbers.setFloat64(cell + at.timestamp, string.timestamp, true)
    numbers.setInt32(cell + at.expiryActor, expiry?.actor ?? noActor, true)
    numbers.setFloat64(cell + at.expiryTimestamp, expiry?.timestamp ?? 0, true)
    numbers.setFloat64(cell + at.expiresAt, expiry?.value ?? Number.POSITIVE_INFINITY, true)
    if (string instanceof LoneValue) {
      numbers.setUint16(cell + at.stringSize, size, true)
      putLatin1(bytes, first, string.value)
    } else {
      numbers.setUint16(cell + at.stringSize, counterMark, true)
      numbers.setFloat64(first, string.since, true)
      numbers.setBigInt64(first + 8, string.total, true)
    }
    return true
  }

  delete(key: string): void {
    const address = this.#find(key)
    if (address === noAddress) return
    this.#address = noAddress
    this.#size--
    this.#index.remove(this.#hash, address)
    const chain = this.#chainAt(address)
    this.#link(chain, this.#read(address, at.previous), this.#read(address, at.next))
    if (--(this.#chains.get(chain) as Chain).count === 0) this.#chains.delete(chain)
    const moved = this.#cells.free(address)
    if (moved === noAddress) return
    this.#index.move(this.#read(address, at.hash), moved, address)
    this.#link(this.#chainAt(address), this.#read(address, at.previous), address)
    this.#link(this.#chainAt(address), address, this.#read(address, at.next))
  }

  /** The key must exist. */
  use(key: string, second: number): void {
    const address = this.#find(key)
    // Every read passes here, and V8 does not inline the store in `#write`.
    this.#cells.pageOf(address).numbers.setInt32(this.#cells.offsetOf(address) + at.used, second, true)
  }

  lastUse(key: string): number {
    return this.#read(this.#find(key), at.used)
  }

  countOf(chain: number): number {
    return this.#chains.get(chain)?.count ?? 0
  }

  /** The keys of a chain whose expiry `isWanted` accepts. No key may change during the iteration. */
  *keysOf(chain: number, isWanted: (expiresAt: number) => boolean): Iterable<string> {
    const first = this.#chains.get(chain)?.first ?? noAddress
    for (let address = first; address !== noAddress; address = this.#read(address, at.next)) {
      const { bytes, numbers } = this.#cells.pageOf(address)
      const cell = this.#cells.offsetOf(address)
      if (!isWanted(numbers.getFloat64(cell + at.expiresAt, true))) continue
      yield latin1FromRange(
        bytes,
        cell + at.name,
        cell + at.name + numbers.getUint16(cell + at.nameSize, true),
      )
    }
  }

  #find(key: string): Address {
    if (key === this.#key) return this.#address
    const hash = seededHashOf(this.#seed, key)
    let address = this.#index.find(hash)
    while (address !== noAddress && !this.#hasName(address, key)) address = this.#index.find(hash, address)
    this.#key = key
    this.#hash = hash
    this.#address = address
    return address
  }

  #hasName(address: Address, key: string): boolean {
    const { bytes, numbers } = this.#cells.pageOf(address)
    const cell = this.#cells.offsetOf(address)
    if (numbers.getUint16(cell + at.nameSize, true) !== key.length) return false
    for (let i = 0; i < key.length; i++) if (bytes[cell + at.name + i] !== key.charCodeAt(i)) return false
    return true
  }

  /** The key's cell if it has the right size, or a new one that replaces it. */
  #cellFor(key: string, size: number): Address {
    const old = this.#find(key)
    if (old !== noAddress && this.#cells.fits(old, size)) return old
    this.delete(key)
    const address = this.#cells.take(size)
    if (address === noAddress) return noAddress
    const { bytes, numbers } = this.#cells.pageOf(address)
    const cell = this.#cells.offsetOf(address)
    const chain = this.#chainOf(key)
    numbers.setInt32(cell + at.hash, this.#hash, true)
    numbers.setInt32(cell + at.used, 0, true)
    numbers.setUint16(cell + at.chain, chain, true)
    numbers.setUint16(cell + at.nameSize, key.length, true)
    putLatin1(bytes, cell + at.name, key)
    const list = this.#chains.get(chain) ?? { first: noAddress, count: 0 }
    if (list.count++ === 0) this.#chains.set(chain, list)
    this.#link(chain, address, list.first)
    this.#link(chain, noAddress, address)
    this.#index.add(this.#hash, address)
    this.#size++
    this.#address = address
    return address
  }

  /** Links two cells of a chain. `noAddress` stands for its start or end. */
  #link(chain: number, previous: Address, next: Address): void {
    if (previous === noAddress) (this.#chains.get(chain) as Chain).first = next
    else this.#write(previous, at.next, next)
    if (next !== noAddress) this.#write(next, at.previous, previous)
  }

  #chainAt(address: Address): number {
    return this.#cells.pageOf(address).numbers.getUint16(this.#cells.offsetOf(address) + at.chain, true)
  }

  #read(address: Address, field: number): number {
    return this.#cells.pageOf(address).numbers.getInt32(this.#cells.offsetOf(address) + field, true)
  }

  #write(address: Address, field: number, value: number): void {
    this.#cells.pageOf(address).numbers.setInt32(this.#cells.offsetOf(address) + field, value, true)
  }
}

function isPackableString(string: unknown): string is LoneValue<string> | LoneSum<bigint> {
  if (!(string instanceof LoneSum)) return isPackableValue(string)
  return string.actor <= actorMax && BigInt.asIntN(64, string.total) === string.total
}

function isPackableValue<Value>(register: unknown): register is LoneValue<Value> {
  return register instanceof LoneValue && register.actor <= actorMax
}
