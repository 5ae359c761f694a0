import type { Logger } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { StoredPart } from '../wal/index.ts'
import type { ReplicatedGroup } from './group.ts'
import { hasOtherVoters } from './open-log.ts'
import type { StoredStateMachine } from './state-machine.ts'

export interface StorePartOptions {
  readonly logger: Logger
  readonly dataDirectory: string
  readonly machine: Pick<StoredStateMachine<unknown>, 'scrub'>
  readonly group: Pick<ReplicatedGroup<unknown>, 'nodeId' | 'raftView' | 'discardState' | 'fail'>
}

const cause = 'the rows of the store differ from those that were written'

/** The store of group 0, for the scrub. A read does not verify its row, so a damaged store must not stay in use. */
export function storePart({ logger, dataDirectory, machine, group }: StorePartOptions): StoredPart {
  const path = `${dataDirectory}/store`
  return {
    name: path,
    async check(pace) {
      if (await isIntact(machine.scrub(), pace)) return 'intact'
      logger.log('error', 'store-differs', { path })
      // The snapshots of this node may have copied the damage, so the state of another one is better than a rebuild.
      if (hasOtherVoters(group.raftView.configuration, group.nodeId)) group.discardState(cause)
      else group.fail(new QuorateError('disk-failed', `${path}: ${cause}. The next start rebuilds it.`))
      return 'damaged'
    },
  }
}

async function isIntact(
  slices: Generator<number, boolean, void>,
  pace: Parameters<StoredPart['check']>[0],
): Promise<boolean> {
  try {
    for (let slice = slices.next(); ; slice = slices.next()) {
      if (slice.done === true) return slice.value
      await pace(slice.value)
    }
  } catch (error) {
    if (isQuorateError(error, 'data-damaged')) return false
    throw error
  } finally {
    slices.return(true)
  }
}
