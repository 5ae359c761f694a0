import { type FoundRecord, hasPolicy, partitionName, type Topic } from '../../broker/index.ts'
import {
  type CurrentLeader,
  type DeleteRecordsRequest,
  type DeleteRecordsRequestPartition,
  type DeleteRecordsResponse,
  type DeleteRecordsResponsePartition,
  errorCodes,
  type ListOffsetsRequest,
  type ListOffsetsRequestPartition,
  type ListOffsetsResponse,
  type ListOffsetsResponsePartition,
  type NodeEndpoint,
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochRequestPartition,
  type OffsetForLeaderEpochResponse,
  type OffsetForLeaderEpochResponsePartition,
  zeroUuid,
} from '../../codec/index.ts'
import type { PartitionState } from '../../state/index.ts'
import { type Failure, failureOf, mapPartitionsInParallel, refusal } from '../requests/index.ts'
import { topicNameLengthMax } from '../settings/index.ts'
import { type Call, type Handler, timeoutOf } from './call.ts'

/** How long the other voters may take to confirm that this node still leads. Clients retry the request after that. */
const confirmTimeoutMs = 10_000

/** The isolation level of consumers that read no records of open and aborted transactions. */
export const readCommitted = 1

/** Why a client cannot use this partition here; undefined if it can. `leaderEpoch` is the one that the client knows, or -1. */
export function partitionProblem(
  { broker }: Call,
  topic: Topic,
  partition: number,
  leaderEpoch: number,
): Failure | undefined {
  if (partition < 0 || partition >= topic.partitions.length)
    return refusal('unknownTopicOrPartition', `topic "${topic.name}" has no partition ${partition}`)
  if (leaderEpoch < 0) return undefined
  const { epoch } = broker.leaderOf(topic, partition)
  if (leaderEpoch === epoch) return undefined
  // A node without a replica will never learn the epoch, and after UNKNOWN_LEADER_EPOCH clients would ask it again.
  if (leaderEpoch > epoch && broker.storedBytes(topic, partition) === undefined)
    return refusal('notLeaderOrFollower', 'this node has no replica of the partition')
  return leaderEpoch < epoch
    ? refusal('fencedLeaderEpoch', `the leader epoch is ${epoch}, not ${leaderEpoch} any more`)
    : refusal('unknownLeaderEpoch', `the leader epoch is ${epoch}, and not yet ${leaderEpoch}`)
}

export function unknownTopic(name: string): Failure {
  return refusal('unknownTopicOrPartition', `there is no topic "${name.slice(0, topicNameLengthMax)}"`)
}

/** The leader of a partition, for the client that asked the wrong node. */
export function currentLeader({ broker }: Call, topic: Topic, partition: number): CurrentLeader {
  const leader = broker.leaderOf(topic, partition)
  return { leaderId: leader.broker?.id ?? -1, leaderEpoch: leader.epoch }
}

/**
 * Like `currentLeader`, for Produce and Fetch, where the leader is optional. A response that waits behind another one names none,
 * and its client asks for metadata. Otherwise the leaders of different moments would arrive together, after which librdkafka can
 * stay with the wrong node for ever (confluentinc/librdkafka, pull request 5593).
 */
export function leaderHint(call: Call, topic: Topic, partition: number): CurrentLeader | undefined {
  const leader = currentLeader(call, topic, partition)
  return leader.leaderId !== -1 && call.hasTurn() ? leader : undefined
}

/** Addresses of the leaders in a response, so that the client can connect without asking for metadata (KIP-951). */
export function endpointsOf({ broker }: Call, leaders: Iterable<CurrentLeader | undefined>): NodeEndpoint[] {
  const ids = new Set<number>()
  for (const leader of leaders) if (leader !== undefined) ids.add(leader.leaderId)
  // Nearly every response names no leader.
  if (ids.size === 0) return []
  return broker
    .brokers()
    .filter(({ id }) => ids.has(id))
    .map(({ id, host, port, rack }) => ({ nodeId: id, host, port, rack }))
}

// ---- ListOffsets --------------------------------------------------------------------------------------------

/** Times with a special meaning in ListOffsets. */
const latest = -1
const earliest = -2
const maxTimestamp = -3
const earliestLocal = -4
const latestTiered = -5
/** The most searches by time for one partition in one request. Each may expand a batch. Kafka allows one. */
const searchesMax = 16

export const listOffsets: Handler<ListOffsetsRequest, ListOffsetsResponse> = {
  async handle(call, request) {
    const shared = { isolationLevel: request.isolationLevel, searches: new Map<string, number>() }
    const results = await mapPartitionsInParallel(call.time, request.topics, ({ name }, partition) =>
      listOffset(call, name, partition, shared),
    )
    return {
      throttleTimeMs: 0,
      topics: results.map(({ topic, partitions }) => ({ name: topic.name, partitions })),
    }
  },
  fail: (request, { errorCode }) => ({
    throttleTimeMs: 0,
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => offsetError(partitionIndex, errorCode)),
    })),
  }),
}

async function listOffset(
  call: Call,
  name: string,
  { partitionIndex, timestamp, currentLeaderEpoch }: ListOffsetsRequestPartition,
  { isolationLevel, searches }: { readonly isolationLevel: number; readonly searches: Map<string, number> },
): Promise<ListOffsetsResponsePartition> {
  const { broker } = call
  const topic = broker.topic(name)
  const problem =
    topic === undefined
      ? unknownTopic(name)
      : partitionProblem(call, topic, partitionIndex, currentLeaderEpoch)
  if (topic === undefined || problem !== undefined)
    return offsetError(partitionIndex, problem?.errorCode ?? errorCodes.unknownTopicOrPartition)
  const { epoch } = broker.leaderOf(topic, partitionIndex)
  const resultOf = (offset: number, time = -1, leaderEpoch = epoch): ListOffsetsResponsePartition => ({
    partitionIndex,
    errorCode: errorCodes.none,
    timestamp: time,
    offset,
    leaderEpoch,
  })
  try {
    // A leader that was replaced without knowing it would miss the newest records.
    const state = await broker.confirmPartition(topic, partitionIndex, confirmTimeoutMs)
    const endOffset = isolationLevel === readCommitted ? state.stableOffset : state.endOffset
    switch (timestamp) {
      case latest:
        return resultOf(endOffset)
      case earliest:
      case earliestLocal:
        return resultOf(state.startOffset, -1, state.epochs[0]?.epoch)
      case latestTiered:
        return resultOf(-1, -1, -1)
    }
    const key = partitionName(topic, partitionIndex)
    const searchCount = (searches.get(key) ?? 0) + 1
    searches.set(key, searchCount)
    if ((timestamp < 0 && timestamp !== maxTimestamp) || searchCount > searchesMax)
      return offsetError(partitionIndex, errorCodes.invalidRequest)
    const find: FindRecord = (time) => broker.findTimestamp(topic, partitionIndex, time)
    const found = await (timestamp === maxTimestamp ? findNewest(state, find) : find(timestamp))
    if (found === undefined || found.offset >= endOffset) return resultOf(-1, -1, -1)
    return resultOf(found.offset, found.timestamp, found.leaderEpoch)
  } catch (error) {
    return offsetError(partitionIndex, failureOf(error, true).errorCode)
  }
}

type FindRecord = (timestamp: number) => Promise<FoundRecord | undefined>

/**
 * Returns the first record with the largest timestamp. The segments know that timestamp, unless its record was deleted or
 * compacted away. Then a binary search finds the largest that is left.
 */
async function findNewest({ segments }: PartitionState, find: FindRecord): Promise<FoundRecord | undefined> {
  let high = -1
  for (const segment of segments) high = Math.max(high, segment.maxTimestamp)
  let newest = await find(high)
  if (newest !== undefined) return newest
  newest = await find(-1)
  // Invariant: no record has the time `high` or a later one.
  while (newest !== undefined && newest.timestamp + 1 < high) {
    const middle: number = newest.timestamp + Math.floor((high - newest.timestamp) / 2)
    const later: FoundRecord | undefined = await find(middle)
    if (later === undefined) high = middle
    else newest = later
  }
  return newest
}

function offsetError(partitionIndex: number, errorCode: number): ListOffsetsResponsePartition {
  return { partitionIndex, errorCode, timestamp: -1, offset: -1, leaderEpoch: -1 }
}

// ---- OffsetForLeaderEpoch -----------------------------------------------------------------------------------

/**
 * Tells a consumer where a leader epoch ended, so that it can find out whether the log was truncated behind its position. That
 * never happens here, because a partition has only committed records.
 */
export const offsetForLeaderEpoch: Handler<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse> = {
  async handle(call, request) {
    const results = await mapPartitionsInParallel(call.time, request.topics, ({ topic }, partition) =>
      epochEnd(call, topic, partition),
    )
    return {
      throttleTimeMs: 0,
      topics: results.map(({ topic: { topic }, partitions }) => ({ topic, partitions })),
    }
  },
  fail: (request, { errorCode }) => ({
    throttleTimeMs: 0,
    topics: request.topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({
        errorCode,
        partition,
        leaderEpoch: -1,
        endOffset: -1,
      })),
    })),
  }),
}

function epochEnd(
  call: Call,
  name: string,
  { partition, currentLeaderEpoch, leaderEpoch: wanted }: OffsetForLeaderEpochRequestPartition,
): OffsetForLeaderEpochResponsePartition {
  const resultOf = (
    errorCode: number,
    leaderEpoch = -1,
    endOffset = -1,
  ): OffsetForLeaderEpochResponsePartition => ({
    errorCode,
    partition,
    leaderEpoch,
    endOffset,
  })
  const topic = call.broker.topic(name)
  if (topic === undefined) return resultOf(errorCodes.unknownTopicOrPartition)
  const problem = partitionProblem(call, topic, partition, currentLeaderEpoch)
  if (problem !== undefined) return resultOf(problem.errorCode)
  try {
    const { epochs, startOffset, endOffset } = call.broker.partition(topic, partition)
    const current = call.broker.leaderOf(topic, partition).epoch
    if (wanted > current) return resultOf(errorCodes.none)
    if (wanted === current) return resultOf(errorCodes.none, current, endOffset)
    const after = epochs.findIndex(({ epoch }) => epoch > wanted)
    if (after === 0) return resultOf(errorCodes.none, wanted, startOffset)
    const before = after < 0 ? epochs.at(-1) : epochs[after - 1]
    if (before === undefined) return resultOf(errorCodes.none)
    return resultOf(errorCodes.none, before.epoch, after < 0 ? endOffset : epochs[after]?.startOffset)
  } catch (error) {
    return resultOf(failureOf(error, true).errorCode)
  }
}

// ---- DeleteRecords ------------------------------------------------------------------------------------------

export const deleteRecords: Handler<DeleteRecordsRequest, DeleteRecordsResponse> = {
  async handle(call, request) {
    const results = await mapPartitionsInParallel(call.time, request.topics, (topic, partition) =>
      deleteBefore(call, topic, partition, timeoutOf(request.timeoutMs)),
    )
    return {
      throttleTimeMs: 0,
      topics: results.map(({ topic, partitions }) => ({ name: topic.name, partitions })),
    }
  },
  fail: (request, { errorCode }) => ({
    throttleTimeMs: 0,
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, lowWatermark: -1, errorCode })),
    })),
  }),
}

async function deleteBefore(
  call: Call,
  { name, topicId }: DeleteRecordsRequest['topics'][number],
  { partitionIndex, offset }: DeleteRecordsRequestPartition,
  timeoutMs: number,
): Promise<DeleteRecordsResponsePartition> {
  const refuse = (errorCode: number): DeleteRecordsResponsePartition => ({
    partitionIndex,
    lowWatermark: -1,
    errorCode,
  })
  const topic = call.broker.topic(name)
  if (topic === undefined) return refuse(errorCodes.unknownTopicOrPartition)
  if (topicId !== zeroUuid && topicId !== topic.id) return refuse(errorCodes.unknownTopicId)
  const problem = partitionProblem(call, topic, partitionIndex, -1)
  if (problem !== undefined) return refuse(problem.errorCode)
  // A topic that is only compacted refuses this, because an old record may be the only value of its key.
  if (hasPolicy(topic.configuration, 'compact') && !hasPolicy(topic.configuration, 'delete'))
    return refuse(errorCodes.policyViolation)
  if (offset < -1 || !Number.isSafeInteger(offset)) return refuse(errorCodes.offsetOutOfRange)
  try {
    const lowWatermark = await call.broker.deleteRecords(topic, partitionIndex, offset, timeoutMs)
    return { partitionIndex, lowWatermark, errorCode: errorCodes.none }
  } catch (error) {
    // -1 means all records until now, and a retried request would delete more.
    return refuse(failureOf(error, offset >= 0).errorCode)
  }
}
