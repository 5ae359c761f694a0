/**
 * The positions of share groups in partitions, for administrators. The leaders of the partitions notice a change by its version.
 */
import { QuorateError } from '../../../base/util/index.ts'
import { type Broker, partitionName, type ShareProgress, type Topic } from '../../broker/index.ts'
import {
  type AlterShareGroupOffsetsRequest,
  type AlterShareGroupOffsetsResponse,
  type DeleteShareGroupOffsetsRequest,
  type DeleteShareGroupOffsetsResponse,
  type DescribeShareGroupOffsetsRequest,
  type DescribeShareGroupOffsetsRequestGroup,
  type DescribeShareGroupOffsetsResponse,
  type DescribeShareGroupOffsetsResponseGroup,
  type DescribeShareGroupOffsetsResponsePartition,
  errorCodes,
} from '../../codec/index.ts'
import { SharePartition } from '../../share-groups/index.ts'
import { forbidden } from '../access/index.ts'
import { coordinatorFailure, orRefused } from '../groups/index.ts'
import {
  distinct,
  type Failure,
  firstTimes,
  mapInTurns,
  none,
  parallelItemsMax,
  refusal,
} from '../requests/index.ts'
import { hintedShareLimits } from '../shares/index.ts'
import type { Call, Handler } from './call.ts'

const timeoutMs = 30_000
const confirmMsMax = 5_000
/** A change is tried this often, because members that are still busy can change the state at the same time. */
const attemptsMax = 10
/** The id of a topic that does not exist. */
const noTopicId = '0'.repeat(32)
const repeated = refusal('invalidRequest', 'the request has this partition more than once')

// ---- describe -------------------------------------------------------------------------------------------------

export const describeShareGroupOffsets: Handler<
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse
> = {
  async handle(call, request) {
    const groups = await mapInTurns(
      call.time,
      await distinct(call.time, request.groups, ({ groupId }) => groupId),
      (group) =>
        orRefused(
          () => describeGroup(call, group, request.includeDelivered),
          (failure) => ({ groupId: group.groupId, topics: [], ...fieldsOf(failure) }),
        ),
    )
    return { throttleTimeMs: 0, groups, includesDelivered: request.includeDelivered }
  },
  fail: ({ groups }, { errorCode, text }) => ({
    throttleTimeMs: 0,
    groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode, errorMessage: text })),
    includesDelivered: false,
  }),
}

async function describeGroup(
  call: Call,
  { groupId, topics: wanted }: DescribeShareGroupOffsetsRequestGroup,
  includesDelivered: boolean,
): Promise<DescribeShareGroupOffsetsResponseGroup> {
  const { broker, groups } = call
  const refusalFor = (name: string): Failure | undefined => forbidden(call, 'describe', 'topic', name)
  if (!groups.use(groupId, ({ shares }) => shares.has(groupId)))
    return { groupId, topics: [], ...fieldsOf(noGroup(groupId)) }
  const named = wanted && [...new Set(wanted.flatMap(({ topicName }) => broker.topic(topicName) ?? []))]
  const progress = await broker.shares.read(groupId, partitionsOf(named ?? broker.topics()), timeoutMs)
  const described = { broker, group: groupId, progress, includesDelivered }
  const isFirst = firstTimes()
  const topics =
    wanted === undefined
      ? broker
          .topics()
          .filter(({ name }) => refusalFor(name) === undefined)
          .map((topic) => {
            const all = topic.partitions.map((_, partition) => describePartition(described, topic, partition))
            return {
              topicName: topic.name,
              topicId: topic.id,
              partitions: all.filter((each) => each.startOffset >= 0),
            }
          })
      : wanted.map(({ topicName, partitions }) => {
          const refused = refusalFor(topicName)
          if (refused !== undefined) {
            const unseen = { startOffset: -1, leaderEpoch: 0, lag: -1, delivered: [], ...fieldsOf(refused) }
            return {
              topicName,
              topicId: noTopicId,
              partitions: partitions.map((partitionIndex) => ({ partitionIndex, ...unseen })),
            }
          }
          const topic = broker.topic(topicName)
          return {
            topicName,
            topicId: topic?.id ?? noTopicId,
            partitions: partitions
              .filter((partition) => isFirst(topicName, partition))
              .map((partition) => describePartition(described, topic, partition)),
          }
        })
  const found = topics.filter(({ partitions }) => wanted !== undefined || partitions.length > 0)
  return { groupId, topics: found, ...fieldsOf(none) }
}

interface DescribedGroup {
  readonly broker: Broker
  readonly group: string
  readonly progress: ReadonlyMap<string, ShareProgress>
  readonly includesDelivered: boolean
}

/** Returns the progress of a group in one partition. Its offset is -1 if the group has not begun there. */
function describePartition(
  { broker, group, progress, includesDelivered }: DescribedGroup,
  topic: Topic | undefined,
  partitionIndex: number,
): DescribeShareGroupOffsetsResponsePartition {
  const unknown = { partitionIndex, startOffset: -1, leaderEpoch: 0, lag: -1, delivered: [] }
  if (topic?.partitions[partitionIndex] === undefined)
    return { ...unknown, ...fieldsOf(refusal('unknownTopicOrPartition', 'there is no such partition')) }
  const saved = progress.get(partitionName(topic, partitionIndex))
  if (saved === undefined) return { ...unknown, ...fieldsOf(none) }
  const share = SharePartition.restore(saved.state, hintedShareLimits(broker, group), 0)
  const { startOffset, endOffset } = saved
  share.deletedBefore(startOffset)
  return {
    partitionIndex,
    startOffset: share.startOffset,
    leaderEpoch: broker.leaderOf(topic, partitionIndex).epoch,
    lag: share.lag(endOffset),
    delivered: includesDelivered ? share.delivered() : [],
    ...fieldsOf(none),
  }
}

// ---- change ---------------------------------------------------------------------------------------------------

export const alterShareGroupOffsets: Handler<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse> =
  {
    async handle(call, request) {
      const { groupId } = request
      const refused = (await creationFailure(call, groupId)) ?? refusalOf(call, groupId)
      if (refused !== undefined) return { throttleTimeMs: 0, ...fieldsOf(refused), responses: [] }
      const limits = hintedShareLimits(call.broker, groupId)
      const isFirst = firstTimes()
      const responses = await mapInTurns(call.time, request.topics, async ({ topicName, partitions }) => {
        const denied = forbidden(call, 'read', 'topic', topicName)
        const topic = denied === undefined ? call.broker.topic(topicName) : undefined
        const results = await mapInTurns(
          call.time,
          partitions,
          async ({ partitionIndex, startOffset }) => {
            const isValid = Number.isSafeInteger(startOffset) && startOffset >= 0
            const problem =
              denied ??
              (isValid ? undefined : refusal('invalidRequest', `${startOffset} is no offset`)) ??
              (isFirst(topicName, partitionIndex) ? undefined : repeated)
            if (problem !== undefined) return { partitionIndex, ...fieldsOf(problem) }
            const state = new SharePartition(startOffset, limits).encode()
            return {
              partitionIndex,
              ...fieldsOf(await replace(call.broker, groupId, topic, partitionIndex, state)),
            }
          },
          parallelItemsMax,
        )
        return { topicName, topicId: topic?.id ?? noTopicId, partitions: results }
      })
      return { throttleTimeMs: 0, ...fieldsOf(none), responses }
    },
    fail: (_, failure) => ({ throttleTimeMs: 0, ...fieldsOf(failure), responses: [] }),
  }

export const deleteShareGroupOffsets: Handler<
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse
> = {
  async handle(call, request) {
    const { groupId } = request
    const refused = refusalOf(call, groupId)
    if (refused !== undefined) return { throttleTimeMs: 0, ...fieldsOf(refused), responses: [] }
    const names = await distinct(
      call.time,
      request.topics.map(({ topicName }) => topicName),
    )
    const responses = await mapInTurns(
      call.time,
      names,
      async (topicName) => {
        const denied = forbidden(call, 'read', 'topic', topicName)
        if (denied !== undefined) return { topicName, topicId: noTopicId, ...fieldsOf(denied) }
        const topic = call.broker.topic(topicName)
        const result = topic === undefined ? noTopic(topicName) : await forgetTopics(call, groupId, [topic])
        return { topicName, topicId: topic?.id ?? noTopicId, ...fieldsOf(result) }
      },
      parallelItemsMax,
    )
    return { throttleTimeMs: 0, ...fieldsOf(none), responses }
  },
  fail: (_, failure) => ({ throttleTimeMs: 0, ...fieldsOf(failure), responses: [] }),
}

/** The progress of share groups in all topics, for one request that deletes groups. */
export class SharePlaces {
  readonly #call: Call
  /** The groups that have begun in any partition. They are read once, because a request can name very many groups. */
  #groups: Promise<ReadonlySet<string>> | undefined
  #confirmation: Promise<void> | undefined

  constructor(call: Call) {
    this.#call = call
  }

  /**
   * Deletes what a group has in all topics. Returns whether there was something. The catalog of this node may lack a topic, so it
   * asks the core first, and fails without it.
   */
  async forget(group: string): Promise<boolean> {
    const { broker } = this.#call
    this.#confirmation ??= broker.confirmCatalog(confirmMsMax)
    await this.#confirmation
    const topics = broker.topics()
    this.#groups ??= broker.shares.groupsIn(partitionsOf(topics), timeoutMs)
    if (!(await this.#groups).has(group)) return false
    const { errorCode, text = '' } = await forgetTopics(this.#call, group, topics)
    if (errorCode !== errorCodes.none) throw new QuorateError('timeout', text)
    return true
  }
}

function forgetTopics({ broker, time }: Call, group: string, topics: readonly Topic[]): Promise<Failure> {
  const forget = async (): Promise<Failure> => {
    const progress = await broker.shares.read(group, partitionsOf(topics), timeoutMs)
    const begun = topics.flatMap((topic) =>
      [...topic.partitions.keys()]
        .filter((i) => progress.has(partitionName(topic, i)))
        .map((i) => ({ topic, i })),
    )
    const results = await mapInTurns(
      time,
      begun,
      ({ topic, i }) => replace(broker, group, topic, i, undefined),
      parallelItemsMax,
    )
    return results.find(({ errorCode }) => errorCode !== errorCodes.none) ?? none
  }
  return orRefused(forget, (failure) => failure)
}

function partitionsOf(topics: readonly Topic[]): readonly string[] {
  return topics.flatMap((topic) => topic.partitions.map((_, partition) => partitionName(topic, partition)))
}

/** Replaces the saved state of a group in a partition. With `state` undefined, the group begins again as if it were new. */
async function replace(
  broker: Broker,
  group: string,
  topic: Topic | undefined,
  partition: number,
  state: Uint8Array | undefined,
): Promise<Failure> {
  if (topic?.partitions[partition] === undefined)
    return refusal('unknownTopicOrPartition', 'there is no such partition')
  const name = partitionName(topic, partition)
  try {
    for (let i = 0; i < attemptsMax; i++) {
      const version = (await broker.shares.read(group, [name], timeoutMs)).get(name)?.version ?? 0
      if (version === 0 && state === undefined) return none
      const share = { group, version, state }
      if ((await broker.shares.save(topic, partition, share, timeoutMs)) !== undefined) return none
    }
    return refusal('nonEmptyGroup', `members are still busy in ${name}`)
  } catch (error) {
    return coordinatorFailure(error)
  }
}

/**
 * Creates the group unless it exists, and returns the failure if that is not possible. So an administrator can set the start of a
 * group before its first member joins.
 */
async function creationFailure({ groups }: Call, groupId: string): Promise<Failure | undefined> {
  const errorCode = await new Promise<number>((resolve) => {
    groups.use(groupId, (coordinators, nowMs) => coordinators.createShareGroup(groupId, nowMs, resolve))
  })
  if (errorCode === errorCodes.groupIdNotFound) return noGroup(groupId)
  return errorCode === errorCodes.none
    ? undefined
    : { errorCode, text: 'the share group could not be created' }
}

/** Why offsets cannot be changed now. */
function refusalOf({ groups }: Call, groupId: string): Failure | undefined {
  const group = groups.use(groupId, ({ shares }) => shares.describe(groupId))
  if (group === undefined) return noGroup(groupId)
  const count = group.members.length
  return count === 0
    ? undefined
    : refusal('nonEmptyGroup', `the share group "${groupId}" has ${count} members`)
}

function noGroup(groupId: string): Failure {
  return refusal('groupIdNotFound', `there is no share group "${groupId}"`)
}

function noTopic(name: string): Failure {
  return refusal('unknownTopicOrPartition', `there is no topic "${name}"`)
}

function fieldsOf({ errorCode, text }: Failure): { errorCode: number; errorMessage: string | undefined } {
  return { errorCode, errorMessage: text }
}
