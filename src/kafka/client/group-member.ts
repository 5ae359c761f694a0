import type { Timer } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { errorCodes, type JoinGroupResponse } from '../codec/index.ts'
import { assignors } from './assignors.ts'
import { calls } from './calls.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import {
  readAssignedUserData,
  readAssignment,
  readSubscription,
  readUserData,
  writeAssignment,
  writeSubscription,
} from './consumer-protocol.ts'
import { type Committer, rejoinCodes } from './groups.ts'
import type { ClusterTopic } from './known-topics.ts'
import { check, isRetriableError } from './refusals.ts'

/** The assignment of a member until the next rebalance. */
export interface Generation extends Committer {
  readonly partitions: readonly TopicPartition[]
  /** What an `OwnAssignor` has sent to this member. It may be empty. */
  readonly userData: Uint8Array
  /** Resolves when the member has to join again. Until it does, it stays in the group and can commit, unless it was removed. */
  readonly ended: Promise<void>
  /** For the leader of the group: whether its topics now have other partitions than those that it has assigned. */
  isOutdated(): Promise<boolean>
}

export interface MemberOptions {
  /** Without a heartbeat for this long, the coordinator removes the member. Default: 10,000. */
  readonly sessionMs?: number | undefined
  /** In a rebalance, the coordinator waits this long for the member. Default: 30,000. */
  readonly rebalanceMs?: number | undefined
  /** The member learns of a rebalance within this time. Default: a fifth of the session, and at most 2,000. */
  readonly heartbeatMs?: number | undefined
  /** A custom assignor. Default: the usual ones of consumers. */
  readonly assignor?: OwnAssignor | undefined
}

export interface Assignment {
  readonly partitions: readonly TopicPartition[]
  readonly userData?: Uint8Array
}

/** A custom assignor, which is then the only one of its group. The coordinator refuses members that have another. */
export interface OwnAssignor {
  readonly name: string
  /** Returns what this member tells the member that assigns. It is called for each join. */
  userData(): Uint8Array
  /** Gets the user data of each member, and returns the partitions of each. */
  assign(members: ReadonlyMap<string, Uint8Array>): ReadonlyMap<string, Assignment>
  /** The message of the error if the group has another. */
  readonly refusal: string
}

const sessionMsDefault = 10_000
const rebalanceMsDefault = 30_000
const heartbeatMsMax = 2_000
const heartbeatRetryMs = 200
/** A rebalance can take minutes, but the coordinator may also be cut off. So the member asks again after this time. */
const joinWaitMs = 15_000
const joinsMax = 20
const protocolType = 'consumer'

/**
 * A member of a consumer group. It uses the classic protocol, which every server has. The usual assignors rebalance eagerly; an
 * own one can let members keep their partitions while they join.
 */
export class GroupMember {
  readonly #client: KafkaClient
  readonly #group: string
  readonly #topics: readonly string[]
  readonly #sessionMs: number
  readonly #rebalanceMs: number
  readonly #heartbeatMs: number
  readonly #assignor: OwnAssignor | undefined
  /** The id that the coordinator has given this member. Empty before that. */
  #memberId = ''
  #stopHeartbeats: (() => void) | undefined
  #hasLeft = false

  constructor(client: KafkaClient, group: string, topics: readonly string[], options: MemberOptions = {}) {
    this.#client = client
    this.#group = group
    this.#topics = topics
    this.#sessionMs = options.sessionMs ?? sessionMsDefault
    this.#rebalanceMs = options.rebalanceMs ?? rebalanceMsDefault
    this.#heartbeatMs = options.heartbeatMs ?? Math.min(heartbeatMsMax, this.#sessionMs / 5)
    this.#assignor = options.assignor
  }

  /** Resolves when the member has its partitions; there may be none for it. Error `cancelled`: it has left. */
  async join(): Promise<Generation> {
    this.#stopHeartbeats?.()
    const { time } = this.#client
    for (const deadlineMs = time.monotonicMs() + this.#rebalanceMs; ;) {
      try {
        return await this.#client.atCoordinator(this.#group, (broker) => this.#joinAt(broker))
      } catch (error) {
        if (!isQuorateError(error, 'timeout') || time.monotonicMs() > deadlineMs) throw error
      }
    }
  }

  /** Leaves the group, so that the other members get the partitions at once. */
  async leave(): Promise<void> {
    this.#hasLeft = true
    this.#stopHeartbeats?.()
    if (this.#memberId === '') return
    const request = { groupId: this.#group, memberId: this.#memberId, members: [] }
    const broker = await this.#client.coordinator(this.#group)
    const { errorCode } = await this.#client.callBroker(broker, calls.leaveGroup, request)
    if (!rejoinCodes.includes(errorCode)) check(errorCode, `leaving group ${this.#group}`)
  }

  async #joinAt(broker: number): Promise<Generation> {
    for (let i = 0; i < joinsMax; i++) {
      if (this.#hasLeft) throw new QuorateError('cancelled', `the member has left group ${this.#group}`)
      const joined = await this.#askToJoin(broker)
      const generation = joined && (await this.#sync(broker, joined))
      if (generation !== undefined) return generation
    }
    throw new QuorateError('overloaded', `group ${this.#group} changes all the time`)
  }

  /** Sends JoinGroup. Returns undefined if the member has to join again. */
  async #askToJoin(broker: number): Promise<JoinGroupResponse | undefined> {
    const own = this.#assignor
    const metadata = writeSubscription(this.#topics, own?.userData())
    const request = {
      groupId: this.#group,
      sessionTimeoutMs: this.#sessionMs,
      rebalanceTimeoutMs: this.#rebalanceMs,
      memberId: this.#memberId,
      groupInstanceId: undefined,
      protocolType,
      protocols: (own === undefined ? [...assignors.keys()] : [own.name]).map((name) => ({ name, metadata })),
      reason: undefined,
    }
    const joined = await this.#client.callBroker(broker, calls.joinGroup, request, joinWaitMs)
    const { errorCode, memberId } = joined
    if (errorCode === errorCodes.unknownMemberId) this.#memberId = ''
    else if (memberId !== '') this.#memberId = memberId
    if (rejoinCodes.includes(errorCode)) return undefined
    const what = `joining group ${this.#group}`
    if (errorCode === errorCodes.inconsistentGroupProtocol) {
      const offered = `the classic protocol with the assignors ${[...assignors.keys()].join(', ')}`
      throw new QuorateError(
        'invalid-argument',
        own?.refusal ?? `${what}: its members do not accept ${offered}`,
      )
    }
    check(errorCode, what)
    return joined
  }

  /** Sends SyncGroup, with the assignments if this member leads. Returns undefined if the member has to join again. */
  async #sync(broker: number, joined: JoinGroupResponse): Promise<Generation | undefined> {
    const { generationId: generation, memberId, leader, members, protocolName } = joined
    const isAssigning = leader === memberId && !joined.skipAssignment
    const names = [...new Set(members.flatMap(({ metadata }) => readSubscription(metadata)))]
    const topics = isAssigning ? await this.#existing(names) : []
    const assigned = isAssigning ? this.#assign(joined, topics) : undefined
    const request = {
      groupId: this.#group,
      generationId: generation,
      memberId,
      groupInstanceId: undefined,
      protocolType,
      protocolName,
      assignments: [...(assigned ?? [])].map(([id, { partitions, userData }]) => ({
        memberId: id,
        assignment: writeAssignment(partitions, userData),
      })),
    }
    const synced = await this.#client.callBroker(broker, calls.syncGroup, request, joinWaitMs)
    if (rejoinCodes.includes(synced.errorCode) || this.#hasLeft) return undefined
    check(synced.errorCode, `joining group ${this.#group}`)
    return {
      generation,
      memberId,
      partitions: readAssignment(synced.assignment),
      userData: readAssignedUserData(synced.assignment),
      ended: this.#startHeartbeats(broker, { generation, memberId }),
      isOutdated: async () => isAssigning && shapeOf(await this.#existing(names)) !== shapeOf(topics),
    }
  }

  #assign(
    { members, protocolName = '' }: JoinGroupResponse,
    topics: readonly ClusterTopic[],
  ): ReadonlyMap<string, Assignment> {
    if (this.#assignor === undefined) {
      const assigned = assignors.get(protocolName)?.(members, topics) ?? []
      return new Map([...assigned].map(([id, partitions]) => [id, { partitions }]))
    }
    return this.#assignor.assign(
      new Map(members.map(({ memberId, metadata }) => [memberId, readUserData(metadata)])),
    )
  }

  /** Returns those of the topics that exist. Another member may want one that does not, or that this member may not see. */
  async #existing(names: readonly string[]): Promise<readonly ClusterTopic[]> {
    try {
      return await this.#client.topics(names)
    } catch (error) {
      if (!isQuorateError(error, 'topic-not-found', 'permission-denied')) throw error
      return (await this.#client.topics()).filter(({ name }) => names.includes(name))
    }
  }

  /**
   * Sends heartbeats, and resolves when the generation has ended, or may have because a whole session has passed without a
   * response. Heartbeats follow the coordinator when it moves. They go on during a rebalance, because the member may need long to
   * finish its work.
   */
  #startHeartbeats(first: number, { generation, memberId }: Committer): Promise<void> {
    const { time } = this.#client
    const ended = Promise.withResolvers<void>()
    const intervalMs = this.#heartbeatMs
    const request = { groupId: this.#group, generationId: generation, memberId, groupInstanceId: undefined }
    let coordinator: number | undefined = first
    let isStopped = false
    let expiry = time.startTimer(this.#sessionMs, ended.resolve)
    let next: Timer = time.startTimer(intervalMs, () => void beat())
    const stop = (): void => {
      isStopped = true
      expiry.cancel()
      next.cancel()
      ended.resolve()
    }
    const beat = async (): Promise<void> => {
      try {
        coordinator ??= await this.#client.coordinator(this.#group)
        const responseMs = this.#sessionMs / 3
        const { errorCode } = await this.#client.callBroker(coordinator, calls.heartbeat, request, responseMs)
        if (errorCode === errorCodes.rebalanceInProgress) ended.resolve()
        else check(errorCode, `heartbeat in group ${this.#group}`)
        if (isStopped) return
        expiry.cancel()
        expiry = time.startTimer(this.#sessionMs, ended.resolve)
      } catch (error) {
        // A lasting error only ends the generation here. If it is more than a rebalance, the next join reports it.
        if (!isRetriableError(error) || this.#client.isClosed) stop()
        coordinator = undefined
      }
      const delayMs = coordinator === undefined ? heartbeatRetryMs : intervalMs
      if (!isStopped) next = time.startTimer(delayMs, () => void beat())
    }
    this.#stopHeartbeats = stop
    return ended.promise
  }
}

function shapeOf(topics: readonly ClusterTopic[]): string {
  return topics.map(({ name, partitions }) => `${name} ${partitions.length}`).join()
}
