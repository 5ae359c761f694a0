import { StringMap, stringOf, type Text } from '../../base/util/index.ts'
import type { Cell } from '../cells/index.ts'
import { type Order, orderByScore, type Scored } from '../structures/index.ts'
import { ExpiryHeap } from './expiry-heap.ts'
import { KeyTable } from './key-table.ts'
import type { Values } from './values.ts'

/** The cells of a database's keys, by name and by expiry. */
export class KeyIndex {
  readonly table: KeyTable
  readonly expiring: ExpiryHeap
  /** The hashes that have fields with a TTL, by the first expiry. */
  readonly expiringHashes: Order<Scored> = orderByScore([])
  readonly #hashExpiries = new StringMap<Scored>()
  readonly #values: Values

  constructor(values: Values) {
    this.table = new KeyTable(values)
    this.expiring = new ExpiryHeap(values.cells)
    this.#values = values
  }

  add(key: Text, cell: Cell): void {
    this.table.add(key, cell)
    const expiresAt = this.#values.key.open(cell).expiry()
    if (expiresAt !== undefined) this.expiring.add(cell, expiresAt)
    this.listHash(key, cell)
  }

  delete(key: Text, cell: Cell): void {
    this.table.delete(key, cell)
    if (this.#values.key.open(cell).hasExpiry) this.expiring.remove(cell)
    this.#list(key, undefined)
  }

  /** The key's cell gets the content of `other`, which has this expiry, and `other` gets the old content. */
  exchange(key: Text, cell: Cell, other: Cell, expiresAt: number | undefined): void {
    const position = this.#leave(cell, expiresAt)
    this.#values.cells.exchange(cell, other)
    this.#enter(position, cell, expiresAt)
    this.listHash(key, cell)
  }

  setExpiry(cell: Cell, expiresAt: number | undefined): void {
    const position = this.#leave(cell, expiresAt)
    this.#values.key.open(cell).setExpiry(expiresAt)
    this.#enter(position, cell, expiresAt)
  }

  /** Updates `expiringHashes` for the key's present value. */
  listHash(key: Text, cell: Cell): void {
    this.#list(key, this.#values.largeOf(this.#values.key.open(cell))?.expiries?.order.at(0)?.score)
  }

  /** The earliest expiry of all keys and fields, or Infinity if there is none. */
  get earliestExpiry(): number {
    const never = Number.POSITIVE_INFINITY
    const { expiring, expiringHashes } = this
    return Math.min(expiring.count > 0 ? expiring.timeAt(0) : never, expiringHashes.at(0)?.score ?? never)
  }

  /** Returns a key that has expired, or a hash with an expired field. Undefined if there is none. */
  firstExpired(nowMs: number): string | undefined {
    const { expiring, expiringHashes } = this
    if (expiring.count > 0 && expiring.timeAt(0) <= nowMs)
      return this.#values.key.open(expiring.cellAt(0)).key()
    const first = expiringHashes.at(0)
    return first !== undefined && first.score <= nowMs ? first.member : undefined
  }

  /** Call it before the expiry in a cell changes. Returns the key's position in the heap if the key stays in the heap. */
  #leave(cell: Cell, expiresAt: number | undefined): number | undefined {
    if (!this.#values.key.open(cell).hasExpiry) return undefined
    if (expiresAt !== undefined) return this.expiring.positionOf(cell)
    this.expiring.remove(cell)
    return undefined
  }

  #enter(position: number | undefined, cell: Cell, expiresAt: number | undefined): void {
    if (expiresAt === undefined) return
    if (position === undefined) this.expiring.add(cell, expiresAt)
    else this.expiring.update(position, cell, expiresAt)
  }

  #list(name: Text, score: number | undefined): void {
    if (score === undefined && this.expiringHashes.count === 0) return
    const key = stringOf(name)
    const before = this.#hashExpiries.get(key)
    if (before?.score === score) return
    if (before !== undefined) this.expiringHashes.remove(before)
    if (score === undefined) this.#hashExpiries.delete(key)
    else {
      const listed = { member: key, score }
      this.#hashExpiries.set(key, listed)
      this.expiringHashes.add(listed)
    }
  }
}
