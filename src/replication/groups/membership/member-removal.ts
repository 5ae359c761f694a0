import type { Time } from '../../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId, QuorateError } from '../../../base/util/index.ts'
import type { CallOptions, GroupLimits } from '../contract/index.ts'
import type { MemberList } from './members.ts'
import { findMember } from './membership.ts'

/** The voters of a group that follows the members of group 0, as far as the log of this node shows them, applied or not. */
export interface GroupVotes {
  /** The member votes, and no change of the participants is under way. */
  isVoter(id: NodeId): boolean
  /** The vote of the member counts, perhaps only until a change is complete. */
  hasVote(id: NodeId): boolean
  /** Resolves when this node has applied everything that the group had committed before. */
  readBarrier(options: CallOptions): Promise<void>
  /** Asks the leader of the group for `hasVote`. After false, a member that is being removed gets no vote there. */
  askForVote(id: NodeId, options: CallOptions): Promise<boolean>
}

/** What the catalog says about the groups beside group 0. */
export interface CatalogedGroups {
  isPlaced(group: number): boolean
  /** Returns the placed groups that have a replica on node `id`, or are moving there. */
  placedOn(id: NodeId): readonly number[]
  /** Whether a group follows the members of group 0, and has never run on this node. */
  hasUnstarted(): boolean
}

export interface MemberRemovalOptions {
  readonly time: Time
  readonly limits: GroupLimits
  /** The groups of this node that follow the members of group 0. */
  otherGroups(): readonly GroupVotes[]
  readonly cataloged?: (() => CatalogedGroups | undefined) | undefined
}

/** Election timeouts without a request after which a removal is cancelled. The caller repeats its request with every tick. */
const abandonedTimeouts = 1
/** Replaces `abandonedTimeouts` while replicas move away from the member, so that the moves outlast a pause between two calls. */
const abandonedDrainTimeouts = 10
const othersFirst = 'the other groups have to change their participants first'

/**
 * On the leader of group 0: decides when the other groups can do without a member. A removed member may stop at once, and a group
 * that still counts its vote may then be unable to change its own voters.
 *
 * So the member list first marks the member as being removed. The groups that follow the members take its vote away, and the
 * planner drains it. The mark ends when the removal is no longer requested.
 */
export class MemberRemoval {
  readonly #options: MemberRemovalOptions
  #requests = 0
  /** When the last request ended, and the term in which this node led then. */
  #last: { readonly term: number; readonly endedMs: number } | undefined

  constructor(options: MemberRemovalOptions) {
    this.#options = options
  }

  /** Runs `handle` for a request to remove a member. The removal does not count as abandoned meanwhile. */
  async requested(term: number, handle: () => Promise<void>): Promise<void> {
    this.#requests++
    try {
      await handle()
    } finally {
      this.#requests--
      this.#last = { term, endedMs: this.#options.time.monotonicMs() }
    }
  }

  /** Whether nobody requests the removal any more. Called at each tick while the member is marked. */
  isAbandoned(id: NodeId, term: number): boolean {
    const { time, limits, cataloged } = this.#options
    const nowMs = time.monotonicMs()
    if (this.#last?.term !== term) this.#last = { term, endedMs: nowMs }
    const isDraining = (cataloged?.()?.placedOn(id).length ?? 0) > 0
    const timeouts = isDraining ? abandonedDrainTimeouts : abandonedTimeouts
    return (
      this.#requests === 0 && nowMs - this.#last.endedMs > timeouts * limits.tickMs * limits.electionTicks
    )
  }

  /** Returns why the member must stay for now, as far as this node knows, or undefined. */
  obstacle(list: MemberList, id: NodeId): string | undefined {
    const { otherGroups, cataloged } = this.#options
    const placed = cataloged?.()?.placedOn(id).length ?? 0
    if (placed > 0) {
      const name = findMember(list, id)?.name || formatId(id)
      return `${name} still holds replicas of ${placed} groups. Run \`quorate members drain ${name}\` first`
    }
    if (otherGroups().some((group) => group.hasVote(id))) return othersFirst
    const isUnknown = mayVote(list, id) && cataloged?.()?.hasUnstarted() === true
    return isUnknown ? 'the leader has not started all groups' : undefined
  }

  /**
   * Like `obstacle`, but also asks the leaders of the other groups, where the member may have a vote that this node has not seen.
   * Error: `change-in-progress`.
   */
  async confirmedObstacle(list: MemberList, id: NodeId): Promise<string | undefined> {
    const { otherGroups, limits } = this.#options
    const groups = otherGroups()
    const known = this.obstacle(list, id)
    if (known !== undefined || groups.length === 0 || !mayVote(list, id)) return known
    const options = { timeoutMs: limits.tickMs * limits.electionTicks }
    try {
      if (findMember(list, id)?.isBeingRemoved !== true) return othersFirst
      const votes = await Promise.all(groups.map((group) => group.askForVote(id, options)))
      return votes.includes(true) ? othersFirst : undefined
    } catch (error) {
      if (!isQuorateError(error)) throw error
      const text = `the leader is not sure to be up to date in the other groups: ${error.message}`
      throw new QuorateError('change-in-progress', text)
    }
  }
}

/** Whether another group may give the member a vote. A member that has never run cannot have caught up, so it gets none. */
function mayVote(list: MemberList, id: NodeId): boolean {
  const member = findMember(list, id)
  return member !== undefined && (!member.isLearner || (member.promoteWhenReady && member.directoryId !== 0n))
}
