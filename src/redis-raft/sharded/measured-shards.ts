import { type Steps, stepsOf } from '../../base/util/index.ts'
import { type Among, type Candidate, type IsWanted, samplesByPart } from '../../redis/admin-rules/index.ts'
import type { DatabaseSize, MeasuredData } from '../../redis/admin-state/index.ts'
import type { KeyCounts, Lfu } from '../../redis/commands/index.ts'
import type { Dataset } from '../../redis/dataset/index.ts'
import type { RedisGroup } from '../service/index.ts'

interface LocalShards {
  /** The shards with a replica on this node. */
  readonly held: ReadonlySet<RedisGroup>
  groupOfKey(key: string): RedisGroup | undefined
  /** A number in [0, 1). */
  random(): number
}

/**
 * The shards on this node, as eviction and INFO see them. All replicas count as used memory, so a failover changes nothing about
 * the limit. Keys are counted and evicted only in the shards that this node leads.
 */
export class MeasuredShards implements MeasuredData {
  readonly counts: KeyCounts = { hits: 0, misses: 0, expired: 0 }
  readonly sharesStrings = true
  /** Unused, because each shard reports its own removals, to its own log. */
  removed: MeasuredData['removed'] = () => undefined
  /** The last argument of `countUses`, for the replicas that start later. */
  lfu: Lfu | undefined
  readonly #shards: LocalShards

  constructor(shards: LocalShards) {
    this.#shards = shards
  }

  usedBytes(): number {
    let bytes = 0
    for (const { dataset } of this.#shards.held) bytes += dataset?.bytesOf(0) ?? 0
    return bytes
  }

  has(among: Among): boolean {
    return this.#led().some((dataset) => dataset.countOf(0, among) > 0)
  }

  sample(among: Among, count: number, isWanted?: IsWanted): Steps<readonly Candidate[]> {
    const led = this.#led()
    const keyCounts = led.map((dataset) => dataset.countOf(0, among))
    const counts = samplesByPart(keyCounts, count, () => this.#shards.random())
    return stepsOf(led.flatMap((dataset, at) => dataset.sample(0, among, counts[at] as number, isWanted)))
  }

  describe(database: number, key: string): Candidate | undefined {
    const group = this.#shards.groupOfKey(key)
    return group?.leadership() && group.replica.measured.describe(database, key)
  }

  *evict(_: number, key: string): Steps<void> {
    yield* this.#shards.groupOfKey(key)?.leadership()?.evict(key) ?? []
  }

  sizes(): Steps<readonly DatabaseSize[]> {
    const sum = (among: Among): number =>
      this.#led().reduce((all, dataset) => all + dataset.countOf(0, among), 0)
    const expiringHashes = this.#led().reduce((all, dataset) => all + dataset.expiringHashCount(0), 0)
    const size = { database: 0, keys: sum('all'), expiring: sum('expiring'), expiringHashes }
    return stepsOf(size.keys === 0 ? [] : [size])
  }

  countUses(lfu: Lfu | undefined): void {
    this.lfu = lfu
    for (const { replica } of this.#shards.held) replica.measured.countUses(lfu)
  }

  #led(): readonly Dataset[] {
    return [...this.#shards.held].flatMap((group) => (group.leadership() ? group.replica.dataset : []))
  }
}
