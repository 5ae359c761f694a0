import type { Time } from '../../../base/io/index.ts'
import { formatId, type NodeId } from '../../../base/util/index.ts'
import type { GroupLimits } from '../contract/index.ts'
import type { MemberList } from './members.ts'
import { findMember } from './membership.ts'

/** What the catalog says about the groups beside group 0. */
export interface CatalogedGroups {
  /** Returns the groups from which a drain must move a replica of node `id`. */
  placedOn(id: NodeId): readonly number[]
  /** Whether a group may still count the vote of a member, although it needs no drain. */
  mayCountVote(id: NodeId): boolean
  /** Whether a group should give a learner its vote before group 0 does, and has not done so. */
  owesVote(id: NodeId): boolean
}

export interface MemberRemovalOptions {
  readonly time: Time
  readonly limits: GroupLimits
  /** Undefined if the node has no other groups. */
  readonly cataloged?: (() => CatalogedGroups | undefined) | undefined
}

/** Election timeouts without a request after which a removal is cancelled. The caller repeats its request with every tick. */
const abandonedTimeouts = 1
/** Replaces `abandonedTimeouts` while replicas move away from the member, so that the moves outlast a pause between two calls. */
const abandonedDrainTimeouts = 10

/**
 * On the leader of group 0: decides when the other groups can do without a member. A removed member may stop at once, and a group
 * that still counts its vote may then be unable to change its own voters.
 *
 * So the member list first marks the member as being removed. Placement then moves the groups to other voters. The
 * mark ends when the removal is no longer requested.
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

  /** Returns why the member must stay for now, or undefined. */
  obstacle(list: MemberList, id: NodeId): string | undefined {
    const groups = this.#options.cataloged?.()
    const placed = groups?.placedOn(id).length ?? 0
    if (placed > 0) {
      const name = findMember(list, id)?.name || formatId(id)
      return `${name} still holds replicas of ${placed} groups. Run \`quorate members drain ${name}\` first`
    }
    return mayVote(list, id) && groups?.mayCountVote(id) === true
      ? 'the other groups have to change their voters first'
      : undefined
  }
}

/** Whether another group may give the member a vote. A member that has never run cannot have caught up, so it gets none. */
function mayVote(list: MemberList, id: NodeId): boolean {
  const member = findMember(list, id)
  return member !== undefined && (!member.isLearner || (member.promoteWhenReady && member.directoryId !== 0n))
}
