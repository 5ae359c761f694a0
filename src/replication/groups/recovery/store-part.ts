import type { Logger } from '../../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type { CheckedBackend } from '../../tables/index.ts'
import type { StoredPart } from '../../wal/index.ts'
import type { StoredStateMachine } from '../contract/index.ts'
import type { ReplicatedGroup } from '../replica/index.ts'
import { hasOtherVoters } from './open-log.ts'

export interface StorePartOptions {
  readonly logger: Logger
  readonly dataDirectory: string
  readonly backend: CheckedBackend
  readonly machine: Pick<StoredStateMachine<unknown>, 'scrub'>
  readonly group: Pick<ReplicatedGroup<unknown>, 'nodeId' | 'raftView' | 'discardState' | 'fail'>
}

/**
 * Gives up the state of group 0 when a read or the scrub finds its store damaged. Returns the store as a part for the scrub.
 */
export function watchStore({ logger, dataDirectory, backend, machine, group }: StorePartOptions): StoredPart {
  const path = `${dataDirectory}/store`
  // All reads during a repair fail with this code, which makes clients try another member.
  const refusal = new QuorateError('leader-changed', 'the store of this member is damaged')
  const giveUp = (cause: string): QuorateError => {
    logger.log('error', 'store-differs', { path, cause })
    // The snapshots of this node may lack a row that the store has lost, so the state of another one is better than a rebuild.
    if (hasOtherVoters(group.raftView.configuration, group.nodeId)) group.discardState(cause)
    else group.fail(new QuorateError('disk-failed', `${path}: ${cause}. The next start rebuilds it.`))
    return refusal
  }
  backend.onDamage = giveUp
  return {
    name: path,
    async check(pace) {
      try {
        if (await isIntact(machine.scrub(), pace)) return 'intact'
        giveUp('the rows of the store differ from those that were written')
      } catch (error) {
        if (error !== refusal) throw error
      }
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
