/** All groups of the classic protocol: finds the group of a request, and keeps the limits. */

import { errorCodes } from '../codec/index.ts'
import type {
  DescribedGroup,
  GroupLimits,
  JoinRequest,
  LeaveRequest,
  LeaveResult,
  ListedGroup,
  MemberRequest,
  RebalanceEvent,
  SyncRequest,
} from './contract.ts'
import { epochGroupVersion } from './epoch-state-codec.ts'
import { ConsumerGroup, type GroupEnvironment } from './group.ts'
import { GroupTable, makeRoom } from './group-table.ts'
import { joinError, type RespondToJoin, type RespondToSync, syncError } from './member.ts'
import type { SaveQueue } from './save-queue.ts'
import { shareGroupVersion } from './share-group.ts'
import { decodeGroup } from './state-codec.ts'

/** The options of the coordinators of all protocols. */
export interface CoordinatorOptions {
  /** Last saved state of each group. Groups of other protocols are ignored. */
  readonly saved: ReadonlyMap<string, Uint8Array>
  /** The coordinator begins at this time. */
  readonly nowMs: number
  /** The queue through which all protocols save their groups. Its owner clears it after `close`. */
  readonly saves: SaveQueue
}

export interface GroupCoordinatorOptions extends CoordinatorOptions {
  readonly limits: GroupLimits
  /** A new id that never repeats. It begins with `prefix`, which is the instance id or the client id. */
  nextMemberId(prefix: string): string
  log(event: RebalanceEvent): void
}

const tickDistanceMs = 10

/**
 * The coordinator of consumer groups in the classic protocol.
 *
 * Every `respond` is called once, during the call or later, and it must not call the coordinator itself. `nowMs` is monotonic.
 * After each call, `dueMs` can be earlier than before.
 */
export class GroupCoordinator {
  readonly #options: GroupCoordinatorOptions
  readonly #environment: GroupEnvironment
  readonly #groups = new GroupTable<ConsumerGroup>(tickDistanceMs)
  /** Groups that wait for members to join again. */
  readonly #preparing = new Set<ConsumerGroup>()

  /** Errors: those of `decodeGroup`. */
  constructor(options: GroupCoordinatorOptions) {
    this.#options = options
    const { limits, saved, saves, nowMs } = options
    this.#environment = {
      limits,
      memory: { bytes: 0 },
      nextMemberId: (prefix) => options.nextMemberId(prefix),
      log: (event) => options.log(event),
      save: (groupId, encode, done) =>
        saves.add(groupId, encode, (errorCode, savedMs) => {
          done(errorCode, savedMs)
          const group = this.#groups.byId.get(groupId)
          if (group !== undefined) this.#settle(group)
        }),
    }
    for (const [id, state] of saved) {
      if (state[0] === epochGroupVersion || state[0] === shareGroupVersion) continue
      const group = ConsumerGroup.restore(id, decodeGroup(state), this.#environment, nowMs)
      this.#groups.byId.set(id, group)
      this.#settle(group)
    }
  }

  /** When `tick` has to be called next. Infinity: not until another call. */
  get dueMs(): number {
    return this.#groups.dueMs
  }

  /** Memory for names, metadata and assignments of all groups. */
  get bytes(): number {
    return this.#environment.memory.bytes
  }

  has(groupId: string): boolean {
    return this.#groups.byId.has(groupId)
  }

  /** Whether any group waits for its members to join a rebalance. */
  get isAwaiting(): boolean {
    return this.#preparing.size > 0
  }

  /** Yields the members that have not joined the rebalance of their group yet. */
  *awaited(): Iterable<{ readonly clientId: string; readonly clientHost: string }> {
    for (const group of this.#preparing) yield* group.awaited()
  }

  join(request: JoinRequest, nowMs: number, respond: RespondToJoin): void {
    const { groupId, memberId, sessionTimeoutMs } = request
    const { sessionTimeoutMsMin, sessionTimeoutMsMax } = this.#options.limits
    if (groupId === '') {
      respond(joinError(errorCodes.invalidGroupId, memberId))
    } else if (sessionTimeoutMs < sessionTimeoutMsMin || sessionTimeoutMs > sessionTimeoutMsMax) {
      respond(joinError(errorCodes.invalidSessionTimeout, memberId))
    } else {
      const group =
        this.#groups.byId.get(groupId) ?? (memberId === '' ? this.#create(groupId, nowMs) : undefined)
      if (group === undefined) {
        respond(
          joinError(memberId === '' ? errorCodes.policyViolation : errorCodes.unknownMemberId, memberId),
        )
        return
      }
      group.join(request, nowMs, respond)
      this.#settle(group)
    }
  }

  sync(request: SyncRequest, nowMs: number, respond: RespondToSync): void {
    const group = this.#groups.byId.get(request.groupId)
    if (group === undefined) {
      respond(syncError(errorOfMissing(request.groupId)))
      return
    }
    group.sync(request, nowMs, respond)
    this.#settle(group)
  }

  /** Returns an error code, 0 for success. */
  heartbeat(request: MemberRequest, nowMs: number): number {
    const group = this.#groups.byId.get(request.groupId)
    return group === undefined ? errorOfMissing(request.groupId) : group.heartbeat(request, nowMs)
  }

  /**
   * Whether the member may commit offsets now: an error code, 0 for yes. Clients without a group membership have
   * generation -1 and no member id. They may do so while the group has no members.
   */
  checkCommit(request: MemberRequest, nowMs: number): number {
    const group = this.#groups.byId.get(request.groupId)
    if (group !== undefined) return group.checkCommit(request, nowMs)
    return request.generationId < 0 ? errorCodes.none : errorCodes.illegalGeneration
  }

  leave(request: LeaveRequest, nowMs: number): LeaveResult {
    const group = this.#groups.byId.get(request.groupId)
    if (group !== undefined) {
      const result = group.leave(request, nowMs)
      this.#settle(group)
      return result
    }
    if (request.groupId === '') return { errorCode: errorCodes.invalidGroupId, members: [] }
    const members = request.members.map(({ memberId, groupInstanceId }) => {
      return { memberId, groupInstanceId, errorCode: errorCodes.unknownMemberId }
    })
    return { errorCode: errorCodes.none, members }
  }

  /**
   * The connection of a waiting JoinGroup or SyncGroup has ended, so `respond` is not called any more. The member has its
   * session timeout to come back, and until then it holds up no one: it counts as joined, but does not become the leader.
   */
  cancel(groupId: string, respond: RespondToJoin | RespondToSync, nowMs: number): void {
    const group = this.#groups.byId.get(groupId)
    if (group === undefined) return
    group.cancel(respond, nowMs)
    this.#settle(group)
  }

  /** Ends sessions and rebalances whose time is over. */
  tick(nowMs: number): void {
    this.#groups.tick(nowMs, (group) => {
      group.tick(nowMs)
      this.#settle(group)
    })
  }

  list(): readonly ListedGroup[] {
    return Array.from(this.#groups.byId.values(), ({ id, protocolType, state }) => {
      return { groupId: id, protocolType, groupState: state }
    })
  }

  /** Returns the description of a group, or undefined if there is no such group. */
  describe(groupId: string): DescribedGroup | undefined {
    return this.#groups.byId.get(groupId)?.describe()
  }

  /** Deletes a group without members. Returns an error code, 0 for success. It is durable when `saves` confirms it. */
  delete(groupId: string): number {
    const group = this.#groups.byId.get(groupId)
    if (group === undefined) return errorCodes.groupIdNotFound
    if (group.state !== 'Empty') return errorCodes.nonEmptyGroup
    this.#forget(group)
    return errorCodes.none
  }

  /** Responds to all waiting requests with the error code, because another node is the coordinator now, for example. */
  close(errorCode: number): void {
    this.#groups.close((group) => group.close(errorCode))
    this.#preparing.clear()
  }

  /** Creates a group. Returns undefined if there are too many groups and none is empty. */
  #create(groupId: string, nowMs: number): ConsumerGroup | undefined {
    const { groupsMax } = this.#options.limits
    if (!makeRoom(this.#groups, groupsMax, (oldest) => this.#forget(oldest))) return undefined
    const group = new ConsumerGroup(groupId, this.#environment, nowMs)
    this.#groups.byId.set(groupId, group)
    return group
  }

  #forget(group: ConsumerGroup): void {
    this.#groups.byId.delete(group.id)
    const { isUnused } = group
    group.close(errorCodes.unknownMemberId)
    if (!isUnused) this.#options.saves.add(group.id, undefined, () => undefined)
  }

  #settle(group: ConsumerGroup): void {
    if (group.state === 'PreparingRebalance') this.#preparing.add(group)
    else this.#preparing.delete(group)
    this.#groups.settle(group)
  }
}

function errorOfMissing(groupId: string): number {
  return groupId === '' ? errorCodes.invalidGroupId : errorCodes.unknownMemberId
}
