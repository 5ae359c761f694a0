/**
 * Restricts the votes of a node that cut a torn tail from its log at the start.
 * The node may have acknowledged the lost entries. Its vote could then elect a leader without them. So it votes only
 * for a log that is as complete as every log end it has seen since the start, and only after it has seen enough of
 * them: any entry that it helped to commit must be in one of those logs. When a whole cluster loses power, all nodes
 * show their log ends within two election timeouts.
 * The block has a time limit, because a node that has not shown its log may be gone for good. The tail is nearly always
 * one that was never acknowledged (docs/internals/design/consensus.md).
 */
import type { NodeId } from '../../base/util/index.ts'
import { hasQuorum, isOnlyVoter } from './configuration.ts'
import type { EntryId, LostEnd } from './contract.ts'
import { type Core, deliverableIndex, type VoteBlock } from './core.ts'

const blockedElectionTimeoutsMax = 10

/**
 * Whether this node may vote for a log that ends at `end`, its own or another, without losing entries that it may have
 * acknowledged.
 */
export function mayVoteFor(core: Core, end: EntryId): boolean {
  const { voteBlock, id, droppedEnd } = core
  // A node that missed the departure of this one still counts it as a voter, and may lack what this one helped to commit.
  if (droppedEnd !== undefined && !isAsComplete(end, droppedEnd)) return false
  if (core.lostEnd !== undefined && !isAsComplete(end, core.lostEnd)) return false
  if (voteBlock === undefined) return true
  const { logEnds } = voteBlock
  const { current } = core.configurations
  // A new node that lost its first entries does not know the voters.
  if (current.voters.length === 0) return false
  // No vote while this node and the voters whose log ends it has not seen are a quorum: they could have committed a lost entry.
  if (hasQuorum(current, (voter) => voter === id || !logEnds.has(voter))) return false
  for (const shown of logEnds.values()) if (!isAsComplete(end, shown)) return false
  return true
}

/** A vote request from `from` shows where its log ends. */
export function noteLogEnd(core: Core, from: NodeId, end: EntryId): void {
  core.voteBlock?.logEnds.set(from, end)
}

export function tickVoteBlock(core: Core): void {
  const { voteBlock } = core
  if (voteBlock === undefined) return
  voteBlock.ticks++
  liftVoteBlock(core, voteBlock)
}

/**
 * Ends the block when the durable log has passed the old end, when this node is the only voter, or when the time limit
 * is reached.
 */
export function liftVoteBlock(core: Core, voteBlock: VoteBlock): void {
  const isLate = voteBlock.ticks >= blockedElectionTimeoutsMax * core.options.electionTicks
  const isAlone = isOnlyVoter(core.configurations.current, core.id)
  if (isLate || isAlone || deliverableIndex(core) >= core.endBeforeCut) core.voteBlock = undefined
}

/** The log with the later last term is more complete. With equal terms it is the longer one. */
export function isAsComplete(end: LostEnd, other: LostEnd): boolean {
  return end.term > other.term || (end.term === other.term && end.index >= other.index)
}
