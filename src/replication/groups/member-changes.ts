import { sleep, type Time } from '../../base/io/index.ts'
import {
  assert,
  type ClusterId,
  equalBytes,
  formatId,
  isQuorateError,
  type NodeId,
  QuorateError,
} from '../../base/util/index.ts'
import type { RaftNode } from '../raft/index.ts'
import type { AppliedMembers } from './applied-members.ts'
import type { CallOptions, Member } from './contract.ts'
import {
  configurationOf,
  decodeMemberList,
  encodeMemberList,
  type MemberList,
  memberIdOf,
  publicMembers,
} from './members.ts'
import {
  beforePromotion,
  beforeRemoval,
  changeMemberList,
  decodeChangeResponse,
  decodeMembershipRequest,
  encodeChangeResponse,
  encodeMembershipRequest,
  includesChange,
  type MembershipRequest,
  type MembershipView,
  type PublishedFacts,
  readyToPromote,
  withoutRemoval,
  withVersion,
} from './membership.ts'
import { hasMajority, type NeededMajority, neededMajority, noMajorityError } from './needed-majority.ts'
import type { GroupLimits } from './options.ts'
import type { AppliedWaiters } from './readers.ts'
import { leaderWaitError, notLeaderError, stoppedError, unknownOutcome } from './refusals.ts'

export interface MemberChangesOptions {
  readonly clusterId: ClusterId
  readonly raft: RaftNode
  readonly time: Time
  readonly limits: GroupLimits
  readonly applied: AppliedMembers
  readonly waiters: AppliedWaiters
  appliedIndex(): number
  askLeader(request: Uint8Array, options: CallOptions): Promise<Uint8Array>
  readBarrier(options: CallOptions): Promise<void>
  /** This leader has a new entry, so the group needs a turn. */
  proposed(): void
  /** The other groups of this node. */
  otherGroups(): readonly GroupVotes[]
  isStopped(): boolean
  failed(error: unknown): void
}

/** Time to store the entry that proves a majority, in election timeouts. A voter with a stuck disk does not make it. */
const storingTimeoutsMax = 3
/** Election timeouts without another request after which a prepared removal is cancelled. */
const abandonedTimeouts = 10

/** The voters of another group, as far as the log of this node shows it, applied or not. */
export interface GroupVotes {
  /** The member votes, and no change of the participants is under way. */
  isVoter(id: NodeId): boolean
  /** The vote of the member counts, perhaps only until a change is complete. */
  hasVote(id: NodeId): boolean
  /** Resolves when this node has applied everything that the group had committed before. */
  readBarrier(options: CallOptions): Promise<void>
}

/** After these errors, the request is sent again until its deadline. */
const temporaryErrors = [
  'change-in-progress',
  'no-leader',
  'not-leader',
  'leader-changed',
  'timeout',
] as const

/**
 * Changes of the member list. This class has both sides of a change:
 * - The node that a client asks sends a request to the leader. It retries while there is no leader or another
 *   change is in progress. Then it waits until the change is complete and applied here.
 * - The leader checks the request, proves that a majority will remain (`needed-majority.ts`), and proposes a configuration.
 *
 * There is one change at a time. It starts only from an applied member list, because an uncommitted one may be discarded.
 */
export class MemberChanges {
  readonly #options: MemberChangesOptions
  /** This leader is promoting a learner that has caught up. */
  #isPromoting = false
  /** The last request to remove a member that has votes in other groups, and the term in which this node led then. */
  #removal: { readonly term: number; readonly requestedMs: number } | undefined

  constructor(options: MemberChangesOptions) {
    this.#options = options
  }

  // ---- on the node that a client asks ---------------------------------------------------------------------------

  async add(
    peerUrls: readonly string[],
    isLearner: boolean,
    options: CallOptions,
  ): Promise<{ added: Member; members: readonly Member[] }> {
    const { clusterId, time } = this.#options
    // The id of a removed member is never used again. The time makes the new id different, even with the same peer URLs.
    const salt = `${formatId(clusterId)} ${time.wallMs()}`
    await this.#change({ kind: 'add', peerUrls, isLearner, salt }, options)
    const members = this.members()
    const added = members.find(({ id }) => id === memberIdOf(peerUrls, salt))
    assert(added !== undefined, 'the list contains the added member')
    return { added, members }
  }

  async remove(id: NodeId, options: CallOptions): Promise<readonly Member[]> {
    await this.#change({ kind: 'remove', id }, options)
    return this.members()
  }

  async update(id: NodeId, peerUrls: readonly string[], options: CallOptions): Promise<readonly Member[]> {
    await this.#change({ kind: 'update', id, peerUrls }, options)
    return this.members()
  }

  async promote(id: NodeId, options: CallOptions): Promise<readonly Member[]> {
    await this.#change({ kind: 'promote', id }, options)
    return this.members()
  }

  async publish(id: NodeId, facts: PublishedFacts, options: CallOptions): Promise<void> {
    await this.#change({ kind: 'publish', id, ...facts }, options)
  }

  async raiseVersion(version: number, options: CallOptions): Promise<void> {
    const { applied } = this.#options
    if (applied.list.clusterVersion >= version) return
    await this.#options.readBarrier(options)
    // An older leader would not understand the request, so this node checks first.
    if (withVersion(applied.list, version) !== applied.list)
      await this.#change({ kind: 'raise', version }, options)
  }

  members(): readonly Member[] {
    return publicMembers(this.#options.applied.configuration)
  }

  async #change(request: MembershipRequest, options: CallOptions): Promise<void> {
    const { time, waiters } = this.#options
    if (this.#options.isStopped()) throw stoppedError()
    const deadlineMs = time.monotonicMs() + options.timeoutMs
    const index = await this.#sendToLeader(request, deadlineMs)
    const timeoutMs = Math.max(1, deadlineMs - time.monotonicMs())
    await waiters.waitForEnd(() => this.#isComplete(request, index), { timeoutMs })
  }

  /**
   * Retries the request until a leader responds, and returns the index from which the change can be complete.
   *
   * A lost leader may have started the change. The next leader then finds it in effect, or starts it again. It can also
   * refuse the retry because of the change itself, such as the removal of a member that is already removed.
   */
  async #sendToLeader(request: MembershipRequest, deadlineMs: number): Promise<number> {
    const { time, limits, applied } = this.#options
    const bytes = encodeMembershipRequest(request)
    let mayHaveStarted = false
    for (;;) {
      const timeoutMs = Math.max(1, deadlineMs - time.monotonicMs())
      try {
        return decodeChangeResponse(await this.#options.askLeader(bytes, { timeoutMs }))
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (isQuorateError(error, 'stopped')) throw unknownOutcome(error)
        if (isQuorateError(error, 'leader-changed', 'timeout')) mayHaveStarted = true
        else if (mayHaveStarted && !isQuorateError(error, ...temporaryErrors)) {
          await this.#options.readBarrier({ timeoutMs }).catch((reason: unknown) => {
            throw isQuorateError(reason) ? unknownOutcome(reason) : reason
          })
          if (includesChange(applied.list, request)) return this.#options.appliedIndex()
          // That says nothing about the change that was started before.
          if (isQuorateError(error, 'overloaded')) throw unknownOutcome(error)
        }
        if (!isQuorateError(error, ...temporaryErrors)) throw error
        if (time.monotonicMs() + limits.tickMs >= deadlineMs) {
          if (mayHaveStarted) throw unknownOutcome(error)
          throw isQuorateError(error, 'change-in-progress') ? error : leaderWaitError()
        }
        await sleep(time, limits.tickMs)
      }
    }
  }

  #isComplete(request: MembershipRequest, index: number): boolean {
    const { configuration, list } = this.#options.applied
    if (this.#options.appliedIndex() < index || configuration.outgoing.length > 0) return false
    return includesChange(list, request)
  }

  // ---- on the leader --------------------------------------------------------------------------------------------

  /**
   * Checks and proposes a change. The response has the last index of the log. The caller must apply the log up to there
   * before it checks whether the change is complete: an older member list may show the same result by chance.
   */
  async handleRequest(request: Uint8Array): Promise<Uint8Array> {
    await this.#startChange(decodeMembershipRequest(request))
    return encodeChangeResponse(this.#options.raft.lastIndex)
  }

  /** Called at each tick. Promotes a learner that was added as a voter and has caught up. */
  promoteReadyLearner(): void {
    const { learners, context } = this.#options.raft.configuration
    if (this.#isPromoting || learners.length === 0) return
    const ready = readyToPromote(decodeMemberList(context), this.view)
    if (ready === undefined) return
    this.#isPromoting = true
    this.#startChange({ kind: 'promote', id: ready })
      .catch((error: unknown) => {
        if (!isQuorateError(error)) this.#options.failed(error)
      })
      .finally(() => {
        this.#isPromoting = false
      })
  }

  async #startChange(request: MembershipRequest): Promise<void> {
    const { raft } = this.#options
    const list = this.#appliedMembers()
    const { context } = raft.configuration
    if (changeMemberList(list, request, this.view) === list) return
    const others = this.#options.otherGroups()
    if (request.kind === 'promote' && others.some((group) => !group.isVoter(request.id))) {
      this.#prepare(list, beforePromotion(list, request.id))
    }
    const needed = neededMajority(list, request)
    const hasVoteElsewhere = (): boolean =>
      request.kind === 'remove' && others.some((group) => group.hasVote(request.id))
    const hadVoteElsewhere = hasVoteElsewhere()
    if (request.kind === 'remove' && needed !== undefined && !hadVoteElsewhere) await this.#catchUp(others)
    if (needed !== undefined) await this.#proveMajority(list, request, needed)
    if (!equalBytes(raft.configuration.context, context)) {
      throw new QuorateError('change-in-progress', 'another change was faster')
    }
    if (request.kind === 'remove' && (hadVoteElsewhere || hasVoteElsewhere())) {
      // A removed member may stop at once, but the other groups may still need its vote to change their own voters.
      this.#removal = { term: raft.term, requestedMs: this.#options.time.monotonicMs() }
      this.#prepare(list, beforeRemoval(list, request.id))
    }
    this.#propose(changeMemberList(list, request, this.view))
  }

  /**
   * A voter of group 0 that has no vote in the log of another group may have got it in entries that this node lacks. This needs
   * only a majority of each group, as taking the vote away does.
   */
  async #catchUp(groups: readonly GroupVotes[]): Promise<void> {
    const { tickMs, electionTicks } = this.#options.limits
    try {
      await Promise.all(groups.map((group) => group.readBarrier({ timeoutMs: tickMs * electionTicks })))
    } catch (error) {
      if (!isQuorateError(error)) throw error
      const text = `the leader is not sure to be up to date in the other groups: ${error.message}`
      throw new QuorateError('change-in-progress', text)
    }
  }

  /** Tells the other groups to change first. The caller retries until they have. */
  #prepare(list: MemberList, prepared: MemberList): never {
    if (!equalBytes(encodeMemberList(prepared), encodeMemberList(list))) this.#propose(prepared)
    throw new QuorateError('change-in-progress', 'the other groups have to change their participants first')
  }

  /** Called at each tick. Gives a member its votes back if its removal is no longer requested. */
  cancelAbandonedRemoval(): void {
    const { raft, time, limits, otherGroups } = this.#options
    if (otherGroups().length === 0) return
    const list = decodeMemberList(raft.configuration.context)
    if (list.members.every(({ isBeingRemoved }) => isBeingRemoved !== true)) return
    const nowMs = time.monotonicMs()
    if (this.#removal?.term !== raft.term) this.#removal = { term: raft.term, requestedMs: nowMs }
    const isAbandoned =
      nowMs - this.#removal.requestedMs > abandonedTimeouts * limits.tickMs * limits.electionTicks
    if (isAbandoned && raft.configuration.outgoing.length === 0) this.#propose(withoutRemoval(list))
  }

  /** Adds an empty entry and waits until enough voters have stored it. Rejects if they do not. */
  async #proveMajority(list: MemberList, request: MembershipRequest, needed: NeededMajority): Promise<void> {
    const { raft, time, limits, waiters } = this.#options
    const electionMs = limits.tickMs * limits.electionTicks
    const deadlineMs = time.monotonicMs() + storingTimeoutsMax * electionMs
    const index = this.#proposeNoop()
    const hasStored = (id: NodeId): boolean => this.#storedIndex(id) >= index
    const mayStore = (id: NodeId): boolean => hasStored(id) || this.#isResponsive(id)
    const isProven = (): boolean => hasMajority(needed, hasStored)
    const isHopeless = (): boolean => time.monotonicMs() >= deadlineMs || !hasMajority(needed, mayStore)
    const isDecided = (): boolean => raft.role !== 'leader' || isProven() || isHopeless()
    await waiters.wait(isDecided, { timeoutMs: 2 * storingTimeoutsMax * electionMs })
    if (raft.role !== 'leader') throw notLeaderError(raft.leader)
    if (isProven()) return
    const missing = needed.voters.filter((id) => !hasStored(id))
    throw noMajorityError(list, request, needed, missing)
  }

  /**
   * The newest member list, which must be applied. An uncommitted list may be discarded, so it cannot show that a change is
   * already in effect or that a member does not exist.
   */
  #appliedMembers(): MemberList {
    const { raft, applied } = this.#options
    const { context } = raft.configuration
    if (!equalBytes(context, applied.configuration.context)) {
      throw new QuorateError('change-in-progress', 'the previous change is not applied yet')
    }
    return decodeMemberList(context)
  }

  /** The last index that this member has durably stored, as far as the leader knows. */
  #storedIndex(id: NodeId): number {
    const { raft } = this.#options
    return id === raft.id ? raft.durableIndex : (raft.progress().get(id)?.match ?? 0)
  }

  #isResponsive(id: NodeId): boolean {
    const { raft, limits } = this.#options
    return (
      id === raft.id ||
      (raft.progress().get(id)?.silentTicks ?? Number.POSITIVE_INFINITY) <= limits.electionTicks
    )
  }

  /** Returns the index of the new entry. */
  #proposeNoop(): number {
    const result = this.#options.raft.proposeNoop()
    this.#options.proposed()
    if (result.ok) return result.index
    throw new QuorateError('change-in-progress', `members cannot be changed now: ${result.reason}`)
  }

  get view(): MembershipView {
    const { raft, limits } = this.#options
    return {
      lastIndex: raft.lastIndex,
      progress: raft.progress(),
      silentTicksMax: limits.electionTicks,
      learnersMax: limits.learnersMax,
    }
  }

  #propose(list: MemberList): void {
    const { raft } = this.#options
    const { voters, learners, context } = configurationOf(list)
    const result = raft.proposeConfiguration({ voters, learners, context })
    this.#options.proposed()
    if (result.ok) return
    if (result.reason === 'not-leader') throw notLeaderError(raft.leader)
    throw new QuorateError('change-in-progress', `members cannot be changed now: ${result.reason}`)
  }
}
