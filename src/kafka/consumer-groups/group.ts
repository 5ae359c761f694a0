/** One consumer group: its requests, and the rebalances that take it from one generation to the next. */
import { assert, copyBytes, emptyBytes, present } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import type {
  DescribedGroup,
  GroupLimits,
  GroupState,
  JoinRequest,
  JoinResult,
  LeaveRequest,
  LeaveResult,
  MemberRequest,
  RebalanceEvent,
  SyncRequest,
  SyncResult,
} from './contract.ts'
import {
  commonProtocols,
  createMember,
  equalProtocols,
  joinError,
  type Member,
  membershipOf,
  metadataFor,
  type RespondToJoin,
  type RespondToSync,
  selectProtocol,
  sizeOfJoin,
  syncError,
} from './member.ts'
import { Members } from './members.ts'
import { type Cause, causeOf, Rebalance, sessionTimeoutOf } from './rebalance.ts'
import type { Saved } from './save-queue.ts'
import { encodeGroup, type SavedGroup } from './state-codec.ts'
import { describeChange } from './subscription.ts'

/** The services that a group gets from its coordinator. */
export interface GroupEnvironment {
  readonly limits: GroupLimits
  /** The memory of all groups. */
  readonly memory: { bytes: number }
  nextMemberId(prefix: string): string
  log(event: RebalanceEvent): void
  /** Saves the state of a group. `done` is called when this state or a later one is durable, or with an error code. */
  save(groupId: string, encode: () => Uint8Array, done: Saved): void
}

/** If no member has joined, so that none can lead, a rebalance is tried again after this time at the earliest. */
const retryMsMin = 1000

/**
 * A group is in one of these states. A rebalance leads from `PreparingRebalance` to `Stable`.
 * - `Empty`: no members.
 * - `PreparingRebalance`: waits until all members have joined, or the rebalance timeout has passed.
 * - `CompletingRebalance`: the members of the new generation are known. Their leader decides who does what.
 * - `Stable`: the assignments are durable, and every member can have its own.
 */
export class ConsumerGroup {
  readonly id: string
  readonly #environment: GroupEnvironment
  readonly #members: Members
  #state: GroupState = 'Empty'
  #generation = 0
  #protocolType = ''
  #protocol: string | undefined
  #leaderId: string | undefined
  #rebalance: Rebalance | undefined
  /** End of the time for JoinGroup or SyncGroup. */
  #phaseEndMs = Infinity
  /**
   * Set during the first rebalance of an empty group: until when new members can prolong it, and whether one has come since it
   * was last prolonged.
   */
  #growth: { readonly endMs: number; hasGrown: boolean } | undefined
  /** The generation whose leader has sent the assignments. */
  #assignedGeneration = 0
  emptySinceMs: number

  constructor(id: string, environment: GroupEnvironment, nowMs: number) {
    this.id = id
    this.#environment = environment
    this.#members = new Members(environment.limits, environment.memory)
    this.emptySinceMs = nowMs
  }

  /** Continues with the saved generation. Each member has its whole session timeout from now on. */
  static restore(id: string, saved: SavedGroup, environment: GroupEnvironment, nowMs: number): ConsumerGroup {
    const group = new ConsumerGroup(id, environment, nowMs)
    group.#generation = saved.generation
    group.#assignedGeneration = saved.generation
    group.#protocolType = saved.protocolType
    if (saved.members.length === 0) return group
    group.#state = 'Stable'
    group.#protocol = saved.protocol
    group.#leaderId = saved.leaderId
    for (const member of saved.members) {
      group.#members.insert(member)
      group.#members.renew(member, nowMs)
    }
    return group
  }

  get state(): GroupState {
    return this.#state
  }

  get protocolType(): string {
    return this.#protocolType
  }

  /** The time at which `tick` must be called at the latest. It may be earlier than necessary. */
  get wakeMs(): number {
    return Math.min(this.#phaseEndMs, this.#members.wakeMs)
  }

  /** Whether the group has never had a generation and expects no member, so that nothing is lost if it is dropped. */
  get isUnused(): boolean {
    return this.#state === 'Empty' && this.#generation === 0 && this.#members.reservedCount === 0
  }

  // ---- JoinGroup ----------------------------------------------------------------------------------------------

  join(request: JoinRequest, nowMs: number, respond: RespondToJoin): void {
    const { version, memberId, groupInstanceId } = request
    const refusal = this.#refusalOf(request)
    if (refusal !== errorCodes.none) {
      respond(joinError(refusal, refusal === errorCodes.groupMaxSizeReached ? '' : memberId))
      return
    }
    if (memberId !== '') {
      this.#joinAgain(request, nowMs, respond)
      return
    }
    const id = this.#environment.nextMemberId(groupInstanceId ?? request.clientId)
    const earlier = this.#members.instance(groupInstanceId)
    if (earlier !== undefined) {
      this.#replace(earlier, id, request, nowMs, respond)
    } else if (groupInstanceId !== undefined || version < 4) {
      this.#add(createMember(id, groupInstanceId, request), request, nowMs, respond)
    } else {
      // If the response is lost, only the id is left over, and not a member that never comes back.
      this.#members.reserve(id, nowMs + request.sessionTimeoutMs)
      if (this.#growth !== undefined) this.#growth.hasGrown = true
      respond(joinError(errorCodes.memberIdRequired, id))
    }
  }

  #refusalOf(request: JoinRequest): number {
    const { memberId, groupInstanceId, protocolType, protocols } = request
    const { limits, memory } = this.#environment
    const member = this.#members.get(memberId) ?? this.#members.instance(groupInstanceId)
    if (member === undefined && this.#members.size >= limits.membersPerGroupMax) {
      return errorCodes.groupMaxSizeReached
    }
    if (protocolType === '' || protocols.length === 0) return errorCodes.inconsistentGroupProtocol
    if (this.#state !== 'Empty') {
      const common = commonProtocols(this.#members.all())
      const isKnown = this.#members.size === 0 || protocols.some(({ name }) => common.has(name))
      if (protocolType !== this.#protocolType || !isKnown) return errorCodes.inconsistentGroupProtocol
    }
    const bytes = sizeOfJoin(request) - (member?.bytes ?? 0)
    if (this.#members.bytes + bytes > limits.bytesPerGroupMax) return errorCodes.messageTooLarge
    return memory.bytes + bytes > limits.bytesMax ? errorCodes.policyViolation : errorCodes.none
  }

  /** Handles the JoinGroup of a client that knows its member id. */
  #joinAgain(request: JoinRequest, nowMs: number, respond: RespondToJoin): void {
    const { memberId, groupInstanceId, reason } = request
    if (groupInstanceId === undefined && this.#members.release(memberId)) {
      const member = createMember(memberId, undefined, request)
      member.canReturn = true
      this.#add(member, request, nowMs, respond)
      return
    }
    const member = this.#members.find(request)
    if (typeof member === 'number') {
      respond(joinError(member, memberId))
      return
    }
    const isSame = equalProtocols(member.protocols, request.protocols)
    const isLeading = this.#state === 'Stable' && memberId === this.#leaderId
    if (this.#state !== 'PreparingRebalance' && isSame && !isLeading) {
      // The response to its last JoinGroup was lost, or it only wants to be sure. It gets the same response, without a rebalance.
      this.#members.renew(member, nowMs)
      respond(this.#responseTo(member))
      return
    }
    const { protocols } = member
    Object.assign(member, membershipOf(request))
    this.#members.weigh(member)
    this.#members.waitForJoin(member, respond)
    if (this.#state === 'PreparingRebalance') {
      this.#completeIfAllJoined(nowMs)
      return
    }
    // The leader rejoins when partitions were added, for example. Its own metadata does not change then.
    const what = isSame ? 'rejoined as the leader' : describeChange(protocols, member.protocols)
    this.#prepare([causeOf(member, what, reason)], nowMs)
  }

  #add(member: Member, request: JoinRequest, nowMs: number, respond: RespondToJoin): void {
    if (this.#members.size === 0) this.#protocolType = request.protocolType
    if (this.#growth !== undefined) this.#growth.hasGrown = true
    this.#members.insert(member)
    this.#members.waitForJoin(member, respond)
    this.#changed([causeOf(member, 'joined', request.reason)], nowMs)
  }

  /** A static member is back after a restart of its process. It gets a new id, and whoever uses the old one is refused. */
  #replace(earlier: Member, id: string, request: JoinRequest, nowMs: number, respond: RespondToJoin): void {
    const leaderBefore = this.#leaderId
    const member = createMember(id, earlier.instanceId, request)
    member.assignment = earlier.assignment
    this.#members.remove(earlier, errorCodes.fencedInstanceId)
    this.#members.insert(member)
    this.#members.waitForJoin(member, respond)
    if (leaderBefore === earlier.id) this.#leaderId = id
    if (this.#state === 'PreparingRebalance') {
      this.#completeIfAllJoined(nowMs)
    } else if (this.#state === 'CompletingRebalance') {
      // The leader may be assigning partitions to the old id.
      this.#prepare([causeOf(member, 'returned during a rebalance', request.reason)], nowMs)
    } else if (selectProtocol(this.#members.all()) !== this.#protocol) {
      this.#prepare([causeOf(member, 'returned with other protocols', request.reason)], nowMs)
    } else {
      this.#save((errorCode, savedMs) => {
        // A rebalance that began meanwhile responds to the member.
        if (this.#state !== 'Stable' || member.join === undefined) return
        const isSaved = errorCode === errorCodes.none
        const result = isSaved
          ? this.#respondToReturned(member, request.version, leaderBefore)
          : joinError(errorCode, '')
        this.#members.respondToJoin(member, result, savedMs)
      })
    }
  }

  #respondToReturned(member: Member, version: number, leaderBefore: string | undefined): JoinResult {
    const result = this.#responseTo(member)
    if (version >= 9) return { ...result, skipAssignment: member.id === this.#leaderId }
    // An older client that finds itself the leader would assign partitions, which nobody expects now.
    return { ...result, leader: leaderBefore ?? '', members: [] }
  }

  // ---- SyncGroup ----------------------------------------------------------------------------------------------

  sync(request: SyncRequest, nowMs: number, respond: RespondToSync): void {
    const member = this.#memberOf(request)
    if (typeof member === 'number') {
      respond(syncError(member))
      return
    }
    const { protocolType = this.#protocolType, protocolName = this.#protocol } = request
    if (protocolType !== this.#protocolType || protocolName !== this.#protocol) {
      respond(syncError(errorCodes.inconsistentGroupProtocol))
    } else if (this.#state === 'PreparingRebalance') {
      respond(syncError(errorCodes.rebalanceInProgress))
    } else if (this.#state === 'Stable') {
      member.owesSync = false
      this.#members.renew(member, nowMs)
      respond(this.#assignmentOf(member))
    } else {
      this.#members.waitForSync(member, respond)
      const isAssigned = this.#assignedGeneration === this.#generation
      if (member.id === this.#leaderId && !isAssigned) this.#assign(request, nowMs)
    }
  }

  /** The members get the assignments of the leader when these are durable, so that a new coordinator knows them too. */
  #assign(request: SyncRequest, nowMs: number): void {
    const generation = this.#generation
    assert(this.#assignedGeneration < generation, 'a generation is assigned once')
    this.#assignedGeneration = generation
    const assignments = new Map<string, Uint8Array>()
    for (const { memberId, assignment } of request.assignments)
      assignments.set(memberId, copyBytes(assignment))
    for (const member of this.#members.all()) {
      member.assignment = assignments.get(member.id) ?? emptyBytes
      this.#members.weigh(member)
    }
    const { limits, memory } = this.#environment
    if (this.#members.bytes > limits.bytesPerGroupMax || memory.bytes > limits.bytesMax) {
      this.#assigned(errorCodes.messageTooLarge, nowMs)
      return
    }
    this.#save((errorCode, savedMs) => {
      const isCurrent = this.#state === 'CompletingRebalance' && this.#generation === generation
      if (isCurrent) this.#assigned(errorCode, savedMs)
    })
  }

  #assigned(errorCode: number, nowMs: number): void {
    assert(this.#state === 'CompletingRebalance', 'only a completing rebalance gets assignments')
    if (errorCode !== errorCodes.none) {
      this.#refuseSyncs(errorCode, nowMs)
      const text = `the assignments could not be saved (error code ${errorCode})`
      this.#prepare([{ text, member: this.#members.get(this.#leaderId) }], nowMs)
      return
    }
    this.#state = 'Stable'
    this.#endRebalance('stable', nowMs)
    for (const member of this.#members.all())
      this.#members.respondToSync(member, this.#assignmentOf(member), nowMs)
  }

  #refuseSyncs(errorCode: number, nowMs: number): void {
    for (const member of this.#members.all()) {
      member.assignment = emptyBytes
      this.#members.weigh(member)
      this.#members.respondToSync(member, syncError(errorCode), nowMs)
    }
  }

  // ---- other requests -----------------------------------------------------------------------------------------

  heartbeat(request: MemberRequest, nowMs: number): number {
    const member = this.#memberOf(request)
    if (typeof member === 'number') return member
    this.#members.renew(member, nowMs)
    return this.#state === 'PreparingRebalance' ? errorCodes.rebalanceInProgress : errorCodes.none
  }

  checkCommit(request: MemberRequest, nowMs: number): number {
    const { generationId, memberId, groupInstanceId } = request
    if (generationId < 0 && this.#state === 'Empty') return errorCodes.none
    if (generationId < 0 && memberId === '' && groupInstanceId === undefined)
      return errorCodes.unknownMemberId
    const member = this.#memberOf(request)
    if (typeof member === 'number') return member
    // The member has no partitions in the new generation yet. In `PreparingRebalance` it still has those of the last one, and may
    // commit.
    if (this.#state === 'CompletingRebalance') return errorCodes.rebalanceInProgress
    this.#members.renew(member, nowMs)
    return errorCodes.none
  }

  leave(request: LeaveRequest, nowMs: number): LeaveResult {
    const causes: Cause[] = []
    const members = request.members.map(({ memberId, groupInstanceId, reason }) => {
      if (groupInstanceId === undefined && this.#members.release(memberId)) {
        return { memberId, groupInstanceId, errorCode: errorCodes.none }
      }
      const isRemoval = memberId === '' && groupInstanceId !== undefined
      const member = isRemoval
        ? (this.#members.instance(groupInstanceId) ?? errorCodes.unknownMemberId)
        : this.#members.find({ memberId, groupInstanceId })
      if (typeof member === 'number') return { memberId, groupInstanceId, errorCode: member }
      causes.push(causeOf(member, isRemoval ? 'was removed by an administrator' : 'left', reason))
      this.#members.remove(member, errorCodes.unknownMemberId)
      return { memberId, groupInstanceId, errorCode: errorCodes.none }
    })
    if (causes.length > 0) this.#changed(causes, nowMs)
    else if (this.#state === 'PreparingRebalance') this.#completeIfAllJoined(nowMs)
    return { errorCode: errorCodes.none, members }
  }

  cancel(respond: RespondToJoin | RespondToSync, nowMs: number): void {
    const member = this.#members.cancel(respond, nowMs)
    if (member === undefined || member.canReturn) return
    this.#members.remove(member, errorCodes.unknownMemberId)
    this.#changed([causeOf(member, 'lost its connection before it had joined')], nowMs)
  }

  /** Members that have not joined the rebalance yet. */
  awaited(): readonly Member[] {
    return this.#members.all().filter(({ hasJoined }) => !hasJoined)
  }

  describe(): DescribedGroup {
    const isStable = this.#state === 'Stable'
    return {
      groupId: this.id,
      groupState: this.#state,
      protocolType: this.#protocolType,
      protocolData: isStable ? (this.#protocol ?? '') : '',
      members: this.#members.all().map((member) => ({
        memberId: member.id,
        groupInstanceId: member.instanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        memberMetadata: isStable ? metadataFor(member, this.#protocol) : emptyBytes,
        memberAssignment: member.assignment,
      })),
    }
  }

  /** Responds to all waiting requests. The group is not used afterwards. */
  close(errorCode: number): void {
    this.#members.close(errorCode)
  }

  // ---- time ---------------------------------------------------------------------------------------------------

  tick(nowMs: number): void {
    const expired = this.#members.expired(nowMs)
    for (const member of expired) this.#members.remove(member, errorCodes.unknownMemberId)
    if (expired.length > 0) this.#changed(expired.map(sessionTimeoutOf), nowMs)
    else if (this.#state === 'PreparingRebalance') this.#completeIfAllJoined(nowMs)
    if (this.#phaseEndMs <= nowMs) this.#endPhase(nowMs)
  }

  /** Gives everyone more time, because the coordinator itself was not running. */
  postpone(byMs: number): void {
    this.#members.postpone(byMs)
    this.#phaseEndMs += byMs
  }

  #endPhase(nowMs: number): void {
    const growth = this.#growth
    if (growth?.hasGrown && nowMs < growth.endMs) {
      growth.hasGrown = false
      this.#phaseEndMs = Math.min(nowMs + this.#environment.limits.initialDelayMs, growth.endMs)
      return
    }
    if (this.#state === 'PreparingRebalance') {
      this.#complete(nowMs)
      return
    }
    this.#phaseEndMs = Infinity
    const late = this.#members.all().filter(({ owesSync }) => owesSync)
    if (late.length === 0) return
    const what = `did not ask for its assignment within ${this.#rebalanceTimeoutMs()} ms`
    const causes = late.map((member) => causeOf(member, what))
    for (const member of late) this.#members.remove(member, errorCodes.unknownMemberId)
    this.#changed(causes, nowMs)
  }

  // ---- rebalance ----------------------------------------------------------------------------------------------

  /** Begins a rebalance after members came or went, or adds these causes to the one that is being prepared. */
  #changed(causes: readonly Cause[], nowMs: number): void {
    if (this.#state !== 'PreparingRebalance') {
      this.#prepare(causes, nowMs)
      return
    }
    for (const cause of causes) this.#rebalance?.add(cause)
    this.#completeIfAllJoined(nowMs)
  }

  /** Begins a rebalance. Members learn of it from their next heartbeat, and join again. */
  #prepare(causes: readonly Cause[], nowMs: number): void {
    assert(this.#state !== 'PreparingRebalance', 'a group has one rebalance at a time')
    if (this.#state === 'CompletingRebalance') {
      this.#endRebalance('interrupted', nowMs)
      this.#refuseSyncs(errorCodes.rebalanceInProgress, nowMs)
    }
    const { initialDelayMs } = this.#environment.limits
    const isFirst = this.#state === 'Empty' && initialDelayMs > 0
    this.#state = 'PreparingRebalance'
    this.#rebalance = new Rebalance(nowMs)
    for (const cause of causes) this.#rebalance.add(cause)
    for (const member of this.#members.all()) member.owesSync = false
    const endMs = nowMs + this.#rebalanceTimeoutMs()
    if (isFirst) this.#growth = { endMs, hasGrown: false }
    this.#phaseEndMs = isFirst ? nowMs + initialDelayMs : endMs
    this.#completeIfAllJoined(nowMs)
  }

  #completeIfAllJoined(nowMs: number): void {
    if (this.#growth !== undefined) return
    const members = this.#members.all()
    if (members.some(({ hasJoined }) => !hasJoined)) return
    // The rebalance waits for clients with a reserved id, which are about to join, unless the group has no members.
    if (this.#members.reservedCount === 0 || members.length === 0) this.#complete(nowMs)
  }

  /** Begins the next generation with all members that have joined. Static members stay in any case, until their session ends. */
  #complete(nowMs: number): void {
    assert(this.#state === 'PreparingRebalance', 'only a prepared rebalance begins a generation')
    const timeoutMs = this.#rebalanceTimeoutMs()
    for (const member of this.#members.all()) {
      if (member.hasJoined || member.instanceId !== undefined) continue
      this.#rebalance?.add(causeOf(member, `did not rejoin within ${timeoutMs} ms`))
      this.#members.remove(member, errorCodes.unknownMemberId)
    }
    this.#growth = undefined
    const leader = this.#electLeader()
    if (leader === undefined && this.#members.size > 0) {
      this.#phaseEndMs = nowMs + Math.max(timeoutMs, retryMsMin)
      return
    }
    this.#generation++
    this.#leaderId = leader?.id
    this.#protocol = selectProtocol(this.#members.all())
    if (leader === undefined) {
      this.#state = 'Empty'
      this.#phaseEndMs = Infinity
      this.emptySinceMs = nowMs
      this.#endRebalance('empty', nowMs)
      this.#save(() => undefined)
      return
    }
    assert(this.#protocol !== undefined, 'the members of a generation share a protocol')
    this.#state = 'CompletingRebalance'
    this.#phaseEndMs = nowMs + timeoutMs
    for (const member of this.#members.all()) {
      member.owesSync = member.hasJoined
      this.#members.respondToJoin(member, this.#responseTo(member), nowMs)
    }
  }

  /**
   * Returns the last leader if it has joined, or else the first member that has. One whose connection is lost leads only if no
   * connected member has joined.
   */
  #electLeader(): Member | undefined {
    const joined = this.#members.all().filter(({ hasJoined }) => hasJoined)
    const connected = joined.filter(({ join }) => join !== undefined)
    const candidates = connected.length > 0 ? connected : joined
    return candidates.find(({ id }) => id === this.#leaderId) ?? candidates[0]
  }

  #endRebalance(outcome: RebalanceEvent['outcome'], nowMs: number): void {
    const facts = {
      groupId: this.id,
      generationId: this.#generation,
      outcome,
      memberCount: this.#members.size,
    }
    const event = present(this.#rebalance, 'a rebalance ends once').end(facts, nowMs)
    this.#rebalance = undefined
    this.#environment.log(event)
  }

  #rebalanceTimeoutMs(): number {
    return Math.max(0, ...this.#members.all().map(({ rebalanceTimeoutMs }) => rebalanceTimeoutMs))
  }

  // ---- helpers ------------------------------------------------------------------------------------------------

  /** The member if it is in the current generation, else the error code for its client. */
  #memberOf(request: MemberRequest): Member | number {
    const member = this.#members.find(request)
    if (typeof member === 'number') return member
    return request.generationId === this.#generation ? member : errorCodes.illegalGeneration
  }

  #responseTo(member: Member): JoinResult {
    const members = member.id === this.#leaderId ? this.#members.all() : []
    return {
      errorCode: errorCodes.none,
      generationId: this.#generation,
      protocolType: this.#protocolType,
      protocolName: this.#protocol ?? '',
      leader: this.#leaderId ?? '',
      skipAssignment: false,
      memberId: member.id,
      members: members.map((other) => ({
        memberId: other.id,
        groupInstanceId: other.instanceId,
        metadata: metadataFor(other, this.#protocol),
      })),
    }
  }

  #assignmentOf({ assignment }: Member): SyncResult {
    assert(this.#state === 'Stable', 'a member gets its assignment only when the generation is durable')
    assert(this.#assignedGeneration === this.#generation, 'an assignment belongs to the current generation')
    const { none } = errorCodes
    return { errorCode: none, protocolType: this.#protocolType, protocolName: this.#protocol, assignment }
  }

  #save(done: Saved): void {
    const saved: SavedGroup = {
      generation: this.#generation,
      protocolType: this.#protocolType,
      protocol: this.#protocol ?? '',
      leaderId: this.#leaderId ?? '',
      members: this.#members.all(),
    }
    const state = encodeGroup(saved)
    this.#environment.save(this.id, () => state, done)
  }
}
