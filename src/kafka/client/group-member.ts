import type { Timer } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { errorCodes, type JoinGroupResponseMember } from '../codec/index.ts'
import { calls } from './calls.ts'
import type { ClusterTopic, KafkaClient, TopicPartition } from './client.ts'
import { readAssignment, readSubscription, writeAssignment, writeSubscription } from './consumer-protocol.ts'
import type { Committer } from './groups.ts'
import { check } from './refusals.ts'

/** The assignment of a member until the next rebalance. */
export interface Generation extends Committer {
  readonly partitions: readonly TopicPartition[]
  /** Resolves when the member has to join again. */
  readonly ended: Promise<void>
}

/** Without a heartbeat for this long, the coordinator removes the member. */
const sessionMs = 10_000
const heartbeatMs = 2_000
/** The coordinator waits this long for the other members. */
const rebalanceMs = 30_000
const joinsMax = 20
/** Java's consumers offer this assignor, too. */
const assignor = 'range'
const protocolType = 'consumer'

/** The member has to join again, because the group has changed or no longer knows it. */
const rejoinCodes: readonly number[] = [
  errorCodes.rebalanceInProgress,
  errorCodes.illegalGeneration,
  errorCodes.unknownMemberId,
  errorCodes.memberIdRequired,
]

/** A member of a consumer group that reads one topic. It uses the classic protocol, which every server has. */
export class GroupMember {
  readonly #client: KafkaClient
  readonly #group: string
  readonly #topic: string
  /** The coordinator chooses it. */
  #memberId = ''
  #heartbeat: Timer | undefined

  constructor(client: KafkaClient, group: string, topic: string) {
    this.#client = client
    this.#group = group
    this.#topic = topic
  }

  /** Resolves when the member has its partitions; there may be none for it. */
  join(): Promise<Generation> {
    return this.#client.atCoordinator(this.#group, async (broker) => {
      for (let i = 0; i < joinsMax; i++) {
        const generation = await this.#tryJoin(broker)
        if (generation !== undefined) return generation
      }
      throw new QuorateError('overloaded', `group ${this.#group} changes all the time`)
    })
  }

  /** The others get its partitions at once. */
  async leave(): Promise<void> {
    this.#heartbeat?.cancel()
    if (this.#memberId === '') return
    const request = { groupId: this.#group, memberId: this.#memberId, members: [] }
    const broker = await this.#client.coordinator(this.#group)
    const { errorCode } = await this.#client.callBroker(broker, calls.leaveGroup, request)
    if (!rejoinCodes.includes(errorCode)) check(errorCode, `leaving group ${this.#group}`)
  }

  /** Undefined: again. */
  async #tryJoin(broker: number): Promise<Generation | undefined> {
    const joined = await this.#client.callBroker(
      broker,
      calls.joinGroup,
      {
        groupId: this.#group,
        sessionTimeoutMs: sessionMs,
        rebalanceTimeoutMs: rebalanceMs,
        memberId: this.#memberId,
        groupInstanceId: undefined,
        protocolType,
        protocols: [{ name: assignor, metadata: writeSubscription([this.#topic]) }],
        reason: undefined,
      },
      2 * rebalanceMs,
    )
    this.#memberId = joined.errorCode === errorCodes.unknownMemberId ? '' : joined.memberId
    if (rejoinCodes.includes(joined.errorCode)) return undefined
    check(joined.errorCode, `joining group ${this.#group}`)

    const { generationId: generation, memberId, leader, members } = joined
    const isAssigning = leader === memberId && !joined.skipAssignment
    const assignments = isAssigning ? assignRanges(members, await this.#client.topics()) : new Map()
    const synced = await this.#client.callBroker(
      broker,
      calls.syncGroup,
      {
        groupId: this.#group,
        generationId: generation,
        memberId,
        groupInstanceId: undefined,
        protocolType,
        protocolName: assignor,
        assignments: [...assignments].map(([id, partitions]) => ({
          memberId: id,
          assignment: writeAssignment(partitions),
        })),
      },
      2 * rebalanceMs,
    )
    if (rejoinCodes.includes(synced.errorCode)) return undefined
    check(synced.errorCode, `joining group ${this.#group}`)
    const ended = Promise.withResolvers<void>()
    this.#beat(broker, { generation, memberId }, ended.resolve)
    return { generation, memberId, partitions: readAssignment(synced.assignment), ended: ended.promise }
  }

  /** After any error, the member joins again: the coordinator may have moved, too. */
  #beat(broker: number, committer: Committer, end: () => void): void {
    const { generation, memberId } = committer
    const request = { groupId: this.#group, generationId: generation, memberId, groupInstanceId: undefined }
    this.#heartbeat = this.#client.time.startTimer(heartbeatMs, () => {
      this.#client.callBroker(broker, calls.heartbeat, request).then(({ errorCode }) => {
        if (errorCode === errorCodes.none) this.#beat(broker, committer, end)
        else end()
      }, end)
    })
  }
}

/** For each topic, the members that want it get adjacent partitions, in the order of their ids. The first may get one more. */
export function assignRanges(
  members: readonly JoinGroupResponseMember[],
  topics: readonly ClusterTopic[],
): ReadonlyMap<string, readonly TopicPartition[]> {
  const sorted = [...members].sort((left, right) => (left.memberId < right.memberId ? -1 : 1))
  const assignments = new Map<string, TopicPartition[]>(sorted.map(({ memberId }) => [memberId, []]))
  const wanted = sorted.map(({ memberId, metadata }) => ({ memberId, topics: readSubscription(metadata) }))
  for (const { name, partitions } of topics) {
    const readers = wanted.filter((member) => member.topics.includes(name))
    for (const [i, { memberId }] of readers.entries()) {
      const rest = partitions.length % readers.length
      const size = Math.floor(partitions.length / readers.length)
      const first = i * size + Math.min(i, rest)
      const end = first + size + (i < rest ? 1 : 0)
      for (let partition = first; partition < end; partition++)
        assignments.get(memberId)?.push({ topic: name, partition })
    }
  }
  return assignments
}
