import {
  ByteReader,
  ByteWriter,
  formatId,
  isQuorateError,
  type NodeId,
  noNode,
  present,
} from '../../../base/util/index.ts'
import { type Configuration, isAsComplete, type LostEnd } from '../../raft/index.ts'
import type { RpcEndpoint } from '../calls/index.ts'
import { termsAhead } from '../directory/index.ts'
import { epochOf } from '../membership/index.ts'
import type { GroupContext } from './group-context.ts'

export interface StrandedOptions extends Omit<GroupContext<unknown>, 'group'> {
  readonly rpc: RpcEndpoint
}

interface LogEnds {
  readonly id: NodeId
  readonly hasLeader: boolean
  readonly end: LostEnd
  /** The end of the log that the replica had before a drop, or before damage. */
  readonly former: LostEnd
}

/**
 * The tag of the request for the end of a log: `u8 129`, answered with `u8 has a leader | end | former end`, each end as
 * `u53 term | u53 index`.
 */
export const logEndRequest = 129
/**
 * How often the optional nodes are asked before the replica acts without them. A node without a replica does not answer, but
 * neither does one that is still connecting.
 */
const optionalRounds = 4

/**
 * Helps a replica that can get no leader by waiting. It asks the other replicas where their logs end, and acts only when all have
 * answered.
 *
 * - After `--force-new-cluster`, the majority of a placed group may be on removed nodes, which never return. The most complete
 *   survivor then continues with the others. That may be a data node, which has no flag to tell it. The new catalog may have
 *   missed a move, so all other nodes are asked too: a later replica on one of them counts if it answers.
 * - A node that started from an old copy of its disk votes for the most complete of all logs. No other has more. Without this, a
 *   cluster whose disks were all restored would never elect a leader.
 */
export class Stranded {
  readonly #options: StrandedOptions
  #ticks = 0
  #isAsking = false
  /** How often the needed nodes have answered since this replica last had a leader. */
  #rounds = 0

  constructor(options: StrandedOptions) {
    this.#options = options
  }

  tick(): void {
    const { raft, limits, host, placement, removed, nodes } = this.#options
    this.#ticks = raft.leader === noNode && !this.#isAsking ? this.#ticks + 1 : 0
    if (raft.leader !== noNode) this.#rounds = 0
    if (this.#ticks < limits.electionTicks) return
    this.#ticks = 0
    const { configuration } = raft
    const { voters, outgoing, learners } = configuration
    const gone = removed()
    const others = (ids: readonly NodeId[]): NodeId[] =>
      [...new Set(ids)].filter((id) => id !== raft.id && !gone.includes(id))
    const placed = placement()
    if (placed !== undefined && hasLostMajority(configuration, gone)) {
      const holders = [...placed.voters, ...(placed.former ?? [])]
      if (!holders.includes(raft.id) && epochOf(configuration.context) <= placed.epoch) return
      const needed = others([...voters, ...outgoing, ...learners, ...holders])
      const optional = others(nodes()).filter((id) => !needed.includes(id))
      this.#ask({ needed, optional }, (ends) => {
        if (optional.length > 0 && ++this.#rounds < optionalRounds) return
        if (raft.configuration === configuration) this.#continue(ends, others([...voters, ...outgoing]))
      })
    } else if (host.isOldCopy && raft.hasLostEntries && voters.length > 0) {
      this.#ask({ needed: others([...voters, ...outgoing]), optional: [] }, (ends) => {
        raft.boundLoss(
          mostComplete([this.#end, this.#formerEnd, ...ends.flatMap(({ end, former }) => [end, former])]),
        )
      })
    }
  }

  respond(): Uint8Array {
    const { raft } = this.#options
    const writer = new ByteWriter(33)
    writer.u8(raft.leader === noNode ? 0 : 1)
    for (const { term, index } of [this.#end, this.#formerEnd]) {
      writer.u53(term)
      writer.u53(index)
    }
    return writer.copy()
  }

  get #end(): LostEnd {
    const { raft } = this.#options
    return present(raft.endAt(raft.lastIndex), 'the end of the log is in memory')
  }

  get #formerEnd(): LostEnd {
    const { raft, restore } = this.#options
    return mostComplete([restore.droppedEnd, raft.hasLostEntries ? restore.lostEnd : undefined])
  }

  #continue(ends: readonly LogEnds[], survivors: readonly NodeId[]): void {
    const { raft, logger } = this.#options
    const own = this.#end
    const isAhead = ({ id, end }: LogEnds): boolean =>
      isAsComplete(own, end) && (!isAsComplete(end, own) || raft.id < id)
    if (!ends.every(isAhead)) return
    const voters = [raft.id, ...survivors]
    logger.log('warn', 'group-forced', { voters: voters.map(formatId).join(), lastIndex: own.index })
    raft.force(voters, raft.term + termsAhead)
  }

  /** Calls `act` in a turn, if all `needed` nodes have answered and nobody knows a leader. */
  #ask(
    { needed, optional }: Record<'needed' | 'optional', readonly NodeId[]>,
    act: (ends: readonly LogEnds[]) => void,
  ): void {
    const { raft, rpc, limits, event, failed } = this.#options
    const options = { timeoutMs: limits.tickMs * limits.electionTicks }
    const ask = async (id: NodeId): Promise<LogEnds> => {
      const reader = new ByteReader(await rpc.call(id, 'node', Uint8Array.of(logEndRequest), options))
      const readEnd = (): LostEnd => ({ term: reader.u53(), index: reader.u53() })
      return { id, hasLeader: reader.u8() !== 0, end: readEnd(), former: readEnd() }
    }
    const askOptional = (id: NodeId): Promise<LogEnds | []> =>
      ask(id).catch((error: unknown) => (isQuorateError(error) ? [] : Promise.reject(error)))
    this.#isAsking = true
    Promise.all([...needed.map(ask), ...optional.map(askOptional)])
      .then((answers) => answers.flat())
      .then((ends) =>
        event(() => {
          if (raft.leader === noNode && ends.every(({ hasLeader }) => !hasLeader)) act(ends)
        }),
      )
      .catch((error: unknown) => (isQuorateError(error) ? undefined : failed(error)))
      .finally(() => {
        this.#isAsking = false
      })
  }
}

function mostComplete(ends: readonly (LostEnd | undefined)[]): LostEnd {
  let most = { term: 0, index: 0 }
  for (const end of ends) if (end !== undefined && isAsComplete(end, most)) most = end
  return most
}

function hasLostMajority({ voters, outgoing }: Configuration, removed: readonly NodeId[]): boolean {
  return [voters, outgoing].some(
    (ids) => ids.length > 0 && 2 * ids.filter((id) => removed.includes(id)).length >= ids.length,
  )
}
