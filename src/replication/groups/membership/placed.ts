import { ByteReader, ByteWriter, type NodeId } from '../../../base/util/index.ts'
import type { Configuration, ConfigurationChange, RaftNode } from '../../raft/index.ts'
import type { GroupReplicas } from '../contract/index.ts'

/**
 * The rules for the voters of a group other than group 0, which the catalog names. The context of its configuration is
 * `u8 128 | varint epoch`, so a leader with an older catalog cannot undo a move.
 */

/** The voters that a group should have. Each change of them raises the epoch, which starts at 1. */
export interface WantedVoters {
  readonly epoch: number
  readonly voters: readonly NodeId[]
  /** Nodes that keep a replica without a vote, unless they are among the voters. They change within an epoch. Default: none. */
  readonly learners?: readonly NodeId[]
  /** During a move: the nodes that may have had a replica before. */
  readonly former?: readonly NodeId[] | undefined
  /** During a move: the nodes that are processes of the member to which this node belongs. They fail together. Default: none. */
  readonly siblings?: readonly NodeId[]
}

/** The replicas as their leader sees them. */
export interface PeerReadiness {
  readonly self: NodeId
  isCaughtUp(id: NodeId): boolean
}

/**
 * The first byte of the context of a placed group. It is above all versions of the member list, which is the context in group 0.
 */
const placedMark = 128

/** Returns the epoch in the context of a configuration. 0: the group has not carried out a placement yet. */
export function epochOf(context: Uint8Array): number {
  return context[0] === placedMark ? new ByteReader(context, 1).varint() : 0
}

export function contextOf(epoch: number): Uint8Array {
  const writer = new ByteWriter()
  writer.u8(placedMark)
  writer.varint(epoch)
  return writer.copy()
}

/**
 * The next change towards `wanted`. Undefined: the group has these voters, or must wait.
 *
 * New replicas start as learners. When all have caught up, one joint change swaps them in, so the group never has fewer copies
 * than before or after the move. A leader that leaves keeps its vote through that change. It can then hand over to any of the new
 * voters, and learns the outcome of what it has proposed.
 *
 * A leader that its sibling replaces does not keep its vote: their machine would have two of four votes, and the group would stop
 * with it. That leader hands over to a voter that stays, which then makes the change.
 */
export function nextMove(
  current: Configuration,
  wanted: WantedVoters,
  { self, isCaughtUp }: PeerReadiness,
): ConfigurationChange | undefined {
  const epoch = epochOf(current.context)
  if (current.outgoing.length > 0 || wanted.epoch < epoch || wanted.voters.length === 0) return undefined
  const added = wanted.voters.filter((id) => !current.voters.includes(id))
  const isReady =
    (added.length === 0 || epoch === wanted.epoch) &&
    added.every((id) => current.learners.includes(id) && isCaughtUp(id)) &&
    2 * wanted.voters.filter(isCaughtUp).length > wanted.voters.length
  const handsOverFirst =
    added.length < wanted.voters.length && added.some((id) => wanted.siblings?.includes(id))
  const kept = added.length === 0 || wanted.voters.includes(self) || handsOverFirst ? [] : [self]
  const voters = isReady ? [...wanted.voters, ...kept] : current.voters
  const learners = [...new Set([...added, ...(wanted.learners ?? [])])].filter((id) => !voters.includes(id))
  const isSame = isSameSet(voters, current.voters) && isSameSet(learners, current.learners)
  return isSame && epoch === wanted.epoch ? undefined : { voters, learners, context: contextOf(wanted.epoch) }
}

/** Returns the newest configuration as `GroupReplicas`. `appliedIndex` is the index of the last applied configuration. */
export function replicasOf(
  { configuration, configurations }: RaftNode,
  appliedIndex: number,
  copiedBytes: number,
): GroupReplicas {
  const { voters, outgoing, learners, context } = configuration
  return {
    epoch: epochOf(context),
    voters: outgoing.length === 0 ? voters : [...new Set([...voters, ...outgoing])],
    learners,
    copiedBytes,
    isSettled: outgoing.length === 0 && (configurations.at(-1)?.index ?? 0) <= appliedIndex,
  }
}

export function isSameSet(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((id) => right.includes(id))
}
