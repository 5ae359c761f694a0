import type { Time } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'
import type { Among, Candidate } from '../../redis/admin-rules/index.ts'
import type { DatabaseSize, MeasuredData } from '../../redis/admin-state/index.ts'
import type { CrdtKeyspace, KeyCounts, Lfu } from '../../redis/commands/index.ts'
import { type CrdtMap, slotCount } from '../../redis/crdt/index.ts'
import { KeyCount } from '../../redis/server/index.ts'

interface Replica {
  readonly data: CrdtMap
  readonly isAlone: boolean
  readonly isDiskFull: boolean
}

/**
 * A cursor that circles through the slots to sample keys. Keys are in slots by hash, so its order has nothing to do with their
 * use.
 */
interface Hand {
  slot: number
  pages: Iterator<readonly string[]>
  keys: string[]
}

const emptySlotsPerStep = 512

/**
 * The always-writable database, as eviction and INFO see it. Only a node without peers evicts: in a cluster, each node knows only
 * its own clients' use of a key, and could delete a lock without a majority.
 */
export class MeasuredReplica implements MeasuredData {
  readonly counts: KeyCounts
  removed: MeasuredData['removed'] = () => undefined
  readonly #keyCount: KeyCount
  readonly #replica: Replica
  readonly #keyspace: CrdtKeyspace
  readonly #hands: Readonly<Record<Among, Hand>> = { all: newHand(), expiring: newHand() }

  constructor(replica: Replica, keyspace: CrdtKeyspace, time: Time) {
    this.#keyCount = new KeyCount(
      () => keyspace.keyCount(),
      () => time.monotonicMs(),
    )
    this.counts = keyspace.counts
    keyspace.expired = (key) => this.removed(0, key, 'key')
    this.#replica = replica
    this.#keyspace = keyspace
  }

  usedBytes(): number {
    return this.#replica.data.usedBytes
  }

  has(among: Among): boolean {
    const { data, isAlone, isDiskFull } = this.#replica
    return isAlone && !isDiskFull && (among === 'all' ? data.usedBytes : data.expiringCount) > 0
  }

  *sample(among: Among, count: number): Steps<readonly Candidate[]> {
    const hand = this.#hands[among]
    const found: Candidate[] = []
    for (let slotsLeft = slotCount + 1; found.length < count && slotsLeft > 0;) {
      const key = hand.keys.pop()
      if (key !== undefined) {
        const candidate = this.describe(0, key)
        if (candidate !== undefined && (among === 'all' || Number.isFinite(candidate.expiresAt)))
          found.push(candidate)
        continue
      }
      const page = hand.pages.next()
      if (page.done !== true) hand.keys = [...page.value]
      else {
        hand.slot = (hand.slot + 1) % slotCount
        hand.pages = this.#replica.data.storedKeysOf(hand.slot, among)[Symbol.iterator]()
        slotsLeft--
      }
      if (page.done !== true || slotsLeft % emptySlotsPerStep === 0) yield
    }
    return found
  }

  describe(database: number, key: string): Candidate | undefined {
    const { type, expiresAt = Number.POSITIVE_INFINITY } = this.#replica.data.key(key) ?? {}
    if (type === undefined && !Number.isFinite(expiresAt)) return undefined
    return { database, key, expiresAt, ...this.#keyspace.uses.describe(key) }
  }

  *evict(_: number, key: string): Steps<void> {
    yield* this.#keyspace.evict(key)
    this.removed(0, key, 'evicted')
  }

  *sizes(): Steps<readonly DatabaseSize[]> {
    const { expiringCount } = this.#replica.data
    const keys = yield* this.#keyCount.read()
    return keys === 0 ? [] : [{ database: 0, keys, expiring: Math.min(keys, expiringCount) }]
  }

  countUses(lfu: Lfu | undefined): void {
    this.#keyspace.uses.lfu = lfu
  }
}

function newHand(): Hand {
  return { slot: 0, pages: [][Symbol.iterator](), keys: [] }
}
