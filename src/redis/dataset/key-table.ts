import { StringMap } from '../../base/util/index.ts'
import { slotCount } from '../structures/index.ts'

/** What the table keeps in each of its items. */
export interface Linked<Item> {
  readonly key: string
  /** `hashOfString` of the key. */
  readonly hash: number
  next: Item | undefined
}

type Buckets<Item> = (Item | undefined)[]

/** Each shard grows on its own, so that no resize stalls the node. */
const [shardBits, shardCount] = [10, 1_024]
/** A shard has at least a bucket for each of its slots. */
const slotsPerShard = slotCount / shardCount
/** Chance does not make a longer chain, but a client that knows the hash function can. */
const chainSizeMax = 16
/** After so many empty buckets, `random` takes the next slot with keys. */
const randomTriesMax = 32

/**
 * A hash table with chaining, for millions of keys. A lookup has half the cache misses of one in a Map for each slot.
 *
 * The low bits of a key's hash are its slot, which is the same on all nodes, so a cursor of SCAN survives a failover. Hash tags
 * do not count: they would fill one slot.
 */
export class KeyTable<Item extends Linked<Item>> {
  readonly #shards: (Buckets<Item> | undefined)[] = []
  readonly #counts: number[] = []
  /** By slot: the items whose chains were full. A Map has a secret seed. */
  readonly #overflow = new Map<number, StringMap<Item>>()

  get(key: string, hash: number): Item | undefined {
    let item = this.headOf(hash)
    while (item !== undefined && (item.hash !== hash || item.key !== key)) item = item.next
    return item !== undefined || this.#overflow.size === 0
      ? item
      : this.#overflow.get(hash % slotCount)?.get(key)
  }

  /** The first item of the chain for this hash. */
  headOf(hash: number): Item | undefined {
    const buckets = this.#shards[hash % shardCount]
    return buckets?.[(hash >>> shardBits) & (buckets.length - 1)]
  }

  /** Its key must not be in the table. */
  add(item: Item): void {
    const shard = item.hash % shardCount
    const count = (this.#counts[shard] ?? 0) + 1
    this.#counts[shard] = count
    const buckets = this.#shards[shard] ?? []
    this.#link(
      count > buckets.length ? this.#resize(shard, Math.max(slotsPerShard, 2 * buckets.length)) : buckets,
      item,
    )
  }

  /** It must be in the table. */
  delete(item: Item): void {
    const [shard, slot] = [item.hash % shardCount, item.hash % slotCount]
    const buckets = this.#shards[shard] as Buckets<Item>
    const at = (item.hash >>> shardBits) & (buckets.length - 1)
    let before = buckets[at]
    while (before !== undefined && before !== item && before.next !== item) before = before.next
    if (before === item) buckets[at] = item.next
    else if (before !== undefined) before.next = item.next
    else if (this.#overflow.get(slot)?.delete(item.key) && this.#overflow.get(slot)?.size === 0)
      this.#overflow.delete(slot)
    item.next = undefined
    const count = (this.#counts[shard] as number) - 1
    this.#counts[shard] = count
    if (buckets.length > slotsPerShard && count < buckets.length / 8) this.#resize(shard, buckets.length / 2)
  }

  /** A copy, so the table may change while the caller goes through it. */
  slot(slot: number): Item[] {
    const overflow = this.#overflow.get(slot)
    const items = overflow === undefined ? [] : [...overflow.values()]
    const buckets = this.#shards[slot % shardCount]
    if (buckets === undefined) return items
    for (let at = slot >>> shardBits; at < buckets.length; at += slotsPerShard)
      for (let item = buckets[at]; item !== undefined; item = item.next) items.push(item)
    return items
  }

  /** Each item has about the same chance. */
  random(random: () => number): Item | undefined {
    const below = (count: number): number => Math.floor(random() * count)
    let items: Item[] = []
    for (let tries = 0; tries < randomTriesMax && items.length === 0; tries++) {
      const buckets = this.#shards[below(shardCount)]
      for (let item = buckets?.[below(buckets.length)]; item !== undefined; item = item.next) items.push(item)
    }
    const first = below(slotCount)
    for (let i = 0; i < slotCount && items.length === 0; i++) items = this.slot((first + i) % slotCount)
    return items[below(items.length)]
  }

  #link(buckets: Buckets<Item>, item: Item): void {
    const at = (item.hash >>> shardBits) & (buckets.length - 1)
    let size = 0
    for (let other = buckets[at]; other !== undefined; other = other.next) size++
    item.next = size < chainSizeMax ? buckets[at] : undefined
    if (size < chainSizeMax) buckets[at] = item
    else {
      const slot = item.hash % slotCount
      this.#overflow.set(slot, (this.#overflow.get(slot) ?? new StringMap<Item>()).set(item.key, item))
    }
  }

  #resize(shard: number, size: number): Buckets<Item> {
    const buckets: Buckets<Item> = new Array(size).fill(undefined)
    for (let item of this.#shards[shard] ?? []) {
      while (item !== undefined) {
        const { next } = item
        this.#link(buckets, item)
        item = next
      }
    }
    this.#shards[shard] = buckets
    return buckets
  }
}
