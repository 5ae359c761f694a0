// What the Redis clients of a run do besides their usual calls.
import { SeededRandom } from '../../../base/util/index.ts'

/**
 * - `workers`: clients block, close and ask again (blocked-workers.ts).
 * - `eviction`: `maxmemory` changes under a cache (cache-user.ts).
 * - `functions`: libraries are replaced and called (function-user.ts).
 * - `freshness`: a client reads at one node after the other, right after a write or around an expiry (fresh-reader.ts).
 * - `renames`: a large key changes its name (rename-user.ts). Not beside `eviction`, which may take it.
 * - `documents`: the parts of a JSON document change (document-user.ts). Likewise not beside `eviction`.
 * - `search`: clients query indexes whose documents change (search-user.ts). Likewise not beside `eviction`.
 * - `conversion`: the always-writable database becomes consistent (redis-load.ts). All other extras need a consistent database.
 */
export type RedisExtra =
  'workers' | 'eviction' | 'functions' | 'freshness' | 'renames' | 'documents' | 'search' | 'conversion'

/** The options of a run that matter here. */
interface Run {
  readonly faults: readonly string[]
  readonly rot: boolean
  readonly members: boolean
  readonly healsMajority: boolean
  readonly redisClients?: number
  readonly consistentRedis?: boolean
  readonly redisCopies?: number | 'all'
}

const extrasStream = 0xe87a5
const consistentChances = {
  workers: 0.6,
  eviction: 0.25,
  functions: 0.3,
  freshness: 0.5,
  renames: 0.5,
  documents: 0.5,
  search: 0.4,
}
const conversionChance = 0.3
const calmChance = 0.3
/** Faults under which every replica keeps responding. */
const calmFaults = ['clockRate', 'wallJump', 'slowDisk'] as const

export function withRedisExtras<Options extends Run>(options: Options, seed: number): Options {
  const run = { ...options, redisExtras: [] }
  const random = new SeededRandom(seed ^ extrasStream)
  if (!run.redisClients) return run
  if (run.consistentRedis) {
    const drawn = Object.entries(consistentChances).filter(([, chance]) => random.chance(chance))
    return { ...run, redisExtras: drawn.map(([extra]) => extra) }
  }
  // A conversion needs every member.
  const whole = { ...run, members: false, healsMajority: false, rot: false }
  if (random.chance(conversionChance)) return { ...whole, redisExtras: ['conversion'] }
  return run.redisCopies !== 'all' && random.chance(calmChance) ? { ...whole, faults: calmFaults } : run
}

/** Whether no replica falls silent in this run, so that the clients of sharded data must always see their own writes. */
export function isCalm({ faults, rot, members, healsMajority }: Run): boolean {
  return (
    !rot && !members && !healsMajority && faults.every((kind) => calmFaults.some((calm) => calm === kind))
  )
}
