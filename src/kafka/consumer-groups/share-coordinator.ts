/** All share groups of one coordinator. */
import { errorCodes } from '../codec/index.ts'
import type {
  DescribedShareGroup,
  EpochGroupSettings,
  ShareHeartbeatRequest,
  TopicTable,
} from './epoch-contract.ts'
import type { AssigningOptions } from './epoch-coordinator.ts'
import { type EpochGroupEnvironment, type RespondToHeartbeat, refuse } from './epoch-group.ts'
import { GroupTable, PendingHeartbeats } from './group-table.ts'
import type { Saved } from './save-queue.ts'
import { ShareGroup, shareGroupVersion } from './share-group.ts'

const tickDistanceMs = 100

/** The coordinator of share groups. The rules for `respond`, `nowMs` and `dueMs` are those of `GroupCoordinator`. */
export class ShareGroupCoordinator {
  readonly #options: AssigningOptions
  readonly #environment: EpochGroupEnvironment
  readonly #groups = new GroupTable<ShareGroup>(tickDistanceMs)
  readonly #heartbeats = new PendingHeartbeats()
  #topics: TopicTable

  constructor(options: AssigningOptions) {
    const { limits, saves, topics, saved, nowMs } = options
    const settingsOf = (groupId: string): EpochGroupSettings => options.settingsOf(groupId)
    this.#options = options
    this.#topics = topics
    this.#environment = { limits, saves, totals: { bytes: 0, members: 0 }, settingsOf, log: () => undefined }
    this.#groups.restore(saved, shareGroupVersion, (id, state) =>
      ShareGroup.restore(id, state, this.#environment, nowMs),
    )
  }

  get dueMs(): number {
    return this.#groups.dueMs
  }

  /** Memory for names and subscriptions of all groups. */
  get bytes(): number {
    return this.#environment.totals.bytes
  }

  has(groupId: string): boolean {
    return this.#groups.byId.has(groupId)
  }

  /** Replaces the topic table, which members notice with their next heartbeat. The caller must not change `topics` later. */
  setTopics(topics: TopicTable): void {
    this.#topics = topics
  }

  heartbeat(request: ShareHeartbeatRequest, nowMs: number, respond: RespondToHeartbeat): void {
    const { groupId, memberEpoch } = request
    const problem = problemOf(request)
    if (problem !== undefined) {
      respond(refuse(errorCodes.invalidRequest, problem))
      return
    }
    const group = this.#groups.byId.get(groupId) ?? (memberEpoch === 0 ? this.#create(groupId) : undefined)
    if (group === undefined) {
      const isFull = memberEpoch === 0
      const code = isFull ? errorCodes.policyViolation : errorCodes.groupIdNotFound
      respond(
        refuse(code, isFull ? 'there are too many share groups' : `there is no share group "${groupId}"`),
      )
      return
    }
    group.heartbeat(request, this.#topics, nowMs, this.#heartbeats.add(respond))
    this.#groups.settle(group)
  }

  /** Removes silent members. */
  tick(nowMs: number): void {
    this.#groups.tick(nowMs, (group) => group.tick(nowMs))
  }

  list(): readonly {
    readonly groupId: string
    readonly protocolType: 'share'
    readonly groupState: DescribedShareGroup['groupState']
  }[] {
    return Array.from(this.#groups.byId.values(), ({ id, isEmpty }) => {
      return { groupId: id, protocolType: 'share', groupState: isEmpty ? 'Empty' : 'Stable' }
    })
  }

  /** Returns the description of a group, or undefined if there is no such group. */
  describe(groupId: string): DescribedShareGroup | undefined {
    return this.#groups.byId.get(groupId)?.describe(this.#topics)
  }

  /** Makes sure that the group exists. `done` gets an error code when that is durable. */
  create(groupId: string, nowMs: number, done: Saved): void {
    if (this.#groups.byId.has(groupId)) this.#options.saves.confirm(groupId, nowMs, done)
    else {
      const group = this.#create(groupId)
      if (group === undefined) done(errorCodes.policyViolation, nowMs)
      else group.create(done)
    }
  }

  /** Deletes a group without members. Returns an error code, 0 for success. It is durable when `saves` confirms it. */
  delete(groupId: string): number {
    const group = this.#groups.byId.get(groupId)
    if (group === undefined) return errorCodes.groupIdNotFound
    if (!group.isEmpty) return errorCodes.nonEmptyGroup
    this.#groups.byId.delete(groupId)
    group.close()
    this.#options.saves.add(groupId, undefined, () => undefined)
    return errorCodes.none
  }

  /** Responds to all waiting requests with the error code, because another node is the coordinator now, for example. */
  close(errorCode: number): void {
    this.#heartbeats.refuseAll(errorCode)
    this.#groups.close((group) => group.close())
  }

  /**
   * Creates a group, or returns undefined if there are too many. No empty group is evicted, because it still has its progress in
   * the topics.
   */
  #create(groupId: string): ShareGroup | undefined {
    if (this.#groups.byId.size >= this.#options.limits.groupsMax) return undefined
    const group = new ShareGroup(groupId, this.#environment)
    this.#groups.byId.set(groupId, group)
    return group
  }
}

/** Returns why a request is invalid in itself, whatever the state of its group; otherwise undefined. */
function problemOf({
  groupId,
  memberId,
  memberEpoch,
  subscribedTopicNames = [],
}: ShareHeartbeatRequest): string | undefined {
  if (groupId === '' || memberId === '') return 'the group id or the member id is empty'
  if (memberEpoch < -1) return `the member epoch ${memberEpoch} has no meaning`
  if (memberEpoch === 0 && subscribedTopicNames.length === 0) return 'a member joins without a subscription'
  return undefined
}
