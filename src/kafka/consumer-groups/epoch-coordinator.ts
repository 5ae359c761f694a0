/** All groups of one coordinator whose partitions the server assigns. */
import { isQuorateError } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import type { LeaveRequest, LeaveResult, ListedGroup, MemberRequest, RebalanceEvent } from './contract.ts'
import type { CoordinatorOptions } from './coordinator.ts'
import { assignors } from './epoch-assignor.ts'
import type {
  DescribedEpochGroup,
  EpochGroupLimits,
  EpochGroupSettings,
  EpochHeartbeatRequest,
  TopicTable,
} from './epoch-contract.ts'
import { EpochGroup, type EpochGroupEnvironment, type RespondToHeartbeat, refuse } from './epoch-group.ts'
import { decodeEpochGroup, epochGroupVersion } from './epoch-state-codec.ts'
import { GroupTable, makeRoom, PendingHeartbeats } from './group-table.ts'
import { compilePattern } from './topic-pattern.ts'

/** The options of coordinators that assign partitions themselves. */
export interface AssigningOptions extends CoordinatorOptions {
  readonly limits: EpochGroupLimits
  /** Returns the settings of a group. A change applies from the next heartbeat of each member on. */
  settingsOf(groupId: string): EpochGroupSettings
  readonly topics: TopicTable
}

export interface EpochGroupCoordinatorOptions extends AssigningOptions {
  /** A new id that never repeats. */
  nextMemberId(): string
  log(event: RebalanceEvent): void
}

/** The member that reads offsets, with the fields of an OffsetFetch request. */
interface OffsetReader {
  readonly groupId: string
  readonly memberId: string | undefined
  readonly memberEpoch: number
}

const tickDistanceMs = 100

/**
 * The coordinator of the newer group protocol. `GroupCoordinators` knows which groups belong to it. Rules for `respond`,
 * `nowMs` and `dueMs` as in `GroupCoordinator`.
 */
export class EpochGroupCoordinator {
  readonly #options: EpochGroupCoordinatorOptions
  readonly #environment: EpochGroupEnvironment
  readonly #groups = new GroupTable<EpochGroup>(tickDistanceMs)
  readonly #heartbeats = new PendingHeartbeats()
  #topics: TopicTable

  constructor(options: EpochGroupCoordinatorOptions) {
    this.#options = options
    this.#topics = options.topics
    this.#environment = {
      limits: options.limits,
      settingsOf: (groupId) => options.settingsOf(groupId),
      totals: { bytes: 0, members: 0 },
      log: (event) => options.log(event),
      saves: options.saves,
    }
    this.#groups.restore(options.saved, epochGroupVersion, (id, state) =>
      EpochGroup.restore(id, decodeEpochGroup(state), this.#environment, options.nowMs),
    )
  }

  get dueMs(): number {
    return this.#groups.dueMs
  }

  /** Memory for names, subscriptions and partitions of all groups. */
  get bytes(): number {
    return this.#environment.totals.bytes
  }

  has(groupId: string): boolean {
    return this.#groups.byId.has(groupId)
  }

  /** Replaces the topic table, which each group notices with its next heartbeat. The caller must not change `topics` later. */
  setTopics(topics: TopicTable): void {
    this.#topics = topics
  }

  heartbeat(request: EpochHeartbeatRequest, nowMs: number, respond: RespondToHeartbeat): void {
    const problem = problemOf(request)
    if (problem !== undefined) {
      respond(problem)
      return
    }
    const { groupId, memberEpoch } = request
    const group =
      this.#groups.byId.get(groupId) ?? (memberEpoch === 0 ? this.#create(groupId, nowMs) : undefined)
    if (group === undefined) {
      const isFull = memberEpoch === 0
      respond(
        isFull
          ? refuse(errorCodes.policyViolation, 'there are too many consumer groups')
          : refuse(errorCodes.groupIdNotFound, `there is no group "${groupId}"`),
      )
      return
    }
    const memberId = request.memberId === '' ? this.#options.nextMemberId() : request.memberId
    group.heartbeat({ ...request, memberId }, this.#topics, nowMs, this.#heartbeats.add(respond))
    this.#groups.settle(group)
  }

  /** LeaveGroup, with which an administrator removes members. They themselves leave with a heartbeat. */
  leave({ groupId, members }: LeaveRequest, nowMs: number): LeaveResult {
    const group = this.#groups.byId.get(groupId)
    const errors = group?.remove(members, this.#topics, nowMs)
    return {
      errorCode: errorCodes.none,
      members: members.map(({ memberId, groupInstanceId }, i) => {
        return { memberId, groupInstanceId, errorCode: errors?.[i] ?? errorCodes.unknownMemberId }
      }),
    }
  }

  /** Whether the member may commit offsets now: an error code, 0 for yes. `generationId` is the epoch of the member. */
  checkCommit(request: MemberRequest): number {
    return this.#groups.byId.get(request.groupId)?.checkCommit(request) ?? errorCodes.groupIdNotFound
  }

  /** Removes members whose time is over. */
  tick(nowMs: number): void {
    this.#groups.tick(nowMs, (group) => group.tick(this.#topics, nowMs))
  }

  list(): readonly (Omit<ListedGroup, 'groupState'> & {
    readonly groupState: DescribedEpochGroup['groupState']
  })[] {
    return Array.from(this.#groups.byId.values(), ({ id, state }) => {
      return { groupId: id, protocolType: 'consumer', groupState: state }
    })
  }

  /** The topics that members of the group want. */
  subscribedTopics(groupId: string): ReadonlySet<string> {
    return this.#groups.byId.get(groupId)?.subscribedTopics(this.#topics) ?? new Set()
  }

  /** Returns the description of a group, or undefined if there is no such group. */
  describe(groupId: string): DescribedEpochGroup | undefined {
    return this.#groups.byId.get(groupId)?.describe()
  }

  /**
   * Whether the member may read committed offsets now: an error code, 0 for yes. A request that names no member may do so at any
   * time.
   */
  checkFetch({ groupId, memberId, memberEpoch }: OffsetReader): number {
    const group = this.#groups.byId.get(groupId)
    const isAnonymous = memberId === undefined && memberEpoch < 0
    if (group === undefined || isAnonymous) return errorCodes.none
    return group.checkEpoch(memberId ?? '', memberEpoch)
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
    this.#heartbeats.refuseAll(errorCode)
    this.#groups.close((group) => group.close())
  }

  /** Creates a group. Returns undefined if there are too many groups and none is empty. */
  #create(groupId: string, nowMs: number): EpochGroup | undefined {
    const { groupsMax } = this.#options.limits
    if (!makeRoom(this.#groups, groupsMax, (oldest) => this.#forget(oldest))) return undefined
    const group = new EpochGroup(groupId, this.#environment, nowMs)
    this.#groups.byId.set(groupId, group)
    return group
  }

  #forget(group: EpochGroup): void {
    this.#groups.byId.delete(group.id)
    group.close()
    this.#options.saves.add(group.id, undefined, () => undefined)
  }
}

/** Returns the refusal of a request that is invalid in itself, whatever the state of its group; otherwise undefined. */
function problemOf(request: EpochHeartbeatRequest): ReturnType<typeof refuse> | undefined {
  const { version, memberId, memberEpoch, instanceId, serverAssignor, subscribedTopicRegex } = request
  const invalid = (text: string): ReturnType<typeof refuse> => refuse(errorCodes.invalidRequest, text)
  if (request.groupId === '') return invalid('the group id is empty')
  if (memberId === '' && (version >= 1 || memberEpoch !== 0)) return invalid('the member id is empty')
  if (instanceId === '' || request.rackId === '') return invalid('the instance id or the rack id is empty')
  if (memberEpoch < -2) return invalid(`the member epoch ${memberEpoch} has no meaning`)
  if (memberEpoch === -2 && instanceId === undefined)
    return invalid('a member without instance id cannot be away')
  if (memberEpoch === 0) {
    if (request.rebalanceTimeoutMs < 0) return invalid('a member joins without a rebalance timeout')
    if (request.topicPartitions?.length !== 0)
      return invalid('a member has to give up its partitions before it joins')
    if (request.subscribedTopicNames === undefined && subscribedTopicRegex === undefined) {
      return invalid('a member joins without a subscription')
    }
  }
  if (serverAssignor !== undefined && !assignors.has(serverAssignor)) {
    const known = [...assignors.keys()].join(', ')
    return refuse(errorCodes.unsupportedAssignor, `there is no assignor "${serverAssignor}"; known: ${known}`)
  }
  try {
    if (subscribedTopicRegex) compilePattern(subscribedTopicRegex)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return refuse(errorCodes.invalidRegularExpression, error.message)
  }
  return undefined
}
