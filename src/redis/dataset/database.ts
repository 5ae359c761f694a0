import { StringMap } from '../../base/util/index.ts'
import { hashOfString, orderByScore, type Scored, type ScoreOrder } from '../structures/index.ts'
import { type Collection, isCollection } from './collection.ts'
import { KeyTable, type Linked } from './key-table.ts'
import type { SlotSizes } from './slot-sizes.ts'
import { type PagedString, Siblings } from './strings.ts'
import { mix, sumOfScalar, sumOfText } from './sums.ts'

export type Value = string | PagedString | Siblings | Collection

/** What a database has for a key. */
export interface Entry extends Linked<Entry> {
  value: Value
  /** Its item in `Database.expiring`. */
  expiry: Scored | undefined
  /** Its share of the database's totals. */
  sum: number
  bytes: number
  /** For eviction, and not replicated: see `usage`. */
  usedAt: number
  frequency: number
}

/** The memory of a key and of its TTL, besides their strings. */
const [keyBytes, expiryBytes] = [140, 70]
const prefetchedSizeMax = 256

/** The keys of one physical database, including expired ones. */
export class Database {
  count = 0
  sum = 0
  bytes = 0
  /** The keys that have a TTL, with their expiries as scores. */
  readonly expiring: ScoreOrder = orderByScore([])
  /** The hashes that have fields with a TTL, by the first expiry. */
  readonly expiringHashes: ScoreOrder = orderByScore([])
  readonly #hashExpiries = new StringMap<Scored>()
  readonly table: KeyTable<Entry> = new KeyTable()
  /** Only in a shard. */
  readonly slots: SlotSizes | undefined
  /** Caches the last lookup, even a miss: a command looks up the same key several times. */
  #lastKey: string | undefined
  #lastHash = 0
  #lastEntry: Entry | undefined
  /** The keys of the last `prefetch` and their hashes. The lookups of those from `#nextAt` on have not come yet. */
  #next: readonly string[] = []
  #nextHashes: readonly number[] = []
  #nextAt = 0
  /** Without a use of what `prefetch` reads, V8 could leave out the reads. */
  prefetched = 0

  constructor(slots: SlotSizes | undefined) {
    this.slots = slots
  }

  entry(key: string): Entry | undefined {
    if (key !== this.#lastKey) {
      this.#lastKey = key
      const isExpected = this.#nextAt < this.#next.length && key === this.#next[this.#nextAt]
      this.#lastHash = isExpected ? (this.#nextHashes[this.#nextAt++] as number) : hashOfString(key)
      this.#lastEntry = this.table.get(key, this.#lastHash)
    }
    return this.#lastEntry
  }

  /** The CPU overlaps reads that are close together and independent, so each loop takes one step for all keys. */
  prefetch(keys: readonly string[]): void {
    const next: string[] = []
    const hashes: number[] = []
    let last = this.#lastKey
    for (const key of keys) {
      if (key === last || key.length > prefetchedSizeMax) continue
      last = key
      next.push(key)
      hashes.push(hashOfString(key))
    }
    const entries = hashes.map((hash) => this.table.headOf(hash))
    let sum = 0
    for (const entry of entries) if (entry !== undefined) sum ^= entry.hash ^ entry.frequency
    for (let at = 0; at < entries.length; at++) {
      let entry = entries[at]
      while (entry !== undefined && entry.hash !== hashes[at]) entry = entry.next
      entries[at] = entry
    }
    for (const entry of entries)
      if (entry !== undefined)
        sum ^= entry.key.length ^ entry.frequency ^ Number(typeof entry.value === 'string')
    this.prefetched = sum
    this.#next = next
    this.#nextHashes = hashes
    this.#nextAt = 0
  }

  hashOf(key: string): number {
    this.entry(key)
    return this.#lastHash
  }

  /** The key must not exist. */
  add(entry: Entry): void {
    this.table.add(entry)
    this.#lastKey = entry.key
    this.#lastHash = entry.hash
    this.#lastEntry = entry
    this.count++
    this.slots?.add(entry.key, 1, 0)
    if (entry.expiry !== undefined) this.expiring.add(entry.expiry)
    entry.sum = 0
    entry.bytes = 0
    this.recount(entry)
    this.listHash(entry.key, entry.value)
  }

  /** Returns the entry, which `add` can put back. */
  delete(key: string): Entry | undefined {
    const entry = this.entry(key)
    if (entry === undefined) return undefined
    this.table.delete(entry)
    this.#lastEntry = undefined
    this.count--
    if (entry.expiry !== undefined) this.expiring.remove(entry.expiry)
    this.sum = (this.sum - entry.sum) | 0
    this.bytes -= entry.bytes
    this.slots?.add(key, -1, -entry.bytes)
    this.listHash(key, '')
    return entry
  }

  /** Returns the old expiry. Undefined for none. */
  setExpiry(entry: Entry, expiresAt: number | undefined): number | undefined {
    const before = entry.expiry
    if (before !== undefined) this.expiring.remove(before)
    entry.expiry = expiresAt === undefined ? undefined : { member: entry.key, score: expiresAt }
    if (entry.expiry !== undefined) this.expiring.add(entry.expiry)
    return before?.score
  }

  /** Updates the totals after a change of the entry. */
  recount(entry: Entry): void {
    const { key, value, expiry } = entry
    let sum: number
    let bytes = keyBytes + key.length
    if (isCollection(value)) {
      sum = mix(value.sum, value.expiries?.sum ?? 0)
      bytes += value.bytes + (value.expiries?.bytes ?? 0)
    } else {
      const text = value instanceof Siblings ? value.packed : value
      sum = sumOfText(text)
      bytes += text.length
    }
    if (expiry !== undefined) {
      sum = mix(sum, sumOfScalar(expiry.score))
      bytes += expiryBytes
    }
    sum = mix(entry.hash, sum)
    this.sum = (this.sum + sum - entry.sum) | 0
    this.bytes += bytes - entry.bytes
    this.slots?.add(key, 0, bytes - entry.bytes)
    entry.sum = sum
    entry.bytes = bytes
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
