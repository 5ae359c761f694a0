import { QuorateError, utf8Encode } from '../../../base/util/index.ts'
import { partitionName, type Topic, topicIdOf } from '../../broker/index.ts'
import {
  errorCodes,
  type OffsetCommitRequest,
  type OffsetCommitRequestPartition,
  type OffsetCommitResponse,
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
  type OffsetFetchRequest,
  type OffsetFetchRequestTopic,
  type OffsetFetchResponse,
  type OffsetFetchResponsePartition,
  type OffsetFetchResponseTopic,
} from '../../codec/index.ts'
import type { CommittedOffset, PartitionName } from '../../state/index.ts'
import { forbidden } from '../access/index.ts'
import { coordinatorFailure } from '../groups/index.ts'
import { firstTimes, mapInTurns, mapPartitions, parallelItemsMax } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'
import { catchUpCatalog } from './catch-up.ts'

const offsetsTimeoutMs = 30_000
/** offset.metadata.max.bytes of Kafka. */
const metadataBytesMax = 4096
/** kafkajs resets a group to the start with this offset, and must read it back. */
const earliest = -2
/**
 * The log has no negative offsets. So `earliest` is stored as 0, which means the same for lag and backlogs, and its metadata
 * begins with this mark.
 */
const earliestMark = '\0earliest\0'

// ---- OffsetCommit -------------------------------------------------------------------------------------------

export const offsetCommit: Handler<OffsetCommitRequest, OffsetCommitResponse> = {
  async handle(call, request) {
    const { broker, groups } = call
    const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generationId } = request
    if (call.budget.shortage('kafka')?.resource === 'memory') await checkRoom(call, groupId)
    const member = { groupId, memberId, groupInstanceId, generationId }
    const refused = groups.use(groupId, (coordinators, nowMs) =>
      coordinators.checkCommit(call.version, member, nowMs),
    )
    if (refused !== errorCodes.none) return commitResponse(request, () => refused)
    const changes = new Map<PartitionName, CommittedOffset | undefined>()
    const response = commitResponse(request, (name, committed) => {
      const topic = broker.topic(name)
      const errorCode = commitProblem(topic, committed)
      if (topic === undefined || errorCode !== errorCodes.none) return errorCode
      const partition = partitionName(topic, committed.partitionIndex)
      changes.set(partition, storedOffset(partition, committed))
      return errorCode
    })
    const offsets = [...changes.values()].filter((offset) => offset !== undefined)
    const removed = [...changes.keys()].filter((partition) => changes.get(partition) === undefined)
    if (offsets.length > 0) await broker.groups.commit(groupId, offsets, offsetsTimeoutMs)
    if (removed.length > 0) await broker.groups.deleteOffsets(groupId, removed, offsetsTimeoutMs)
    return response
  },
  fail: (request, { errorCode }) => commitResponse(request, () => errorCode),
}

/** Throws `overloaded` for a new group if memory is at its limit. The consumers of existing groups go on. */
async function checkRoom({ broker, budget, groups }: Call, groupId: string): Promise<void> {
  if (budget.shortage('kafka')?.isRefused !== true || groups.use(groupId, (all) => all.has(groupId))) return
  if ((await broker.groups.offsets(groupId, offsetsTimeoutMs)).committed.length === 0)
    throw new QuorateError('overloaded', 'the node has no memory for the offsets of another group')
}

/** Returns the offset as it is stored. Undefined for a negative offset other than `earliest`, which means that there is none. */
function storedOffset(
  partition: PartitionName,
  {
    committedOffset: offset,
    committedLeaderEpoch,
    committedMetadata: metadata = '',
  }: OffsetCommitRequestPartition,
): CommittedOffset | undefined {
  const leaderEpoch = Math.max(committedLeaderEpoch, -1)
  if (offset === earliest) return { partition, offset: 0, leaderEpoch, metadata: earliestMark + metadata }
  return offset < 0 ? undefined : { partition, offset, leaderEpoch, metadata }
}

export function commitResponse(
  request: Pick<OffsetCommitRequest, 'topics'>,
  errorOf: (topic: string, partition: OffsetCommitRequestPartition) => number,
): OffsetCommitResponse {
  const topics = request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((partition) => ({
      partitionIndex: partition.partitionIndex,
      errorCode: errorOf(name, partition),
    })),
  }))
  return { throttleTimeMs: 0, topics }
}

export function commitProblem(topic: Topic | undefined, partition: OffsetCommitRequestPartition): number {
  const { partitionIndex, committedOffset, committedMetadata = '' } = partition
  if (topic?.partitions[partitionIndex] === undefined) return errorCodes.unknownTopicOrPartition
  if (!Number.isSafeInteger(committedOffset)) return errorCodes.offsetOutOfRange
  // UTF-8 needs at most three bytes for each UTF-16 unit, so short metadata need not be encoded.
  const isShort = committedMetadata.length * 3 <= metadataBytesMax
  if (!isShort && utf8Encode(committedMetadata).length > metadataBytesMax)
    return errorCodes.offsetMetadataTooLarge
  return errorCodes.none
}

// ---- OffsetFetch --------------------------------------------------------------------------------------------

export const offsetFetch: Handler<OffsetFetchRequest, OffsetFetchResponse> = {
  async handle(call, request) {
    // Offsets are stored by topic id. A node that has missed a topic would report none, and the consumer would skip records.
    const knowsTopics = await catchUpCatalog(call.broker)
    const isUnsure = (offsets: GroupOffsets): boolean => !knowsTopics && offsets.hasUnknownTopic
    if (call.version < 8) {
      const offsets = await GroupOffsets.read(call, request.groupId, request.requireStable)
      if (isUnsure(offsets)) return refuseFetch(request, errorCodes.coordinatorLoadInProgress)
      const topics = await offsets.topicsOf(request.topics)
      return { throttleTimeMs: 0, topics, errorCode: errorCodes.none, groups: [] }
    }
    const read = new Map<string, Promise<GroupOffsets>>()
    const groups = await mapInTurns(
      call.time,
      request.groups,
      async ({ groupId, memberId, memberEpoch, topics }) => {
        try {
          // Only the coordinator knows the members. Other nodes let a stale member read, which is harmless because it cannot
          // commit.
          const refused =
            call.groups.useIfHosted(groupId, ({ epochs }) =>
              epochs.checkFetch({ groupId, memberId, memberEpoch }),
            ) ?? errorCodes.none
          if (refused !== errorCodes.none) return { groupId, topics: [], errorCode: refused }
          const reading = read.get(groupId) ?? GroupOffsets.read(call, groupId, request.requireStable)
          read.set(groupId, reading)
          const offsets = await reading
          if (isUnsure(offsets))
            return { groupId, topics: [], errorCode: errorCodes.coordinatorLoadInProgress }
          return { groupId, topics: await offsets.topicsOf(topics), errorCode: errorCodes.none }
        } catch (error) {
          return { groupId, topics: [], errorCode: coordinatorFailure(error).errorCode }
        }
      },
      parallelItemsMax,
    )
    return { throttleTimeMs: 0, topics: [], errorCode: errorCodes.none, groups }
  },
  fail: (request, { errorCode }) => refuseFetch(request, errorCode),
}

function refuseFetch(request: OffsetFetchRequest, errorCode: number): OffsetFetchResponse {
  return {
    throttleTimeMs: 0,
    // Each partition has the error too, because version 1 has no other field for it.
    topics: (request.topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({ ...noOffset, partitionIndex, errorCode })),
    })),
    errorCode,
    groups: request.groups.map(({ groupId }) => ({ groupId, topics: [], errorCode })),
  }
}

const noOffset: OffsetFetchResponsePartition = {
  partitionIndex: -1,
  committedOffset: -1,
  committedLeaderEpoch: -1,
  metadata: '',
  errorCode: errorCodes.none,
}

/** The offsets of one group for one request. Each is returned once, however often the request asks for it. */
class GroupOffsets {
  readonly #call: Call
  readonly #committed: ReadonlyMap<PartitionName, CommittedOffset>
  readonly #pending: ReadonlySet<PartitionName>
  readonly #isFirst = firstTimes()
  #hasListedAll = false

  private constructor(
    call: Call,
    committed: readonly CommittedOffset[],
    pending: ReadonlySet<PartitionName>,
  ) {
    this.#call = call
    this.#committed = new Map(committed.map((offset) => [offset.partition, offset]))
    this.#pending = pending
  }

  /** Whether the topic of an offset is unknown: it was deleted, or this node has not heard of it yet. */
  get hasUnknownTopic(): boolean {
    return [...this.#committed.keys(), ...this.#pending].some(
      (name) => this.#call.broker.topicById(topicIdOf(name)) === undefined,
    )
  }

  /**
   * Reads the offsets. With `isStable`, one that a transaction is about to change is an error, after which the consumer asks
   * again.
   */
  static async read(call: Call, groupId: string, isStable: boolean): Promise<GroupOffsets> {
    const { committed, pending } = await call.broker.groups.offsets(groupId, offsetsTimeoutMs)
    return new GroupOffsets(call, committed, isStable ? pending : new Set())
  }

  /** Returns the offsets in the `wanted` partitions; if that is undefined, in all partitions that have one. */
  async topicsOf(
    wanted: readonly OffsetFetchRequestTopic[] | undefined,
  ): Promise<OffsetFetchResponseTopic[]> {
    const call = this.#call
    const results = await mapPartitions(
      call.time,
      wanted ?? this.#allTopics(),
      (topic) => topic.partitionIndexes,
      ({ name }, partitionIndex) => {
        if (!this.#isFirst(name, partitionIndex)) return undefined
        const refused = forbidden(call, 'describe', 'topic', name)
        if (refused !== undefined) return { ...noOffset, partitionIndex, errorCode: refused.errorCode }
        // A topic that is being restored gets a retriable error. After "no offset", the consumer would begin at an end of the
        // partition.
        if (call.broker.restoringTopic(name) !== undefined)
          return { ...noOffset, partitionIndex, errorCode: errorCodes.unstableOffsetCommit }
        return this.#fieldsOf(call.broker.topic(name), partitionIndex)
      },
    )
    return results.map(({ topic, partitions }) => ({ name: topic.name, partitions }))
  }

  /** Returns the topics with offsets that the client may describe, sorted by name; but only at the first call. */
  #allTopics(): readonly OffsetFetchRequestTopic[] {
    if (this.#hasListedAll) return []
    this.#hasListedAll = true
    const byId = new Map<string, number[]>()
    for (const name of new Set([...this.#committed.keys(), ...this.#pending])) {
      const [id = '', partition] = name.split('-')
      const partitions = byId.get(id) ?? []
      partitions.push(Number(partition))
      byId.set(id, partitions)
    }
    const topics = [...byId].flatMap(([id, partitions]) => {
      const name = this.#call.broker.topicById(id)?.name
      if (name === undefined || forbidden(this.#call, 'describe', 'topic', name) !== undefined) return []
      return [{ name, partitionIndexes: partitions.sort((left, right) => left - right) }]
    })
    return topics.sort((left, right) => (left.name < right.name ? -1 : 1))
  }

  #fieldsOf(topic: Topic | undefined, partitionIndex: number): OffsetFetchResponsePartition {
    const name = topic === undefined ? '' : partitionName(topic, partitionIndex)
    if (this.#pending.has(name))
      return { ...noOffset, partitionIndex, errorCode: errorCodes.unstableOffsetCommit }
    const found = this.#committed.get(name)
    if (found === undefined) return { ...noOffset, partitionIndex }
    const { offset, leaderEpoch, metadata } = found
    const isEarliest = offset === 0 && metadata.startsWith(earliestMark)
    return {
      ...noOffset,
      partitionIndex,
      committedOffset: isEarliest ? earliest : offset,
      committedLeaderEpoch: leaderEpoch,
      metadata: isEarliest ? metadata.slice(earliestMark.length) : metadata,
    }
  }
}

// ---- OffsetDelete -------------------------------------------------------------------------------------------

export const offsetDelete: Handler<OffsetDeleteRequest, OffsetDeleteResponse> = {
  async handle({ broker, groups }, request) {
    const { groupId } = request
    const group = groups.use(groupId, ({ classic }) => classic.describe(groupId))
    const isKnown = group !== undefined || groups.use(groupId, ({ epochs }) => epochs.has(groupId))
    if (!isKnown && !broker.groups.hasOffsets(groupId))
      return { throttleTimeMs: 0, errorCode: errorCodes.groupIdNotFound, topics: [] }
    // The server does not read the topics of classic members, so it keeps the offsets of all while there are such members.
    const hasClassicMembers = group !== undefined && group.groupState !== 'Empty'
    const deleted: string[] = []
    const subscribed = groups.use(groupId, ({ epochs }) => epochs.subscribedTopics(groupId))
    const topics = request.topics.map(({ name, partitions }) => {
      const topic = broker.topic(name)
      const isInUse = hasClassicMembers || subscribed.has(name)
      const results = partitions.map(({ partitionIndex }) => {
        if (isInUse) return { partitionIndex, errorCode: errorCodes.groupSubscribedToTopic }
        if (topic?.partitions[partitionIndex] === undefined)
          return { partitionIndex, errorCode: errorCodes.unknownTopicOrPartition }
        deleted.push(partitionName(topic, partitionIndex))
        return { partitionIndex, errorCode: errorCodes.none }
      })
      return { name, partitions: results }
    })
    if (deleted.length > 0) await broker.groups.deleteOffsets(groupId, deleted, offsetsTimeoutMs)
    return { throttleTimeMs: 0, errorCode: errorCodes.none, topics }
  },
  fail: (_, { errorCode }) => ({ throttleTimeMs: 0, errorCode, topics: [] }),
}
