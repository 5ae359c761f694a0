import { concatBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type DescribeGroupsResponseMember,
  errorCodes,
  readBatchHeader,
  splitBatches,
  zeroUuid,
} from '../codec/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import { readAssignment } from './consumer-protocol.ts'
import { fetchRequest, type Position } from './record-reader.ts'
import { check, refusalOf } from './refusals.ts'
import { byTopic, findOffsets, offsetAt } from './topics.ts'

export interface ListedGroup {
  readonly name: string
  /** Kafka's name for it, such as "Stable" or "Empty". */
  readonly state: string
}

export interface GroupMember {
  readonly id: string
  readonly clientId: string
  readonly host: string
  readonly partitions: readonly TopicPartition[]
}

export interface DescribedGroup extends ListedGroup {
  readonly members: readonly GroupMember[]
}

/** The records of a partition that a group has yet to read. */
export interface Lag extends TopicPartition {
  /** The committed offset. Undefined if the group has committed none. */
  readonly committed: number | undefined
  readonly end: number
  /** The number of unread records, including deleted ones that the group has not read. */
  readonly records: number | undefined
  /** Age of the oldest record that was not read. It cannot be negative, even if the clocks of the machines differ. */
  readonly seconds: number | undefined
}

export async function listGroups(client: KafkaClient): Promise<readonly ListedGroup[]> {
  const request = { statesFilter: [], typesFilter: [] }
  return await client.retry(async () => {
    await client.topics([])
    const groups = new Map<string, ListedGroup>()
    for (const broker of client.brokerIds()) {
      const response = await client.callBroker(broker, calls.listGroups, request)
      check(response.errorCode, `groups of node ${broker}`)
      for (const { groupId, groupState } of response.groups)
        groups.set(groupId, { name: groupId, state: groupState })
    }
    return [...groups.values()].sort((left, right) => (left.name < right.name ? -1 : 1))
  })
}

/** Returns the state and the members of a group, or undefined if there is no such group. */
export async function describeGroup(client: KafkaClient, name: string): Promise<DescribedGroup | undefined> {
  return await client.atCoordinator(name, async (broker) => {
    const request = { groups: [name], includeAuthorizedOperations: false }
    const { groups } = await client.callBroker(broker, calls.describeGroups, request)
    const [group] = groups
    if (group === undefined || group.errorCode === errorCodes.groupIdNotFound || group.groupState === 'Dead')
      return await describeEpochGroup(client, broker, name)
    check(group.errorCode, `group ${name}`, group.errorMessage)
    return { name, state: group.groupState, members: group.members.map(groupMember) }
  })
}

/** Like `describeGroup`, for a group of the newer protocol (KIP-848), which has a request of its own. */
async function describeEpochGroup(
  client: KafkaClient,
  broker: number,
  name: string,
): Promise<DescribedGroup | undefined> {
  const request = { groupIds: [name], includeAuthorizedOperations: false }
  try {
    const { groups } = await client.callBroker(broker, calls.consumerGroupDescribe, request)
    const [group] = groups
    if (group === undefined || group.errorCode === errorCodes.groupIdNotFound) return undefined
    check(group.errorCode, `group ${name}`, group.errorMessage)
    const members = group.members.map(({ memberId, clientId, clientHost, assignment }) => ({
      id: memberId,
      clientId,
      host: clientHost,
      partitions: assignment.topicPartitions.flatMap(({ topicName, partitions }) =>
        partitions.map((partition) => ({ topic: topicName, partition })),
      ),
    }))
    return { name, state: group.groupState, members }
  } catch (error) {
    // A server that does not know the protocol has no such groups.
    if (isQuorateError(error, 'unimplemented')) return undefined
    throw error
  }
}

function groupMember(member: DescribeGroupsResponseMember): GroupMember {
  const { memberId, clientId, clientHost, memberAssignment } = member
  return { id: memberId, clientId, host: clientHost, partitions: readAssignment(memberAssignment) }
}

/** `metadata` is any string that the consumer stores with the offset. */
export interface CommittedPosition extends Position {
  readonly metadata?: string
}

/**
 * The committed offsets of a group. The new owner of partitions names them in `owned`, and then waits for transactions that are
 * about to commit offsets for them (KIP-447).
 */
export async function committedOffsets(
  client: KafkaClient,
  group: string,
  owned?: readonly TopicPartition[],
): Promise<readonly CommittedPosition[]> {
  const wanted =
    owned &&
    byTopic(owned).map(([name, theirs]) => ({ name, partitionIndexes: theirs.map((each) => each.partition) }))
  const request = { groupId: group, topics: wanted, groups: [], requireStable: owned !== undefined }
  return await client.atCoordinator(group, async (broker) => {
    const { errorCode, topics } = await client.callBroker(broker, calls.offsetFetch, request)
    check(errorCode, `offsets of group ${group}`)
    // A refusal must not look like a partition without an offset, which its owner would read from another place.
    for (const { name, partitions } of owned === undefined ? [] : topics) {
      for (const { partitionIndex, errorCode: code } of partitions) {
        const what = `offset of group ${group} in partition ${partitionIndex} of ${name}`
        if (code === errorCodes.unstableOffsetCommit)
          throw new QuorateError('overloaded', `${what}: a transaction that commits it is still open`)
        check(code, what)
      }
    }
    return topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(({ committedOffset }) => committedOffset >= 0)
        .map(({ partitionIndex, committedOffset, metadata = '' }) => ({
          topic: name,
          partition: partitionIndex,
          offset: committedOffset,
          metadata,
        })),
    )
  })
}

/** The committer: a member in a generation, or anybody while the group has no members. */
export interface Committer {
  readonly generation: number
  readonly memberId: string
}
const nobody: Committer = { generation: -1, memberId: '' }

/** What a transaction commits for a member of a group. */
export interface GroupOffsets extends Committer {
  readonly group: string
  readonly positions: readonly CommittedPosition[]
}

/** After these codes, the member has to join again, because the group has changed or no longer knows it. */
export const rejoinCodes: readonly number[] = [
  errorCodes.rebalanceInProgress,
  errorCodes.illegalGeneration,
  errorCodes.unknownMemberId,
  errorCodes.memberIdRequired,
]

/** Like `check`, for the request of a member. Error `session-expired`: its generation is over. */
export function checkMember(errorCode: number, what: string): void {
  if (rejoinCodes.includes(errorCode))
    throw new QuorateError('session-expired', `${what}: the group has rebalanced meanwhile`)
  check(errorCode, what)
}

/**
 * Commits offsets. Errors: `session-expired` if `committer` is out of date; without one, `invalid-argument` if the group has
 * members.
 */
export async function commitOffsets(
  client: KafkaClient,
  group: string,
  positions: readonly CommittedPosition[],
  committer: Committer = nobody,
): Promise<void> {
  const topics = byTopic(positions).map(([name, theirs]) => ({
    name,
    partitions: theirs.map(({ partition, offset, metadata = '' }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: -1,
      committedMetadata: metadata,
    })),
  }))
  const request = {
    groupId: group,
    generationIdOrMemberEpoch: committer.generation,
    memberId: committer.memberId,
    groupInstanceId: undefined,
    retentionTimeMs: -1,
    topics,
  }
  const checkCode = committer === nobody ? check : checkMember
  await client.atCoordinator(group, async (broker) => {
    const response = await client.callBroker(broker, calls.offsetCommit, request)
    for (const { name, partitions } of response.topics)
      for (const { partitionIndex, errorCode } of partitions)
        checkCode(errorCode, `offset of group ${group} in partition ${partitionIndex} of ${name}`)
  })
}

export async function deleteGroup(client: KafkaClient, name: string): Promise<void> {
  const request = { groupsNames: [name] }
  await client.atCoordinator(name, async (broker) => {
    const { results } = await client.callBroker(broker, calls.deleteGroups, request)
    for (const { errorCode } of results) {
      if (errorCode === errorCodes.nonEmptyGroup)
        throw new QuorateError('invalid-argument', `group ${name} has members; stop them first`)
      check(errorCode, `group ${name}`)
    }
  })
}

/** Deletes some offsets of a group that has no members. */
export async function deleteOffsets(
  client: KafkaClient,
  group: string,
  partitions: readonly TopicPartition[],
): Promise<void> {
  const topics = byTopic(partitions).map(([name, theirs]) => ({
    name,
    partitions: theirs.map(({ partition }) => ({ partitionIndex: partition })),
  }))
  await client.atCoordinator(group, async (broker) => {
    const response = await client.callBroker(broker, calls.offsetDelete, { groupId: group, topics })
    check(response.errorCode, `offsets of group ${group}`)
    for (const { name, partitions: theirs } of response.topics)
      for (const { partitionIndex, errorCode } of theirs)
        check(errorCode, `offset of group ${group} in partition ${partitionIndex} of ${name}`)
  })
}

/** The lag of a group in these partitions, in their order. */
export async function groupLag(
  client: KafkaClient,
  group: string,
  partitions: readonly TopicPartition[],
): Promise<readonly Lag[]> {
  const committed = new Map<string, number>()
  for (const { topic, partition, offset } of await committedOffsets(client, group))
    committed.set(`${topic}-${partition}`, offset)
  const [ends, starts] = await Promise.all([
    findOffsets(client, partitions, offsetAt.end),
    findOffsets(client, partitions, offsetAt.start),
  ])
  const lags: Lag[] = []
  for (const [i, { topic, partition }] of partitions.entries()) {
    const end = ends[i] ?? 0
    const offset = committed.get(`${topic}-${partition}`)
    const records = offset === undefined ? undefined : Math.max(0, end - offset)
    const oldest = { topic, partition, offset: Math.max(offset ?? 0, starts[i] ?? 0) }
    const isNew = offset === undefined
    const isBehind = !isNew && oldest.offset < end
    const seconds = isBehind ? await ageSeconds(client, oldest) : isNew ? undefined : 0
    lags.push({ topic, partition, committed: offset, end, records, seconds })
  }
  return lags
}

/** How long ago the record at this position was written. Undefined if it was deleted meanwhile. */
async function ageSeconds(client: KafkaClient, position: Position): Promise<number | undefined> {
  const [timestamp] = await client.atLeaders([position], async (broker) => {
    const { topic, partition, offset } = position
    const wanted = {
      partition,
      currentLeaderEpoch: -1,
      fetchOffset: offset,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
      // One byte suffices, because the server always sends the first batch completely.
      partitionMaxBytes: 1,
      replicaDirectoryId: zeroUuid,
    }
    const topics = [{ topic, topicId: zeroUuid, partitions: [wanted] }]
    const request = { ...fetchRequest, maxWaitMs: 0, maxBytes: 1, topics }
    const { responses } = await client.callBroker(broker, calls.fetch, request)
    const result = responses[0]?.partitions[0]
    if (result === undefined || result.errorCode === errorCodes.offsetOutOfRange) return [Number.NaN]
    const refusal = refusalOf(result.errorCode, `partition ${partition} of ${topic}`)
    const [batch] = splitBatches(concatBytes(result.records ?? []))
    if (refusal !== undefined || batch === undefined) return [refusal ?? Number.NaN]
    const { isLogAppendTime, maxTimestamp, baseTimestamp } = readBatchHeader(batch)
    return [isLogAppendTime ? maxTimestamp : baseTimestamp]
  })
  if (timestamp === undefined || Number.isNaN(timestamp)) return undefined
  return Math.max(0, (client.time.wallMs() - timestamp) / 1_000)
}
