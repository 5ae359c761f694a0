import { isQuorateError, SeededRandom } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import type { Applied } from '../../etcd/mvcc/index.ts'
import { serveRedis } from '../../redis-leaderless/service/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import type { Scheduler } from './scheduler.ts'
import type { ServerSetup } from './server-interface.ts'
import type { MachineClock } from './time.ts'

export const redisPort = 6379
const startMs = 1_700_000_000_000
/** The time service of the machines is as exact as this. */
const clockErrorMsMax = 100
/** Jumps of wall clocks are smaller by this factor: members refuse the data of one that is a minute ahead. */
const jumpShare = 1 / 3_600

interface SharedParts {
  readonly node: QuorateNode<Applied>
  readonly catalog: Catalog
  readonly rpc: NodeRpc
}

/** Serves Redis clients on every server of a run, with clocks as such a cluster needs them. */
export class SharedServers {
  /** Whether the servers of this run serve Redis clients at all. */
  areUsed = false
  /** How many servers keep each key. */
  readonly kept: number | 'all'
  readonly #scheduler: Scheduler
  readonly #random = new SeededRandom(1)

  constructor(scheduler: Scheduler, kept: number | 'all' = 'all') {
    this.kept = kept
    this.#scheduler = scheduler
  }

  start(
    { node, catalog, rpc }: SharedParts,
    { world, logger, self }: ServerSetup,
  ): { stop(): Promise<void> } {
    this.areUsed = true
    const config = {
      redisAddresses: [{ host: self.host, port: redisPort }],
      isRedisRequired: true,
      redisCopies: { reads: 'one', writes: 'one', kept: this.kept },
      zone: '',
    } as const
    let stop = (): Promise<void> => Promise.resolve()
    const monitor = { dataProblems: () => [] }
    // In the background: group 0 serves already, and the checkers must see it.
    serveRedis(config, { ...world, logger }, { node, catalog, rpc, monitor }).then(
      (served) => {
        stop = () => served.stop()
      },
      (error: unknown) => {
        if (!isQuorateError(error, 'stopped')) node.fail(error)
      },
    )
    return { stop: () => stop() }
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
