/** One group whose partitions the server assigns. */

import { assert, present } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import type { LeaveRequest, MemberRequest, RebalanceEvent } from './contract.ts'
import { assignors, defaultAssignor } from './epoch-assignor.ts'
import type {
  DescribedEpochGroup,
  EpochGroupLimits,
  EpochGroupSettings,
  EpochGroupState,
  EpochHeartbeatRequest,
  EpochHeartbeatResult,
  PartitionName,
  TopicTable,
} from './epoch-contract.ts'
import { advance, awayEpoch, type EpochMember } from './epoch-member.ts'
import { type EncodedMembers, encodeEpochGroup, type SavedEpochGroup } from './epoch-state-codec.ts'
import {
  createMember,
  describeTargets,
  describeTopics,
  isSameSubscription,
  sizeOf,
  subscribe,
  topicNamesOf,
} from './epoch-subscriptions.ts'
import {
  areDisjoint,
  areEqual,
  isSubset,
  noPartitions,
  type Partitions,
  partitionsOf,
  topicPartitionsOf,
} from './partition-sets.ts'
import { type Cause, causeOf, Rebalance } from './rebalance.ts'
import type { Saved, SaveQueue } from './save-queue.ts'
import { TopicMatches } from './topic-pattern.ts'

export interface EpochGroupEnvironment {
  readonly limits: EpochGroupLimits
  settingsOf(groupId: string): EpochGroupSettings
  /** The totals of all groups. */
  readonly totals: { bytes: number; members: number }
  log(event: RebalanceEvent): void
  readonly saves: SaveQueue
}

export type RespondToHeartbeat = (result: EpochHeartbeatResult) => void

/** The state of a member that is not saved. A new coordinator gives everyone the full time. */
interface Times {
  sessionEndMs: number
  /** The deadline for revoking partitions. Infinity: nothing to revoke. */
  revokeEndMs: number
}

/** The memory that one partition takes in the sets of targets, members and owners. */
const partitionBytes = 200

/**
 * A change of the members, of their subscriptions or of the topics begins a new epoch with a new target for each member.
 * Members reach it one by one, with their heartbeats, and keep working meanwhile.
 *
 * Invariants
 * 1. A partition is assigned to one member at a time, also across a change of the coordinator: a member gets it only after
 *    the last one has confirmed that it gave it up, has left, or was removed, and only when that is durable.
 * 2. The targets of an epoch are disjoint, and contain all partitions that someone wants.
 */
export class EpochGroup {
  readonly id: string
  readonly #environment: EpochGroupEnvironment
  readonly #members = new Map<string, EpochMember>()
  readonly #times = new Map<string, Times>()
  #targets = new Map<string, Partitions>()
  /** The member that owns a partition, or has yet to revoke it. */
  readonly #owners = new Map<PartitionName, string>()
  #epoch = 0
  /** The subscribed topics and their partition counts, as `describeTopics` gave them for the present targets. */
  #topicsKey = ''
  #topics: TopicTable | undefined
  #rebalance: Rebalance | undefined
  readonly #matches = new TopicMatches()
  readonly #encoded: EncodedMembers = new WeakMap()
  #bytes = 0
  #targetBytes = 0
  emptySinceMs: number
  /** The time at which `tick` must be called at the latest. It may be earlier than necessary. */
  wakeMs: number = Infinity

  constructor(id: string, environment: EpochGroupEnvironment, nowMs: number) {
    this.id = id
    this.#environment = environment
    this.emptySinceMs = nowMs
  }

  static restore(
    id: string,
    saved: SavedEpochGroup,
    environment: EpochGroupEnvironment,
    nowMs: number,
  ): EpochGroup {
    const group = new EpochGroup(id, environment, nowMs)
    group.#epoch = saved.epoch
    for (const { member, target } of saved.members) {
      group.#put(member)
      group.#targets.set(member.id, target)
      group.#renew(member, nowMs)
    }
    group.#weighTargets()
    group.#topicsKey = describeTargets(group.#targets.values())
    return group
  }

  get state(): EpochGroupState {
    if (this.#members.size === 0) return 'Empty'
    return this.#isSettled() ? 'Stable' : 'Reconciling'
  }

  /** Whether the group has never had a member. */
  get isUnused(): boolean {
    return this.#epoch === 0 && this.#members.size === 0
  }

  /** Handles a heartbeat. The caller has validated `request`, and has given a new member its id. */
  heartbeat(
    request: EpochHeartbeatRequest,
    topics: TopicTable,
    nowMs: number,
    respond: RespondToHeartbeat,
  ): void {
    const found = request.memberEpoch === 0 ? this.#joining(request) : this.#known(request)
    if ('errorCode' in found) {
      respond(found)
      return
    }
    if (request.memberEpoch < 0) {
      this.#leave(found, request.memberEpoch, topics, nowMs, respond)
      return
    }
    const before = this.#members.get(found.id)
    const member = subscribe(found, request)
    const refusal = this.#refusalOf(member, before, topics)
    if (refusal !== undefined) {
      respond(refusal)
      return
    }
    this.#put(member)
    const causes: Cause[] = []
    if (before === undefined) causes.push(causeOf(member, 'joined'))
    else if (!isSameSubscription(before, member)) causes.push(causeOf(member, 'changed its subscription'))
    this.#retarget(causes, topics, nowMs)
    const owned = request.topicPartitions === undefined ? undefined : partitionsOf(request.topicPartitions)
    const next = this.#advance(member, owned)
    this.#renew(next, nowMs)
    // The response has the assignment for a client that has lost a response (it has an old epoch), and for one that sends all
    // fields.
    const isRetry = request.memberEpoch !== member.epoch || request.rebalanceTimeoutMs >= 0
    const isChanged = isRetry || !areEqual(next.assigned, before?.assigned ?? noPartitions)
    const result = this.#responseTo(next, isChanged)
    // Even without a change, the response waits for pending saves, because it can reveal what an earlier request has changed.
    if (next === before) this.#environment.saves.confirm(this.id, nowMs, respondWhenSaved(respond, result))
    else this.#save(respondWhenSaved(respond, result))
    this.#endIfSettled(nowMs)
  }

  /** Removes members for an administrator. Returns an error code for each. */
  remove(members: LeaveRequest['members'], topics: TopicTable, nowMs: number): readonly number[] {
    const causes: Cause[] = []
    const instances = new Map(Array.from(this.#members.values(), ({ instanceId, id }) => [instanceId, id]))
    const results = members.map(({ memberId, groupInstanceId, reason }) => {
      const member = this.#members.get(
        groupInstanceId === undefined ? memberId : (instances.get(groupInstanceId) ?? ''),
      )
      if (member === undefined) return errorCodes.unknownMemberId
      if (memberId !== '' && memberId !== member.id) return errorCodes.fencedInstanceId
      causes.push(causeOf(member, 'was removed by an administrator', reason))
      this.#remove(member, nowMs)
      return errorCodes.none
    })
    this.#removed(causes, topics, nowMs)
    return results
  }

  checkCommit({ memberId, generationId }: MemberRequest): number {
    if (generationId < 0 && this.#members.size === 0) return errorCodes.none
    return this.checkEpoch(memberId, generationId)
  }

  /** Error code for a request about offsets, 0 if the member knows its epoch. */
  checkEpoch(memberId: string, epoch: number): number {
    const member = this.#members.get(memberId)
    if (member === undefined) return errorCodes.unknownMemberId
    return member.epoch === epoch ? errorCodes.none : errorCodes.staleMemberEpoch
  }

  tick(topics: TopicTable, nowMs: number): void {
    const causes: Cause[] = []
    this.wakeMs = Infinity
    for (const member of [...this.#members.values()]) {
      const { sessionEndMs, revokeEndMs } = this.#times.get(member.id) ?? { sessionEndMs: 0, revokeEndMs: 0 }
      const endMs = Math.min(sessionEndMs, revokeEndMs)
      if (endMs > nowMs) {
        this.wakeMs = Math.min(this.wakeMs, endMs)
        continue
      }
      const isSilent = sessionEndMs <= nowMs
      const what = isSilent
        ? `was silent for ${this.#sessionTimeoutMs()} ms`
        : `did not give up its partitions within ${member.rebalanceTimeoutMs} ms`
      causes.push(causeOf(member, what))
      this.#remove(member, nowMs)
    }
    this.#removed(causes, topics, nowMs)
  }

  postpone(byMs: number): void {
    for (const times of this.#times.values()) {
      times.sessionEndMs += byMs
      times.revokeEndMs += byMs
    }
    this.wakeMs += byMs
  }

  subscribedTopics(topics: TopicTable): ReadonlySet<string> {
    return topicNamesOf(Array.from(this.#members.values(), (member) => this.#topicsOf(member, topics)))
  }

  describe(): DescribedEpochGroup {
    return {
      groupId: this.id,
      groupState: this.state,
      groupEpoch: this.#epoch,
      assignmentEpoch: this.#epoch,
      assignorName: this.#assignorName(),
      members: Array.from(this.#members.values(), (member) => ({
        memberId: member.id,
        instanceId: member.instanceId,
        rackId: member.rackId,
        memberEpoch: member.epoch,
        clientId: member.clientId,
        clientHost: member.clientHost,
        subscribedTopicNames: member.topics,
        subscribedTopicRegex: member.topicPattern,
        assignment: topicPartitionsOf(member.assigned),
        targetAssignment: topicPartitionsOf(this.#targets.get(member.id) ?? noPartitions),
      })),
    }
  }

  close(): void {
    const { totals } = this.#environment
    totals.bytes -= this.#bytes + this.#targetBytes
    totals.members -= this.#members.size
    this.#bytes = 0
    this.#targetBytes = 0
  }

  // ---- members ------------------------------------------------------------------------------------------------

  /** Returns the member for a client that joins, or a refusal. It may be new, begin again, or be a static member that is back. */
  #joining(request: EpochHeartbeatRequest): EpochMember | EpochHeartbeatResult {
    const { memberId, instanceId } = request
    const earlier = instanceId === undefined ? undefined : this.#instance(instanceId)
    if (earlier === undefined) return this.#members.get(memberId) ?? createMember(request)
    if (earlier.epoch !== awayEpoch) {
      return refuse(
        errorCodes.unreleasedInstanceId,
        `member ${earlier.id} still uses the instance id ${instanceId}`,
      )
    }
    const member = {
      ...earlier,
      id: memberId,
      clientId: request.clientId,
      clientHost: request.clientHost,
      epoch: 0,
    }
    this.#targets.set(memberId, this.#targets.get(earlier.id) ?? noPartitions)
    if (memberId !== earlier.id) this.#forget(earlier)
    this.#put(member)
    return member
  }

  #known(request: EpochHeartbeatRequest): EpochMember | EpochHeartbeatResult {
    const { memberId, instanceId, memberEpoch, topicPartitions } = request
    const static_ = instanceId === undefined ? undefined : this.#instance(instanceId)
    if (static_ !== undefined && static_.id !== memberId) {
      return refuse(
        errorCodes.fencedInstanceId,
        `member ${static_.id} uses the instance id ${instanceId} now`,
      )
    }
    const member = this.#members.get(memberId)
    if (member === undefined || (instanceId !== undefined && static_ === undefined)) {
      return refuse(errorCodes.unknownMemberId, `member ${memberId} is not in the group`)
    }
    if (memberEpoch < 0 || memberEpoch === member.epoch) return member
    // The response with the new epoch may have been lost. The old epoch is accepted if the client owns only partitions that it
    // was given.
    const isRetry =
      memberEpoch === member.previousEpoch &&
      topicPartitions !== undefined &&
      isSubset(partitionsOf(topicPartitions), member.assigned)
    if (isRetry) return member
    const text = `member ${memberId} is in epoch ${member.epoch} and not ${memberEpoch}: it has to join again`
    return refuse(errorCodes.fencedMemberEpoch, text)
  }

  #refusalOf(
    member: EpochMember,
    before: EpochMember | undefined,
    topics: TopicTable,
  ): EpochHeartbeatResult | undefined {
    const { limits, totals } = this.#environment
    if (before === undefined && this.#members.size >= limits.membersPerGroupMax) {
      return refuse(errorCodes.groupMaxSizeReached, `the group has ${limits.membersPerGroupMax} members`)
    }
    const bytes = sizeOf(member) - (before === undefined ? 0 : sizeOf(before))
    if (
      bytes > 0 &&
      (this.#bytes + bytes > limits.bytesPerGroupMax || totals.bytes + bytes > limits.bytesMax)
    ) {
      return refuse(errorCodes.policyViolation, 'the subscriptions need too much memory')
    }
    const isNew = member.topicPattern !== '' && member.topicPattern !== before?.topicPattern
    const problem = isNew ? this.#matches.problemOf(member.topicPattern, topics) : undefined
    return problem === undefined ? undefined : refuse(errorCodes.invalidRegularExpression, problem)
  }

  #leave(
    member: EpochMember,
    epoch: number,
    topics: TopicTable,
    nowMs: number,
    respond: RespondToHeartbeat,
  ): void {
    if (epoch === awayEpoch) {
      this.#put({ ...member, epoch, revoking: noPartitions, isWaiting: false })
    } else {
      this.#remove(member, nowMs)
      this.#retarget([causeOf(member, 'left')], topics, nowMs)
    }
    this.#save(respondWhenSaved(respond, { ...this.#responseTo(member, false), memberEpoch: epoch }))
    this.#endIfSettled(nowMs)
  }

  #instance(instanceId: string): EpochMember | undefined {
    for (const member of this.#members.values()) if (member.instanceId === instanceId) return member
    return undefined
  }

  /** Adds or replaces the member. */
  #put(member: EpochMember): void {
    const before = this.#members.get(member.id)
    if (before === undefined) this.#environment.totals.members++
    else this.#release(before)
    this.#members.set(member.id, member)
    this.#count(sizeOf(member))
    for (const name of member.assigned) this.#owners.set(name, member.id)
    for (const name of member.revoking) this.#owners.set(name, member.id)
  }

  #release(member: EpochMember): void {
    this.#count(-sizeOf(member))
    for (const names of [member.assigned, member.revoking]) {
      for (const name of names) if (this.#owners.get(name) === member.id) this.#owners.delete(name)
    }
  }

  #forget(member: EpochMember): void {
    this.#release(member)
    if (this.#members.delete(member.id)) this.#environment.totals.members--
    this.#times.delete(member.id)
    this.#targets.delete(member.id)
  }

  #remove(member: EpochMember, nowMs: number): void {
    this.#forget(member)
    if (this.#members.size === 0) this.emptySinceMs = nowMs
  }

  /** Begins a new epoch after members were removed for these causes. The others learn of it with their heartbeats. */
  #removed(causes: readonly Cause[], topics: TopicTable, nowMs: number): void {
    if (causes.length === 0) return
    this.#retarget(causes, topics, nowMs)
    this.#save(() => undefined)
    this.#endIfSettled(nowMs)
  }

  #count(bytes: number): void {
    this.#bytes += bytes
    this.#environment.totals.bytes += bytes
  }

  #renew(member: EpochMember, nowMs: number): void {
    const sessionEndMs = nowMs + this.#sessionTimeoutMs()
    const before = this.#times.get(member.id)?.revokeEndMs ?? Infinity
    const revokeEndMs =
      member.revoking.size === 0 ? Infinity : Math.min(before, nowMs + member.rebalanceTimeoutMs)
    this.#times.set(member.id, { sessionEndMs, revokeEndMs })
    this.wakeMs = Math.min(this.wakeMs, sessionEndMs, revokeEndMs)
  }

  // ---- epochs -------------------------------------------------------------------------------------------------

  /** Begins a new epoch if there is a cause, or if the subscribed topics have changed. */
  #retarget(causes: readonly Cause[], topics: TopicTable, nowMs: number): void {
    if (causes.length === 0 && topics === this.#topics) return
    this.#topics = topics
    const subscribers = Array.from(this.#members.values(), (member) => {
      const { id, instanceId } = member
      return {
        id,
        instanceId,
        topics: this.#topicsOf(member, topics),
        target: this.#targets.get(id) ?? noPartitions,
      }
    })
    const key = describeTopics(subscribers, topics)
    if (causes.length === 0 && key === this.#topicsKey) return
    this.#topicsKey = key
    if (this.#rebalance !== undefined) this.#endRebalance('interrupted', nowMs)
    this.#epoch++
    this.#rebalance = new Rebalance(nowMs)
    const changes =
      causes.length > 0 ? causes : [{ text: 'the subscribed topics have changed', member: undefined }]
    for (const cause of changes) this.#rebalance.add(cause)
    const assign = assignors.get(this.#assignorName())
    const targets = new Map(assign?.(subscribers, topics))
    // A target that stays the same is the same object, so that its member need not be encoded again.
    for (const { id, target } of subscribers)
      if (areEqual(target, targets.get(id) ?? noPartitions)) targets.set(id, target)
    assert(areDisjoint(targets.values()), 'the targets of an epoch are disjoint')
    this.#targets = targets
    this.#weighTargets()
    this.#matches.keep(new Set(Array.from(this.#members.values(), ({ topicPattern }) => topicPattern)))
  }

  /**
   * Counts the memory of the targets: a short subscription can stand for very many partitions. It counts in the total of all
   * groups, but not against the limit of this one.
   */
  #weighTargets(): void {
    let bytes = 0
    for (const { size } of this.#targets.values()) bytes += size * partitionBytes
    this.#environment.totals.bytes += bytes - this.#targetBytes
    this.#targetBytes = bytes
  }

  #topicsOf({ topics: names, topicPattern }: EpochMember, topics: TopicTable): readonly string[] {
    if (topicPattern === '') return names
    const matches = this.#matches.of(topicPattern, topics)
    return names.length === 0 ? matches : [...new Set([...names, ...matches])]
  }

  /** Returns the assignor that most members ask for. */
  #assignorName(): string {
    const votes = new Map<string, number>([[defaultAssignor, 0]])
    for (const { assignor } of this.#members.values()) {
      if (assignor !== undefined) votes.set(assignor, (votes.get(assignor) ?? 0) + 1)
    }
    let selected = defaultAssignor
    for (const [name, count] of votes) if (count > (votes.get(selected) ?? 0)) selected = name
    return selected
  }

  #advance(member: EpochMember, owned: Partitions | undefined): EpochMember {
    const goal = {
      epoch: this.#epoch,
      target: this.#targets.get(member.id) ?? noPartitions,
      isFree: (name: PartitionName) => (this.#owners.get(name) ?? member.id) === member.id,
    }
    const next = advance(member, goal, owned)
    if (next === member) return member
    for (const name of next.assigned) assert(goal.isFree(name), 'a partition has one member at a time')
    assert(next.epoch <= this.#epoch, 'no member is ahead of its group')
    this.#put(next)
    return next
  }

  #isSettled(): boolean {
    for (const { epoch, isWaiting, revoking } of this.#members.values()) {
      if (epoch !== awayEpoch && (epoch !== this.#epoch || isWaiting || revoking.size > 0)) return false
    }
    return true
  }

  #endIfSettled(nowMs: number): void {
    if (this.#rebalance === undefined || !this.#isSettled()) return
    this.#endRebalance(this.#members.size === 0 ? 'empty' : 'stable', nowMs)
  }

  #endRebalance(outcome: RebalanceEvent['outcome'], nowMs: number): void {
    const facts = { groupId: this.id, generationId: this.#epoch, outcome, memberCount: this.#members.size }
    const event = present(this.#rebalance, 'a rebalance ends once').end(facts, nowMs)
    this.#rebalance = undefined
    this.#environment.log(event)
  }

  // ---- responses ----------------------------------------------------------------------------------------------

  #responseTo(member: EpochMember, withAssignment: boolean): EpochHeartbeatResult {
    return {
      errorCode: errorCodes.none,
      errorMessage: undefined,
      memberId: member.id,
      memberEpoch: member.epoch,
      heartbeatIntervalMs: this.#heartbeatIntervalMs(),
      assignment: withAssignment ? { topicPartitions: topicPartitionsOf(member.assigned) } : undefined,
    }
  }

  #sessionTimeoutMs(): number {
    const { limits, settingsOf } = this.#environment
    return settingsOf(this.id).sessionTimeoutMs ?? limits.sessionTimeoutMs
  }

  #heartbeatIntervalMs(): number {
    const { limits, totals, settingsOf } = this.#environment
    const { heartbeatIntervalMs } = settingsOf(this.id)
    if (heartbeatIntervalMs !== undefined) return heartbeatIntervalMs
    return Math.min(Math.max(totals.members, limits.heartbeatIntervalMsMin), limits.heartbeatIntervalMsMax)
  }

  #save(done: Saved): void {
    this.#environment.saves.add(this.id, () => this.#encode(), done)
  }

  #encode(): Uint8Array {
    const members = Array.from(this.#members.values(), (member) => {
      return { member, target: this.#targets.get(member.id) ?? noPartitions }
    })
    return encodeEpochGroup({ epoch: this.#epoch, members }, this.#encoded)
  }
}

/**
 * Returns the callback of a save that sends `result`. A response waits for the save, because the next coordinator must know what
 * it says.
 */
export function respondWhenSaved(respond: RespondToHeartbeat, result: EpochHeartbeatResult): Saved {
  return (errorCode) =>
    respond(errorCode === errorCodes.none ? result : refuse(errorCode, 'the group could not be saved'))
}

export function refuse(errorCode: number, errorMessage: string): EpochHeartbeatResult {
  return {
    errorCode,
    errorMessage,
    memberId: undefined,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    assignment: undefined,
  }
}
