import { assert, present } from '../../base/util/index.ts'
import { hashOfString } from '../structures/index.ts'
import { isCollection } from './collection.ts'
import { Division } from './division.ts'
import { type Entry, KeyIndex } from './key-index.ts'
import type { SlotSizes } from './slot-sizes.ts'
import { Siblings } from './strings.ts'
import { mix, sumOfScalar, sumOfText } from './sums.ts'

/** The memory of a key and of its TTL, besides their strings. */
const [keyBytes, expiryBytes] = [140, 70]
const prefetchedSizeMax = 256

/** The keys of one physical database, including expired ones. */
export class Database {
  count = 0
  sum = 0
  bytes = 0
  /** The keys that have a TTL. */
  expiringCount = 0
  /** During a division, that of the parent has too many keys, and that of the child too few. The totals are always exact. */
  readonly index: KeyIndex = new KeyIndex()
  /** Set after a split, until each key is in the right index. */
  division: Division | undefined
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
      this.division?.moveKey(key, this.#lastHash)
      this.#lastEntry = this.index.table.get(key, this.#lastHash)
    }
    return this.#lastEntry
  }

  /** Those in a slot of the table. A copy, so the database may change while the caller goes through it. */
  entriesIn(slot: number): Entry[] {
    this.division?.moveSlot(slot)
    return this.index.table.slot(slot)
  }

  /** A random entry. Undefined only if there is none. */
  sample(among: 'all' | 'expiring', random: () => number): Entry | undefined {
    const { table, expiring } = this.index
    if ((among === 'all' ? this.count : this.expiringCount) === 0) return undefined
    for (; ; this.divideSome()) {
      const key =
        among === 'all'
          ? table.random(random)?.key
          : expiring.at(Math.floor(random() * expiring.count))?.member
      const entry = key === undefined ? undefined : this.entry(key)
      if (entry !== undefined || this.division === undefined) return entry
    }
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
    const entries = hashes.map((hash) => this.index.table.headOf(hash))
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
    this.index.add(entry)
    this.#lastKey = entry.key
    this.#lastHash = entry.hash
    this.#lastEntry = entry
    this.#countKeys(entry.key, 1, Number(entry.expiry !== undefined))
    entry.sum = 0
    entry.bytes = 0
    this.recount(entry)
  }

  /** Returns the entry, which `add` can put back. */
  delete(key: string): Entry | undefined {
    const entry = this.entry(key)
    if (entry === undefined) return undefined
    this.index.delete(entry)
    this.#lastEntry = undefined
    this.#countKeys(key, -1, entry.expiry === undefined ? 0 : -1)
    this.#countContent(key, -entry.bytes, -entry.sum | 0)
    return entry
  }

  /** Returns the old expiry. Undefined for none. */
  setExpiry(entry: Entry, expiresAt: number | undefined): number | undefined {
    const before = entry.expiry
    if (before !== undefined) this.index.expiring.remove(before)
    entry.expiry = expiresAt === undefined ? undefined : { member: entry.key, score: expiresAt }
    if (entry.expiry !== undefined) this.index.expiring.add(entry.expiry)
    this.#countKeys(entry.key, 0, Number(expiresAt !== undefined) - Number(before !== undefined))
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
    this.#countContent(key, bytes - entry.bytes, (sum - entry.sum) | 0)
    entry.sum = sum
    entry.bytes = bytes
  }

  /** Gives the keys from this slot of Redis Cluster on to a new database. Its time does not depend on their number. */
  split(firstSlot: number): Database {
    assert(this.division === undefined, 'a database is in one division at a time')
    const slots = present(this.slots, 'only a shard splits')
    const child = new Database(slots.split(firstSlot))
    for (const half of [this, child]) Object.assign(half, half.slots?.totals())
    this.division = new Division(this.index, child.index, firstSlot, child.count)
    child.division = this.division
    this.#lastKey = undefined
    return child
  }

  /** Does a step of the division. Returns false if none is left. */
  divideSome(): boolean {
    this.division?.step()
    if (this.division?.isDone === true) this.division = undefined
    return this.division !== undefined
  }

  #countKeys(key: string, count: number, expiringCount: number): void {
    this.count += count
    this.expiringCount += expiringCount
    this.slots?.addKeys(key, count, expiringCount)
  }

  #countContent(key: string, bytes: number, sum: number): void {
    this.bytes += bytes
    this.sum = (this.sum + sum) | 0
    this.slots?.addContent(key, bytes, sum)
  }
}
