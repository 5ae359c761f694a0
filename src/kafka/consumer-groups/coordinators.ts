import { errorCodes } from '../codec/index.ts'
import type {
  GroupLimits,
  JoinRequest,
  LeaveRequest,
  LeaveResult,
  ListedGroup,
  MemberRequest,
  RebalanceEvent,
} from './contract.ts'
import { GroupCoordinator } from './coordinator.ts'
import type {
  EpochGroupLimits,
  EpochGroupSettings,
  EpochGroupState,
  EpochHeartbeatRequest,
  ShareHeartbeatRequest,
  TopicTable,
} from './epoch-contract.ts'
import { EpochGroupCoordinator } from './epoch-coordinator.ts'
import { type RespondToHeartbeat, refuse } from './epoch-group.ts'
import { joinError, type RespondToJoin } from './member.ts'
import { SaveQueue } from './save-queue.ts'
import { ShareGroupCoordinator } from './share-coordinator.ts'

export interface GroupCoordinatorsOptions {
  /** Last saved state of each group. */
  readonly saved: ReadonlyMap<string, Uint8Array>
  readonly limits: GroupLimits
  readonly epochLimits: EpochGroupLimits
  epochSettingsOf(groupId: string): EpochGroupSettings
  shareSettingsOf(groupId: string): EpochGroupSettings
  /**
   * Returns the memory limit for all groups together. Above it, no new group is created, and existing ones continue. Default:
   * only `limits` apply.
   */
  bytesMax?(): number
  readonly topics: TopicTable
  /** The coordinator begins at this time. */
  readonly nowMs: number
  /** A new id that never repeats. It begins with `prefix`. */
  nextMemberId(prefix: string): string
  log(event: RebalanceEvent): void
  /**
   * Must make the state durable, or delete it if it is undefined, and then call `saved`. There is one call for a group at a time.
   */
  save(groupId: string, state: Uint8Array | undefined): void
}

/** The refusal of a new group when memory is short. Clients try again after this code. */
const noRoom = refuse(errorCodes.coordinatorNotAvailable, 'the node has no memory for another group')

/**
 * The coordinators of all protocols.
 *
 * Invariant: a group id belongs to one protocol at a time. A consumer group without members changes to the protocol of whoever
 * joins, and keeps its committed offsets. A share group stays a share group until it is deleted, because its progress in a
 * partition is not an offset.
 */
export class GroupCoordinators {
  readonly classic: GroupCoordinator
  readonly epochs: EpochGroupCoordinator
  readonly shares: ShareGroupCoordinator
  readonly #saves: SaveQueue
  readonly #bytesMax: () => number
  /** Creations and deletions that are not durable yet. */
  readonly #waiting = new Set<(errorCode: number) => void>()

  /** Errors: those of `decodeGroup` and `decodeEpochGroup`. */
  constructor(options: GroupCoordinatorsOptions) {
    const saves = new SaveQueue((groupId, state) => options.save(groupId, state))
    const { saved, nowMs, topics, limits, epochLimits } = options
    const log = (event: RebalanceEvent): void => options.log(event)
    const nextMemberId = (prefix = 'member'): string => options.nextMemberId(prefix)
    this.#saves = saves
    this.#bytesMax = () => options.bytesMax?.() ?? Infinity
    this.classic = new GroupCoordinator({ saved, saves, nowMs, limits, nextMemberId, log })
    const settingsOf = (groupId: string): EpochGroupSettings => options.epochSettingsOf(groupId)
    const epochOptions = { saved, saves, nowMs, topics, limits: epochLimits, settingsOf, log }
    this.epochs = new EpochGroupCoordinator({ ...epochOptions, nextMemberId: () => nextMemberId() })
    const shareSettingsOf = (groupId: string): EpochGroupSettings => options.shareSettingsOf(groupId)
    this.shares = new ShareGroupCoordinator({ ...epochOptions, settingsOf: shareSettingsOf })
  }

  /** When `tick` has to be called next. Infinity: not until another call. */
  get dueMs(): number {
    return Math.min(this.classic.dueMs, this.epochs.dueMs, this.shares.dueMs, this.#saves.dueMs)
  }

  /** Replaces the topic table after topics were created, changed or deleted. The caller must not change `topics` later. */
  setTopics(topics: TopicTable): void {
    this.epochs.setTopics(topics)
    this.shares.setTopics(topics)
  }

  /** JoinGroup, with which clients of the classic protocol begin. */
  join(request: JoinRequest, nowMs: number, respond: RespondToJoin): void {
    const { groupId, memberId } = request
    if (!this.#hasRoomFor(groupId)) {
      respond(joinError(noRoom.errorCode, memberId))
      return
    }
    const isTaken =
      this.shares.has(groupId) ||
      (memberId === '' && this.epochs.delete(groupId) === errorCodes.nonEmptyGroup)
    if (isTaken) respond(joinError(errorCodes.inconsistentGroupProtocol, memberId))
    else this.classic.join(request, nowMs, respond)
  }

  /** ConsumerGroupHeartbeat, with which clients of the newer protocol do everything. */
  heartbeat(request: EpochHeartbeatRequest, nowMs: number, respond: RespondToHeartbeat): void {
    const { groupId, memberEpoch } = request
    if (!this.#hasRoomFor(groupId)) {
      respond(noRoom)
      return
    }
    const isShared = this.shares.has(groupId)
    const isTaken = memberEpoch === 0 && this.classic.delete(groupId) === errorCodes.nonEmptyGroup
    const text = `the group "${groupId}" still has members that use the classic protocol`
    if (isShared) respond(refuse(errorCodes.groupIdNotFound, `"${groupId}" is a share group`))
    else if (isTaken) respond(refuse(errorCodes.groupIdNotFound, text))
    else this.epochs.heartbeat(request, nowMs, respond)
  }

  /** ShareGroupHeartbeat, from members of a share group. */
  heartbeatShare(request: ShareHeartbeatRequest, nowMs: number, respond: RespondToHeartbeat): void {
    const { groupId } = request
    const isTaken = this.classic.has(groupId) || this.epochs.has(groupId)
    if (isTaken)
      respond(refuse(errorCodes.groupIdNotFound, `"${groupId}" is a consumer group, and no share group`))
    else if (this.#hasRoomFor(groupId)) this.shares.heartbeat(request, nowMs, respond)
    else respond(noRoom)
  }

  leave(request: LeaveRequest, nowMs: number): LeaveResult {
    const coordinator = this.epochs.has(request.groupId) ? this.epochs : this.classic
    return coordinator.leave(request, nowMs)
  }

  /**
   * Whether the member may commit offsets now: an error code, 0 for yes. `version` is that of OffsetCommit. `generationId` is the
   * epoch of a member of the newer protocol.
   */
  checkCommit(version: number, request: MemberRequest, nowMs: number): number {
    const { groupId, generationId } = request
    // The members of a share group acknowledge records, and commit no offsets.
    if (this.shares.has(groupId)) return errorCodes.groupIdNotFound
    if (this.epochs.has(groupId)) {
      // Older versions have no error for a member that has to learn its new epoch.
      if (generationId >= 0 && version < 9) return errorCodes.unsupportedVersion
      return this.epochs.checkCommit(request)
    }
    const isMissing = generationId >= 0 && !this.classic.has(groupId)
    if (isMissing && version >= 9) return errorCodes.groupIdNotFound
    return this.classic.checkCommit(request, nowMs)
  }

  list(): readonly (Omit<ListedGroup, 'groupState'> & {
    readonly groupState: ListedGroup['groupState'] | EpochGroupState
    readonly groupType: 'classic' | 'consumer' | 'share'
  })[] {
    return [
      ...this.classic.list().map((group) => ({ ...group, groupType: 'classic' as const })),
      ...this.epochs.list().map((group) => ({ ...group, groupType: 'consumer' as const })),
      ...this.shares.list().map((group) => ({ ...group, groupType: 'share' as const })),
    ]
  }

  /** Deletes a group without members. `respond` gets an error code when that is durable. */
  delete(groupId: string, nowMs: number, respond: (errorCode: number) => void): void {
    const results = [this.classic, this.epochs, this.shares].map((each) => each.delete(groupId))
    const isMissing = !results.includes(errorCodes.none)
    if (results.includes(errorCodes.nonEmptyGroup)) respond(errorCodes.nonEmptyGroup)
    else if (isMissing && this.#saves.isDurable(groupId)) respond(errorCodes.groupIdNotFound)
    else this.#saves.confirm(groupId, nowMs, this.#respondOnce(respond))
  }

  /** Creates a share group without members, unless it exists. `respond` gets an error code when that is durable. */
  createShareGroup(groupId: string, nowMs: number, respond: (errorCode: number) => void): void {
    if (groupId === '') respond(errorCodes.invalidGroupId)
    else if (this.classic.has(groupId) || this.epochs.has(groupId)) respond(errorCodes.groupIdNotFound)
    else this.shares.create(groupId, nowMs, this.#respondOnce(respond))
  }

  /** Wraps `respond` so that it is called once: by the save, or by `close` if that comes first. */
  #respondOnce(respond: (errorCode: number) => void): (errorCode: number) => void {
    this.#waiting.add(respond)
    return (errorCode) => {
      if (this.#waiting.delete(respond)) respond(errorCode)
    }
  }

  has(groupId: string): boolean {
    return this.classic.has(groupId) || this.epochs.has(groupId) || this.shares.has(groupId)
  }

  #hasRoomFor(groupId: string): boolean {
    return this.has(groupId) || this.classic.bytes + this.epochs.bytes + this.shares.bytes <= this.#bytesMax()
  }

  /** Reports the outcome of the last `save` for this group: 0 if the state is durable, or else an error code. */
  saved(groupId: string, errorCode: number, nowMs: number): void {
    this.#saves.ended(groupId, errorCode, nowMs)
  }

  /** Ends sessions and rebalances whose time is over, and retries failed saves. */
  tick(nowMs: number): void {
    for (const each of [this.classic, this.epochs, this.shares, this.#saves])
      if (each.dueMs <= nowMs) each.tick(nowMs)
  }

  /** Responds to all waiting requests with the error code, because another node is the coordinator now, for example. */
  close(errorCode: number): void {
    this.classic.close(errorCode)
    this.epochs.close(errorCode)
    this.shares.close(errorCode)
    this.#saves.clear()
    for (const respond of this.#waiting) respond(errorCode)
    this.#waiting.clear()
  }
}
