import type { EvictionRequest } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'
import type { CurrentSettings } from './settings.ts'
import type { EvictionPolicy } from './settings-table.ts'

/** What the policies know about a key. */
export interface Candidate {
  readonly database: number
  readonly key: string
  readonly idleMs: number
  /** The logarithmic counter of LFU, from 0 to 255. */
  readonly frequency: number
  /** The key's expiry in Unix milliseconds, or Infinity if it has no TTL. */
  readonly expiresAt: number
}

type Traits = Omit<Candidate, 'database' | 'key'>

export type Among = 'all' | 'expiring'

/** Filters sampled keys before their names are copied, because that copy costs more than the rest of a sample. */
export type IsWanted = (traits: Traits) => boolean

/** The databases that share a limit. None of these calls counts as a use of a key. */
export interface EvictableData {
  usedBytes(): number
  /** Whether there is a key that may be evicted. */
  has(among: Among): boolean
  /** Returns about `count` random keys, or none if there are none. It may leave out the keys that `isWanted` rejects. */
  sample(among: Among, count: number, isWanted?: IsWanted): Steps<readonly Candidate[]>
  describe(database: number, key: string): Candidate | undefined
  evict(database: number, key: string): Steps<void>
}

interface Scored {
  readonly candidate: Candidate
  readonly score: number
}

/** How many of the best candidates are kept from earlier samples. Redis keeps 16, and a batch can use up as many again. */
const poolSize = 32
/**
 * Far above the limit, as after it was lowered,
 * one call of `evict` may stop after this many keys and leave the rest to later ones.
 */
const catchUpCountMax = 256
/** One sample serves up to this many evictions, because the cache misses of its keys can then overlap. */
const batchCountMax = 16
/** An eviction frees this share of the limit more than it must, up to `spareBytesMax`, so that most writes find room. */
const [spareShare, spareBytesMax] = [1 / 8_192, 4_096]
/** The cap on the idle time in an LFU score: 35 years. Idle times only order the keys of equal frequency. */
const idleMsMax = 2 ** 40

/** Chooses keys by sampling, as Redis does, and evicts them. */
export class Evictor {
  /** The candidates by rising score, so the best is last. A key can be in the pool twice. */
  #pool: Scored[] = []
  #policy: EvictionPolicy | undefined
  /** How many more evictions the last sample serves. */
  #sampledCount = 0
  /** The bytes that the last evicted key has freed, to estimate how many keys must go. */
  #keyBytes = Number.POSITIVE_INFINITY
  /** The size of the data after the last eviction. */
  #reachedBytes = Number.POSITIVE_INFINITY;

  /**
   * Evicts keys until the data fits, and returns their number. Far above the limit it stops earlier, but not before it has freed
   * what the writes since the last call have added. It also stops when `isOutdated` says that the settings have changed.
   */
  *evict(
    data: EvictableData,
    limitBytes: number,
    settings: Pick<CurrentSettings, 'policy' | 'samples'>,
    isOutdated: () => boolean = () => false,
  ): Steps<number> {
    const goalBytes = limitBytes - Math.floor(Math.max(0, Math.min(spareShare * limitBytes, spareBytesMax)))
    let count = 0
    let bytes = data.usedBytes()
    this.#sampledCount = 0
    while (
      bytes > (count === 0 ? limitBytes : goalBytes) &&
      (count < catchUpCountMax || bytes > this.#reachedBytes)
    ) {
      const dueCount = Math.floor((bytes - goalBytes) / this.#keyBytes)
      const chosen = yield* this.#choose(data, settings, Math.max(1, Math.min(dueCount, batchCountMax)))
      if (chosen === undefined || isOutdated()) break
      yield* data.evict(chosen.database, chosen.key)
      // A store that cannot write must not make this loop endless.
      if (data.describe(chosen.database, chosen.key) !== undefined) break
      count++
      this.#keyBytes = Math.max(1, bytes - data.usedBytes())
      if (count % batchCountMax === 0) yield
      bytes = data.usedBytes()
    }
    this.#reachedBytes = Math.max(data.usedBytes(), limitBytes)
    return count
  }

  *#choose(
    data: EvictableData,
    { policy, samples }: Pick<CurrentSettings, 'policy' | 'samples'>,
    batchCount: number,
  ): Steps<Candidate | undefined> {
    const among = amongOf(policy)
    if (among === undefined) return undefined
    const scoreOf = scorers[policy]
    if (scoreOf === undefined) return (yield* data.sample(among, 1))[0]
    if (policy !== this.#policy) this.#pool = []
    this.#policy = policy
    for (;;) {
      let sampled: readonly Candidate[] = []
      if (--this.#sampledCount <= 0 || this.#pool.length === 0) {
        this.#pool = this.#pool.slice(-poolSize)
        // A key that scores below the whole pool would hardly ever be evicted, so the sample may leave it out.
        const scoreMin = this.#pool[0]?.score ?? Number.NEGATIVE_INFINITY
        sampled = yield* data.sample(among, samples * batchCount, (traits) => scoreOf(traits) > scoreMin)
        if (sampled.length === 0 && this.#pool.length === 0) return undefined
        for (const candidate of sampled) this.#add({ candidate, score: scoreOf(candidate) })
        this.#sampledCount = batchCount
      }
      for (let best = this.#pool.pop(); best !== undefined; best = this.#pool.pop()) {
        if (sampled.includes(best.candidate)) return best.candidate
        // Since its sample, the key may have been used, deleted or made persistent.
        const now = data.describe(best.candidate.database, best.candidate.key)
        if (now === undefined || (among === 'expiring' && !Number.isFinite(now.expiresAt))) continue
        if (scoreOf(now) >= best.score) return now
      }
    }
  }

  /** Inserts a candidate into the pool by its score. Of equal candidates, the earlier one is evicted first. */
  #add(added: Scored): void {
    const pool = this.#pool
    let at = pool.length
    for (; at > 0 && (pool[at - 1] as Scored).score >= added.score; at--) pool[at] = pool[at - 1] as Scored
    pool[at] = added
  }
}

/** Returns how many of `count` samples each part gives. Each key has the same chance, whatever the size of its part. */
export function samplesByPart(keyCounts: readonly number[], count: number, random: () => number): number[] {
  const total = keyCounts.reduce((sum, keyCount) => sum + keyCount, 0)
  const counts = keyCounts.map((keyCount) => (keyCount === total && total > 0 ? count : 0))
  if (total === 0 || counts.includes(count)) return counts
  for (let left = count; left > 0; left--) {
    let part = 0
    for (let index = Math.floor(random() * total); index >= (keyCounts[part] as number); part++)
      index -= keyCounts[part] as number
    counts[part] = (counts[part] as number) + 1
  }
  return counts
}

/** Returns which keys a policy may evict, or undefined if it evicts none. */
export function amongOf(policy: EvictionPolicy): Among | undefined {
  if (policy === 'noeviction') return undefined
  return policy.startsWith('volatile') ? 'expiring' : 'all'
}

/** The score function of each policy. The key with the highest score is evicted first. The random policies have none. */
const scorers: Partial<Record<EvictionPolicy, (traits: Traits) => number>> = {
  'allkeys-lru': idleScoreOf,
  'volatile-lru': idleScoreOf,
  'allkeys-lfu': frequencyScoreOf,
  'volatile-lfu': frequencyScoreOf,
  'volatile-ttl': ({ expiresAt }) => -expiresAt,
}

function idleScoreOf({ idleMs }: Traits): number {
  return idleMs
}

function frequencyScoreOf({ idleMs, frequency }: Traits): number {
  return Math.min(idleMs, idleMsMax - 1) - frequency * idleMsMax
}

/** A shortage near its threshold comes and goes with garbage collection. It counts as over only after this long without one. */
const calmMs = 2_000

/**
 * Turns a shortage of the nodes' memory into a limit for the data. The data stops growing at once. It shrinks only as the budget
 * requests, because the shortage itself lasts until the next garbage collection, whatever was evicted.
 */
export class ShortageLimit {
  /** The limit for the data. Infinity if there has been no recent shortage. */
  bytes: number = Number.POSITIVE_INFINITY
  #untilMs = Number.NEGATIVE_INFINITY
  #followed: EvictionRequest | undefined

  update(isShort: boolean, request: EvictionRequest | undefined, usedBytes: number, nowMs: number): void {
    if (nowMs >= this.#untilMs) this.bytes = isShort ? usedBytes : Number.POSITIVE_INFINITY
    if (!isShort) return
    this.#untilMs = nowMs + calmMs
    if (request === undefined || request === this.#followed) return
    this.#followed = request
    this.bytes = Math.min(this.bytes, Math.floor(usedBytes * (1 - request.share)))
  }
}
