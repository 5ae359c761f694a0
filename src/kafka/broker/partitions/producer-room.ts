import type { Logger, Time } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import type { ClusterVersion } from '../../../cluster/nodes/index.ts'
import {
  type EventLog,
  type ProducerLoad,
  producersClusterVersion,
  producersMaxAt,
} from '../../state/index.ts'

interface ProducerRoomOptions {
  readonly time: Pick<Time, 'monotonicMs'>
  readonly logger: Logger
  readonly clusterVersion: Pick<ClusterVersion, 'has' | 'reach'>
}

type CountedLog = Pick<EventLog, 'producerLoad'>

/** A count visits every partition of a group. */
const countEveryMs = 1_000
const raiseEveryMs = 10_000

/**
 * Tells the appends of a leader how many producers a partition may have. The state cannot decide that by itself: replicas free
 * expired producers at different times, so their totals differ.
 *
 * Such appends need a newer cluster version. It is raised when a partition is about to need them, because that ends the way back
 * to an older release.
 */
export class ProducerRoom {
  readonly #options: ProducerRoomOptions
  readonly #counts = new WeakMap<CountedLog, { readonly load: ProducerLoad; readonly atMs: number }>()
  #raisedMs = Number.NEGATIVE_INFINITY

  constructor(options: ProducerRoomOptions) {
    this.#options = options
  }

  /** Returns `producersMax` for an append to `log`. Undefined while a node may run a release that does not know it. */
  limitIn(log: CountedLog): number | undefined {
    const load = this.#loadOf(log)
    if (this.#options.clusterVersion.has(producersClusterVersion)) return producersMaxAt(load)
    if (load.isCrowded) this.#raiseVersion()
    return undefined
  }

  #loadOf(log: CountedLog): ProducerLoad {
    const nowMs = this.#options.time.monotonicMs()
    const last = this.#counts.get(log)
    if (last !== undefined && nowMs - last.atMs < countEveryMs) return last.load
    const load = log.producerLoad()
    this.#counts.set(log, { load, atMs: nowMs })
    return load
  }

  #raiseVersion(): void {
    const { time, logger, clusterVersion } = this.#options
    if (time.monotonicMs() - this.#raisedMs < raiseEveryMs) return
    this.#raisedMs = time.monotonicMs()
    void clusterVersion.reach(producersClusterVersion).catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      logger.log('debug', 'version-not-raised', { cause: error.message })
    })
  }
}
