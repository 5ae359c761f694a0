import { StringMap } from '../../base/util/index.ts'
import { type Order, orderByScore, type Scored } from '../structures/index.ts'
import { type Collection, isCollection } from './collection.ts'
import { KeyTable, type Linked } from './key-table.ts'
import type { PagedString, Siblings } from './strings.ts'

export type Value = string | PagedString | Siblings | Collection

/** What a database has for a key. */
export interface Entry extends Linked<Entry> {
  value: Value
  /** Its item in `KeyIndex.expiring`. */
  expiry: Scored | undefined
  /** Its share of the database's totals. */
  sum: number
  bytes: number
  /** For eviction, and not replicated: see `usage`. */
  usedAt: number
  frequency: number
}

/** The entries of a database, by key and by expiry. */
export class KeyIndex {
  readonly table: KeyTable<Entry> = new KeyTable()
  /** The keys that have a TTL, with their expiries as scores. */
  readonly expiring: Order<Scored> = orderByScore([])
  /** The hashes that have fields with a TTL, by the first expiry. */
  readonly expiringHashes: Order<Scored> = orderByScore([])
  readonly #hashExpiries = new StringMap<Scored>()

  add(entry: Entry): void {
    this.table.add(entry)
    if (entry.expiry !== undefined) this.expiring.add(entry.expiry)
    this.listHash(entry.key, entry.value)
  }

  delete(entry: Entry): void {
    this.table.delete(entry)
    if (entry.expiry !== undefined) this.expiring.remove(entry.expiry)
    this.listHash(entry.key, '')
  }

  /** Updates `expiringHashes` for the key's present value. */
  listHash(key: string, value: Value): void {
    const score = isCollection(value) ? value.expiries?.order.at(0)?.score : undefined
    const before = this.expiringHashes.count === 0 ? undefined : this.#hashExpiries.get(key)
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
