import { isQuorateError } from '../../../base/util/index.ts'
import type { Topic } from '../../broker/index.ts'
import {
  type DescribeClusterRequest,
  type DescribeClusterResponse,
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  errorCodes,
  type MetadataRequest,
  type MetadataRequestTopic,
  type MetadataResponse,
  type MetadataResponseTopic,
  zeroUuid,
} from '../../codec/index.ts'
import { allowedOperations, forbidden, operationsUnknown } from '../access/index.ts'
import { distinct, failureOf, mapInTurns, sortInTurns, Turn } from '../requests/index.ts'
import { topicNameProblem } from '../settings/index.ts'
import type { Call, Handler } from './call.ts'
import { ClusterView } from './cluster-view.ts'
import { creationRefusal } from './topics.ts'

/** How long a Metadata request waits for the topics that it creates. Clients retry it after LEADER_NOT_AVAILABLE. */
const createTimeoutMs = 5_000
const registerTimeoutMs = 5_000
/** Partitions in one response to DescribeTopicPartitions, as in Kafka. */
const describedPartitionsMax = 2_000

/** Every node can create and change topics, so each one calls itself the controller. */
export function controllerOf({ broker }: Call): number {
  return broker.address?.id ?? -1
}

export const metadata: Handler<MetadataRequest, MetadataResponse> = {
  async handle(call, request) {
    const { broker, version } = call
    // The response is made only when it can be sent, so that it is not stale. After an old leader and a new one in quick
    // succession, a consumer of librdkafka may stay with the wrong node for ever (confluentinc/librdkafka, pull request 5593).
    await call.awaitTurn()
    // The connection is closed, because a client that hears of no leader asks again on the same one for as long as that is open.
    if (call.isCutOff?.() === true)
      call.endAfterResponse('this node is cut off, so the client must ask another broker')
    // A node that has just started may not be among the brokers yet. Some clients give up when they see that.
    await broker.registered(registerTimeoutMs)
    // In version 0, an empty list means all topics.
    const wantsAll = request.topics === undefined || (version === 0 && request.topics.length === 0)
    const found = wantsAll ? visibleTopics(call) : await findTopics(call, request)
    const view = new ClusterView(broker)
    const topics = await mapInTurns(call.time, found, (topic) =>
      'errorCode' in topic ? topic : describeTopic(call, request, view, topic),
    )
    return { ...emptyResponse(call, request, view), topics }
  },
  fail: (request, { errorCode }, call) => ({
    ...emptyResponse(call, request, new ClusterView(call.broker)),
    topics: (request.topics ?? []).map(({ name, topicId }) => ({
      ...noTopic,
      name: name ?? '',
      topicId,
      errorCode,
    })),
    errorCode,
  }),
}

function visibleTopics(call: Call): readonly Topic[] {
  return call.broker.topics().filter(({ name }) => forbidden(call, 'describe', 'topic', name) === undefined)
}

function emptyResponse(call: Call, request: MetadataRequest, view: ClusterView): MetadataResponse {
  return {
    throttleTimeMs: 0,
    brokers: view.onlineBrokers().map(({ id, host, port, rack }) => ({ nodeId: id, host, port, rack })),
    clusterId: call.broker.clusterId,
    controllerId: controllerOf(call),
    topics: [],
    clusterAuthorizedOperations: clusterOperations(call, request),
    errorCode: errorCodes.none,
  }
}

const noTopic: MetadataResponseTopic = {
  errorCode: errorCodes.none,
  name: undefined,
  topicId: zeroUuid,
  isInternal: false,
  partitions: [],
  topicAuthorizedOperations: operationsUnknown,
}

/** Each topic of the request once, or why the client does not get it. */
async function findTopics(
  call: Call,
  request: MetadataRequest,
): Promise<readonly (Topic | MetadataResponseTopic)[]> {
  const { time } = call
  const wanted = await distinct(time, request.topics ?? [], (each) =>
    isById(each) ? `#${each.topicId}` : `:${each.name}`,
  )
  const found = await mapInTurns(time, wanted, (each) => findTopic(call, request, each))
  const untilMs = time.monotonicMs() + createTimeoutMs
  return await mapInTurns<(typeof found)[number], Topic | MetadataResponseTopic>(time, found, (each) => {
    if (typeof each !== 'string') return each
    if (time.monotonicMs() < untilMs) return createTopic(call, each)
    return { ...noTopic, name: each, errorCode: errorCodes.leaderNotAvailable }
  })
}

/** Whether the request names the topic by its id. Java then sends an empty name. */
function isById({ name, topicId }: MetadataRequestTopic): boolean {
  return name === undefined || (name === '' && topicId !== zeroUuid)
}

/** Returns the topic, the response with its error, or the name of a topic that has to be created. */
function findTopic(
  call: Call,
  request: MetadataRequest,
  wanted: MetadataRequestTopic,
): Topic | MetadataResponseTopic | string {
  const { broker, version } = call
  const { name = '', topicId } = wanted
  if (isById(wanted)) {
    // Before version 12, a response must have a name.
    if (version < 12) return { ...noTopic, name: '', topicId, errorCode: errorCodes.invalidRequest }
    const found = broker.topicById(topicId)
    if (found === undefined) return { ...noTopic, topicId, errorCode: errorCodes.unknownTopicId }
    const hidden = forbidden(call, 'describe', 'topic', found.name)
    return hidden === undefined ? found : { ...noTopic, topicId, errorCode: hidden.errorCode }
  }
  const refused = forbidden(call, 'describe', 'topic', name)
  if (refused !== undefined) return { ...noTopic, name, errorCode: refused.errorCode }
  const found = broker.topic(name)
  if (found !== undefined) return found
  if (broker.restoringTopic(name) !== undefined)
    return { ...noTopic, name, errorCode: errorCodes.leaderNotAvailable }
  if (topicNameProblem(name) !== undefined) return { ...noTopic, name, errorCode: errorCodes.invalidTopic }
  if (!request.allowAutoTopicCreation || !call.settings.createsTopics)
    return { ...noTopic, name, errorCode: errorCodes.unknownTopicOrPartition }
  const notCreated = creationRefusal(call, name)
  return notCreated === undefined ? name : { ...noTopic, name, errorCode: notCreated.errorCode }
}

async function createTopic({ broker, settings }: Call, name: string): Promise<Topic | MetadataResponseTopic> {
  try {
    const topic = { name, partitions: settings.partitionCount, configuration: {} }
    return await broker.createTopic(topic, createTimeoutMs)
  } catch (error) {
    if (!isQuorateError(error, 'topic-exists'))
      return { ...noTopic, name, errorCode: failureOf(error, true).errorCode }
    // A retried creation finds the topic of the first one, unless a restore has taken the name.
    return broker.topic(name) ?? { ...noTopic, name, errorCode: errorCodes.leaderNotAvailable }
  }
}

function describeTopic(
  call: Call,
  request: MetadataRequest,
  view: ClusterView,
  topic: Topic,
): MetadataResponseTopic {
  return {
    errorCode: errorCodes.none,
    name: topic.name,
    topicId: topic.id,
    isInternal: false,
    partitions: topic.partitions.map((_, i) => view.describePartition(topic, i)),
    topicAuthorizedOperations: allowedOperations(
      call,
      request.includeTopicAuthorizedOperations,
      'topic',
      topic.name,
    ),
  }
}

export const describeCluster: Handler<DescribeClusterRequest, DescribeClusterResponse> = {
  async handle(call, request) {
    if (request.endpointType !== 1)
      return describeClusterError(call, errorCodes.invalidRequest, 'there are no endpoints of controllers')
    const offline = call.broker.offlineBrokers()
    return {
      ...describeClusterError(call, errorCodes.none, undefined),
      brokers: call.broker
        .brokers()
        .map(({ id, host, port, rack }) => ({ brokerId: id, host, port, rack, isFenced: offline.has(id) }))
        .filter(({ isFenced }) => request.includeFencedBrokers || !isFenced),
      clusterAuthorizedOperations: clusterOperations(call, request),
    }
  },
  fail: (_, { errorCode, text }, call) => describeClusterError(call, errorCode, text),
}

/** Returns the authorized operations on the cluster. A client that may not describe the cluster learns of none. */
function clusterOperations(
  call: Call,
  { includeClusterAuthorizedOperations: isWanted }: { readonly includeClusterAuthorizedOperations: boolean },
): number {
  if (isWanted && forbidden(call, 'describe', 'cluster') !== undefined) return 0
  return allowedOperations(call, isWanted, 'cluster')
}

function describeClusterError(
  call: Call,
  errorCode: number,
  text: string | undefined,
): DescribeClusterResponse {
  return {
    throttleTimeMs: 0,
    errorCode,
    errorMessage: text,
    endpointType: 1,
    clusterId: call.broker.clusterId,
    controllerId: controllerOf(call),
    brokers: [],
    clusterAuthorizedOperations: operationsUnknown,
  }
}

export const describeTopicPartitions: Handler<
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse
> = {
  async handle(call, request) {
    const { broker, time } = call
    const { cursor } = request
    const wanted = request.topics.length > 0 ? request.topics : visibleTopics(call)
    const names = await sortInTurns(
      time,
      await distinct(
        time,
        wanted.map(({ name }) => name),
      ),
    )
    const view = new ClusterView(broker)
    const turn = new Turn(time)
    let left = Math.min(Math.max(request.responsePartitionLimit, 1), describedPartitionsMax)
    const topics: DescribeTopicPartitionsResponse['topics'][number][] = []
    for (const name of names) {
      if (turn.isOver()) await turn.next()
      if (cursor !== undefined && name < cursor.topicName) continue
      const hidden = forbidden(call, 'describe', 'topic', name)
      if (hidden !== undefined) {
        topics.push({ ...noTopic, name, partitions: [], errorCode: hidden.errorCode })
        continue
      }
      const topic = broker.topic(name)
      const first = cursor?.topicName === name ? Math.max(cursor.partitionIndex, 0) : 0
      if (left === 0)
        return { throttleTimeMs: 0, topics, nextCursor: { topicName: name, partitionIndex: first } }
      if (topic === undefined) {
        topics.push({ ...noTopic, name, partitions: [], errorCode: errorCodes.unknownTopicOrPartition })
        continue
      }
      const end = Math.min(topic.partitions.length, first + left)
      const partitions = topic.partitions.slice(first, end).map((_, i) => ({
        ...view.describePartition(topic, first + i),
        // Java's client fails without these lists.
        eligibleLeaderReplicas: [],
        lastKnownElr: [],
      }))
      topics.push({
        ...noTopic,
        name,
        topicId: topic.id,
        partitions,
        topicAuthorizedOperations: allowedOperations(call, true, 'topic', name),
      })
      left -= partitions.length
      if (end < topic.partitions.length)
        return { throttleTimeMs: 0, topics, nextCursor: { topicName: name, partitionIndex: end } }
    }
    return { throttleTimeMs: 0, topics, nextCursor: undefined }
  },
  fail: (request, { errorCode }) => ({
    throttleTimeMs: 0,
    topics: request.topics.map(({ name }) => ({ ...noTopic, name, partitions: [], errorCode })),
    nextCursor: undefined,
  }),
}
