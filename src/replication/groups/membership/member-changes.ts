import { sleep } from '../../../base/io/index.ts'
import type { WriteGuard } from '../../../base/outages/index.ts'
import {
  assert,
  type ClusterId,
  equalBytes,
  formatId,
  isQuorateError,
  type NodeId,
  QuorateError,
} from '../../../base/util/index.ts'
import type { RaftNode } from '../../raft/index.ts'
import type { AppliedWaiters } from '../calls/index.ts'
import {
  type CallOptions,
  leaderWaitError,
  type Member,
  notLeaderError,
  stoppedError,
  unknownOutcome,
  type WriteOptions,
} from '../contract/index.ts'
import type { AppliedMembers } from './applied-members.ts'
import { checkMemberChange } from './invariants.ts'
import { MemberRemoval, type MemberRemovalOptions } from './member-removal.ts'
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
  isResponsive,
  type MembershipRequest,
  type MembershipView,
  type PublishedFacts,
  readyToPromote,
  withoutRemoval,
} from './membership.ts'
import { hasMajority, type NeededMajority, neededMajority, noMajorityError } from './needed-majority.ts'

export interface MemberChangesOptions extends MemberRemovalOptions {
  readonly clusterId: ClusterId
  readonly raft: RaftNode
  readonly applied: AppliedMembers
  readonly waiters: AppliedWaiters
  appliedIndex(): number
  askLeader(request: Uint8Array, options: CallOptions): Promise<Uint8Array>
  readBarrier(options: CallOptions): Promise<void>
  /** Called when this leader has appended an entry, so that the group gets a turn. */
  proposed(): void
  isStopped(): boolean
  failed(error: unknown): void
}

/** The time for storing the entry that proves a majority, in election timeouts. A voter with a stuck disk misses it. */
const storingTimeoutsMax = 3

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
  readonly #removal: MemberRemoval
  /** The callbacks that complete the pending calls which remove this member. */
  readonly #ownRemovals = new Set<() => void>()

  constructor(options: MemberChangesOptions) {
    this.#options = options
    this.#removal = new MemberRemoval(options)
  }

  // ---- on the node that a client asks ---------------------------------------------------------------------------

  async add(
    peerUrls: readonly string[],
    isLearner: boolean,
    options: WriteOptions,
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

  async remove(id: NodeId, options: WriteOptions): Promise<readonly Member[]> {
    await new Promise<void>((resolve, reject) => {
      if (id === this.#options.raft.id) this.#ownRemovals.add(resolve)
      this.#change({ kind: 'remove', id }, options)
        .then(resolve, reject)
        .finally(() => this.#ownRemovals.delete(resolve))
    })
    return this.members().filter((member) => member.id !== id)
  }

  /**
   * Called when a peer has applied the removal of this member, which may never hear of that commit. Completes the calls that
   * asked for the removal here, and returns whether there were any.
   */
  confirmOwnRemoval(): boolean {
    const calls = [...this.#ownRemovals]
    this.#ownRemovals.clear()
    for (const complete of calls) complete()
    return calls.length > 0
  }

  async update(id: NodeId, peerUrls: readonly string[], options: WriteOptions): Promise<readonly Member[]> {
    await this.#change({ kind: 'update', id, peerUrls }, options)
    return this.members()
  }

  async promote(id: NodeId, options: WriteOptions): Promise<readonly Member[]> {
    await this.#change({ kind: 'promote', id }, options)
    return this.members()
  }

  async publish(id: NodeId, facts: PublishedFacts, options: CallOptions): Promise<void> {
    await this.#change({ kind: 'publish', id, ...facts }, options)
  }

  async raiseVersion(version: number, options: CallOptions): Promise<void> {
    if (this.#options.applied.list.clusterVersion < version)
      await this.#change({ kind: 'raise', version }, options)
  }

  members(): readonly Member[] {
    return publicMembers(this.#options.applied.configuration)
  }

  async #change(request: MembershipRequest, options: WriteOptions): Promise<void> {
    const { time, waiters } = this.#options
    if (this.#options.isStopped()) throw stoppedError()
    const deadlineMs = time.monotonicMs() + options.timeoutMs
    const index = await this.#sendToLeader(request, deadlineMs, options.guard)
    const timeoutMs = Math.max(1, deadlineMs - time.monotonicMs())
    await waiters.waitForEnd(() => this.#isComplete(request, index), { timeoutMs })
  }

  /**
   * Retries the request until a leader responds, and returns the index from which the change can be complete.
   *
   * A lost leader may have started the change. The next leader then finds it in effect, or starts it again. It can also
   * refuse the retry because of the change itself, such as the removal of a member that is already removed.
   */
  async #sendToLeader(request: MembershipRequest, deadlineMs: number, guard?: WriteGuard): Promise<number> {
    const { time, limits, applied } = this.#options
    const bytes = encodeMembershipRequest(request)
    let mayHaveStarted = false
    for (;;) {
      if (guard !== undefined) {
        await guard.admit().catch((error: QuorateError) => {
          throw mayHaveStarted ? unknownOutcome(error) : error
        })
      }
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
          // A refused retry says nothing about the attempt that may have started before.
          if (isQuorateError(error, 'overloaded')) throw unknownOutcome(error)
        }
        if (!isQuorateError(error, ...temporaryErrors)) throw error
        if (time.monotonicMs() + limits.tickMs >= deadlineMs) {
          if (mayHaveStarted) throw unknownOutcome(error)
          throw isQuorateError(error, 'change-in-progress') ? error : leaderWaitError()
        }
        await sleep(time, limits.tickMs)
        guard?.delay()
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
  async handleRequest(bytes: Uint8Array): Promise<Uint8Array> {
    const request = decodeMembershipRequest(bytes)
    const start = (): Promise<void> => this.#startChange(request)
    await (request.kind === 'remove' ? this.#removal.requested(this.#options.raft.term, start) : start())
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
    if (request.kind === 'promote' && this.#options.cataloged?.()?.owesVote(request.id) === true)
      this.#prepare(list, beforePromotion(list, request.id), 'the other groups have to give it a vote first')
    const needed = neededMajority(list, request)
    if (needed !== undefined) await this.#proveMajority(list, request, needed)
    if (!equalBytes(raft.configuration.context, context)) {
      throw new QuorateError('change-in-progress', 'another change was faster')
    }
    if (request.kind === 'remove') {
      const reason = this.#removal.obstacle(list, request.id)
      if (reason !== undefined) this.#prepare(list, beforeRemoval(list, request.id), reason)
    }
    this.#propose(changeMemberList(list, request, this.view))
  }

  /**
   * Proposes `prepared`, a list that tells the other groups to change first, and throws `change-in-progress`. The caller retries
   * until they have changed.
   */
  #prepare(list: MemberList, prepared: MemberList, reason: string): never {
    if (!equalBytes(encodeMemberList(prepared), encodeMemberList(list))) this.#propose(prepared)
    throw new QuorateError('change-in-progress', reason)
  }

  /** Called at each tick. Gives a member its votes back if its removal is no longer requested. */
  cancelAbandonedRemoval(): void {
    const { raft, applied } = this.#options
    const marked = applied.list.members.find(({ isBeingRemoved }) => isBeingRemoved === true)
    if (marked !== undefined && this.#removal.isAbandoned(marked.id, raft.term))
      this.#proposeAtTick(withoutRemoval(applied.list))
  }

  /**
   * Proposes `list`, a change of the applied list, unless a newer list is in the log. If raft refuses, as during a transfer of
   * the leadership, a later tick tries again.
   */
  #proposeAtTick(list: MemberList): void {
    const { raft, applied } = this.#options
    const { outgoing, context } = raft.configuration
    if (outgoing.length > 0 || !equalBytes(context, applied.configuration.context)) return
    checkMemberChange(applied.list, list)
    raft.proposeConfiguration(configurationOf(list))
  }

  /** Adds an empty entry and waits until enough voters have stored it. Rejects if they do not. */
  async #proveMajority(list: MemberList, request: MembershipRequest, needed: NeededMajority): Promise<void> {
    const { raft, time, limits, waiters } = this.#options
    const electionMs = limits.tickMs * limits.electionTicks
    const deadlineMs = time.monotonicMs() + storingTimeoutsMax * electionMs
    const index = this.#proposeNoop()
    const hasStored = (id: NodeId): boolean => this.#storedIndex(id) >= index
    const mayStore = (id: NodeId): boolean => hasStored(id) || id === raft.id || isResponsive(id, this.view)
    const isProven = (): boolean => hasMajority(needed, hasStored)
    const isHopeless = (): boolean => time.monotonicMs() >= deadlineMs || !hasMajority(needed, mayStore)
    const isDecided = (): boolean => raft.role !== 'leader' || isProven() || isHopeless()
    await waiters.wait(isDecided, { timeoutMs: 2 * storingTimeoutsMax * electionMs })
    if (raft.role !== 'leader') throw notLeaderError(raft.leader)
    if (isProven()) return
    // The wait ends at once if too many voters are silent. The others have then had no time to respond, and are not named.
    const counts = hasMajority(needed, mayStore) ? hasStored : mayStore
    const missing = needed.voters.filter((id) => !counts(id))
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
    checkMemberChange(decodeMemberList(raft.configuration.context), list)
    const { voters, learners, context } = configurationOf(list)
    const result = raft.proposeConfiguration({ voters, learners, context })
    this.#options.proposed()
    if (result.ok) return
    if (result.reason === 'not-leader') throw notLeaderError(raft.leader)
    throw new QuorateError('change-in-progress', `members cannot be changed now: ${result.reason}`)
  }
}
