import type { Logger, Time } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'

export interface RenameGateOptions {
  readonly clusterVersion: Pick<Cluster['clusterVersion'], 'has' | 'reach'>
  readonly time: Time
  readonly logger: Logger
}

/** The first in which all replicas know the effect `rename`. */
const renameVersion = 6
const raiseEveryMs = 5_000

/** Returns `DatasetOwner.mayRename`. The version is raised only when a leader asks, because that ends the way back. */
export function renameGate({ clusterVersion, time, logger }: RenameGateOptions): () => boolean {
  let raisedMs = Number.NEGATIVE_INFINITY
  const raise = async (): Promise<void> => {
    // The caller is in the middle of a command.
    await time.yieldTurn()
    try {
      await clusterVersion.reach(renameVersion)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      logger.log('debug', 'version-not-raised', { cause: error.message })
    }
  }
  return () => {
    if (clusterVersion.has(renameVersion)) return true
    if (time.monotonicMs() - raisedMs < raiseEveryMs) return false
    raisedMs = time.monotonicMs()
    void raise()
    return false
  }
}
