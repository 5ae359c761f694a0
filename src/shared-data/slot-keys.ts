import { present } from '../base/index.ts'
import { finish, mixText } from './hash.ts'
import type { SharedKey } from './shared-key.ts'

/** The hashes of all places, added bit by bit without carry. So their order, which differs between members, does not matter. */
export interface Digest {
  low: number
  high: number
}

const bucketCountMin = 4

/**
 * The keys of one slot: a hash table whose buckets are chains, by `SharedKey.next`. Among many keys, a request mostly waits for
 * memory. A `Map` reads more of it to find a key, and needs 46 bytes for each instead of 27.
 */
export class SlotKeys {
  size = 0
  /** Follows all changes since somebody has asked for it. */
  digest: Digest | undefined
  /** No key ends before this time. An index of all ends would need memory for each key. */
  firstEnd: number = Number.POSITIVE_INFINITY
  /** Their number is a power of two, at least `size`, and never falls. */
  #buckets: (SharedKey | undefined)[] = new Array(bucketCountMin).fill(undefined)
  readonly #seed: number

  /** Who knows `seed` can choose names that are all in one bucket. */
  constructor(seed: number, digest: Digest | undefined) {
    this.#seed = seed | 0
    this.digest = digest
  }

  get(name: string): SharedKey | undefined {
    let known = this.#buckets[this.#bucketOf(name)]
    while (known !== undefined && known.name !== name) known = known.next
    return known
  }

  /** No key with this name may be here. */
  add(known: SharedKey): void {
    if (++this.size > this.#buckets.length) this.#grow()
    this.#link(known)
  }

  /** The key must be here. */
  remove(known: SharedKey): void {
    const bucket = this.#bucketOf(known.name)
    let before = this.#buckets[bucket]
    if (before === known) this.#buckets[bucket] = known.next
    else {
      while (before !== undefined && before.next !== known) before = before.next
      present(before, 'a key that is removed is in its slot').next = known.next
    }
    this.size--
  }

  /**
   * Each key that stays while they are read comes once, in no particular order. When the table grows meanwhile, the keys of a
   * bucket only move by multiples of the earlier length.
   */
  *[Symbol.iterator](): Iterator<SharedKey> {
    const step = this.#buckets.length
    const found: SharedKey[] = []
    for (let first = 0; first < step; first++) {
      for (let bucket = first; bucket < this.#buckets.length; bucket += step) {
        for (let known = this.#buckets[bucket]; known !== undefined; known = known.next) found.push(known)
      }
      for (let known = found.pop(); known !== undefined; known = found.pop()) yield known
    }
  }

  #grow(): void {
    const chains = this.#buckets
    this.#buckets = new Array(2 * chains.length).fill(undefined)
    for (let known of chains) {
      while (known !== undefined) {
        const { next } = known
        this.#link(known)
        known = next
      }
    }
  }

  #link(known: SharedKey): void {
    const bucket = this.#bucketOf(known.name)
    known.next = this.#buckets[bucket]
    this.#buckets[bucket] = known
  }

  #bucketOf(name: string): number {
    return finish(mixText(this.#seed, name)) & (this.#buckets.length - 1)
  }
}
