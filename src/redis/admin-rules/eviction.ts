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
  /** Infinity: it has no TTL. */
  readonly expiresAt: number
}

export type Among = 'all' | 'expiring'

/** The databases that share a limit. None of these calls counts as a use of a key. */
export interface EvictableData {
  usedBytes(): number
  /** Whether there is a key that may be evicted. */
  has(among: Among): boolean
  /** About `count` random keys. None only if there are none. */
  sample(among: Among, count: number): Steps<readonly Candidate[]>
  describe(database: number, key: string): Candidate | undefined
  evict(database: number, key: string): Steps<void>
}

interface Scored {
  readonly candidate: Candidate
  readonly score: number
}

/** The best candidates of earlier samples, as many as Redis keeps. */
const poolSize = 16
/** After a limit was lowered, a write evicts so many keys and leaves the rest to later ones. */
const catchUpCountMax = 256
/** 35 years. Idle times order the keys of equal frequency. */
const idleMsMax = 2 ** 40

/** Chooses keys by sampling, as Redis does, and evicts them. */
export class Evictor {
  /** The best one is last. */
  #pool: Scored[] = []
  #policy: EvictionPolicy | undefined
  /** The size of the data after the last eviction. */
  #reachedBytes = Number.POSITIVE_INFINITY;

  /**
   * Evicts keys until the data fits, and returns their number. Far above the limit it stops earlier, but not before it has freed
   * what the writes since the last call have added. It also stops when the limit and the settings no longer hold.
   */
  *evict(
    data: EvictableData,
    limitBytes: number,
    settings: Pick<CurrentSettings, 'policy' | 'samples'>,
    isOutdated: () => boolean = () => false,
  ): Steps<number> {
    let count = 0
    while (
      data.usedBytes() > limitBytes &&
      (count < catchUpCountMax || data.usedBytes() > this.#reachedBytes)
    ) {
      const chosen = yield* this.#choose(data, settings)
      if (chosen === undefined || isOutdated()) break
      yield* data.evict(chosen.database, chosen.key)
      // A store that cannot write must not make this loop endless.
      if (data.describe(chosen.database, chosen.key) !== undefined) break
      count++
      yield
    }
    this.#reachedBytes = Math.max(data.usedBytes(), limitBytes)
    return count
  }

  *#choose(
    data: EvictableData,
    { policy, samples }: Pick<CurrentSettings, 'policy' | 'samples'>,
  ): Steps<Candidate | undefined> {
    const among = amongOf(policy)
    if (among === undefined) return undefined
    if (policy.endsWith('-random')) return (yield* data.sample(among, 1))[0]
    if (policy !== this.#policy) this.#pool = []
    this.#policy = policy
    for (;;) {
      const sampled = yield* data.sample(among, samples)
      if (sampled.length === 0) return undefined
      for (const candidate of sampled) this.#add({ candidate, score: scoreOf(candidate, policy) })
      for (let best = this.#pool.pop(); best !== undefined; best = this.#pool.pop()) {
        if (sampled.includes(best.candidate)) return best.candidate
        // Since its sample, the key may have been used, deleted or made persistent.
        const now = data.describe(best.candidate.database, best.candidate.key)
        if (now === undefined || (among === 'expiring' && !Number.isFinite(now.expiresAt))) continue
        if (scoreOf(now, policy) >= best.score) return now
      }
    }
  }

  #add(added: Scored): void {
    const pool = this.#pool
    const { database, key } = added.candidate
    const known = pool.findIndex(({ candidate }) => candidate.key === key && candidate.database === database)
    if (known >= 0) pool.splice(known, 1)
    pool.splice(pool.findLastIndex(({ score }) => score < added.score) + 1, 0, added)
    if (pool.length > poolSize) pool.shift()
  }
}

/** The keys that a policy may evict. Undefined: none. */
export function amongOf(policy: EvictionPolicy): Among | undefined {
  if (policy === 'noeviction') return undefined
  return policy.startsWith('volatile') ? 'expiring' : 'all'
}

/** The key with the highest score goes first. */
function scoreOf({ idleMs, frequency, expiresAt }: Candidate, policy: EvictionPolicy): number {
  if (policy === 'volatile-ttl') return -expiresAt
  return policy.endsWith('-lfu') ? Math.min(idleMs, idleMsMax - 1) - frequency * idleMsMax : idleMs
}

/** A shortage at its level comes and goes with the garbage. It is over when it has stayed away this long. */
const calmMs = 2_000

/**
 * Turns a shortage of the nodes' memory into a limit for the data. The data stops growing at once. It shrinks only as the budget
 * requests, because the shortage itself lasts until the next garbage collection, whatever was evicted.
 */
export class ShortageLimit {
  /** Infinity: there has been no shortage of late. */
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
