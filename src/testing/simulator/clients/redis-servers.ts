import { SeededRandom } from '../../../base/util/index.ts'
import type { MachineClock, Scheduler } from '../environment/index.ts'

export const redisPort = 6379
const startMs = 1_700_000_000_000
/** The largest error of the machines' time service. */
export const clockErrorMsMax = 100
/** Jumps of wall clocks are scaled by this factor, because members refuse data from a clock that is a minute ahead. */
const jumpShare = 1 / 3_600

/** The Redis settings of all servers of a run, and wall clocks that are as exact as Redis data needs them. */
export class RedisServers {
  /** Whether the servers of this run serve Redis clients at all. */
  areUsed = false
  /** The flag `--redis-mode` of the servers that start from now on. */
  mode: 'consistent' | 'always-writable' | undefined
  readonly replicationFactor: number | 'all'
  readonly #scheduler: Scheduler
  readonly #random = new SeededRandom(1)

  constructor(scheduler: Scheduler, replicationFactor: number | 'all' = 'all', mode?: 'always-writable') {
    this.mode = mode
    this.replicationFactor = replicationFactor
    this.#scheduler = scheduler
  }

  /** Sets a wall clock right, as the time service of a machine does. */
  correct(clock: MachineClock): void {
    const errorMs = this.#random.between(-clockErrorMsMax, clockErrorMsMax)
    clock.setWall(startMs + this.#scheduler.now + errorMs)
  }

  jump(clock: MachineClock, byMs: number): void {
    clock.jumpWall(byMs * jumpShare)
  }
}
