import { StringMap } from '../../base/util/index.ts'
import type { Budget } from './limits.ts'

/** A map stops the program while it grows, for a time that depends on its size. So later entries spread over many maps. */
const firstCountMax = 16_384
const shardCount = 256
/** The choice of a shard depends on this many bytes at each end of an identity. */
const hashedBytes = 32
/** The memory of an entry without the bytes of its identity. */
const entryBytes = 72

/** A map from the results of `identityOf`, which counts its memory, and never takes long to grow. */
export class IdentityMap<Item extends NonNullable<unknown>> {
  readonly #first = new StringMap<Item>()
  readonly #budget: Budget
  #shards: StringMap<Item>[] | undefined
  size = 0

  constructor(budget: Budget) {
    this.#budget = budget
  }

  get(identity: string): Item | undefined {
    return this.#first.get(identity) ?? this.#shards?.[shardOf(identity)]?.get(identity)
  }

  /** The identity must be new. */
  add(identity: string, item: Item): void {
    this.#budget.hold(entryBytes + identity.length)
    this.#budget.pace(4)
    if (++this.size > firstCountMax)
      this.#shards ??= Array.from({ length: shardCount }, () => new StringMap())
    const map = this.#shards?.[shardOf(identity)] ?? this.#first
    map.set(identity, item)
  }
}

function shardOf(identity: string): number {
  let hash = 0
  for (let at = 0; at < identity.length; at++) {
    if (at === hashedBytes) at = Math.max(at, identity.length - hashedBytes)
    hash = Math.imul(hash ^ identity.charCodeAt(at), 0x01000193)
  }
  return (hash >>> 16) % shardCount
}
