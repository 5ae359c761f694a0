import type { Assignments } from '../../broker/index.ts'
import {
  type CreatePartitionsRequest,
  type CreatePartitionsRequestTopic,
  type CreatePartitionsResponse,
  type CreateTopicsRequest,
  type CreateTopicsRequestTopic,
  type CreateTopicsResponse,
  type CreateTopicsResponseTopic,
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  type DeleteTopicsResponseTopic,
  errorCodes,
  zeroUuid,
} from '../../codec/index.ts'
import { forbidden } from '../access/index.ts'
import { type Failure, failureOf, none, refusal } from '../requests/index.ts'
import {
  canonicalSetting,
  settingProblem,
  settingSources,
  topicNameProblem,
  topicSettings,
} from '../settings/index.ts'
import { type Call, type Handler, timeoutOf } from './call.ts'
import { changeEach } from './changes.ts'
import { unknownTopic } from './partitions.ts'
import { assignmentProblem, newAssignmentProblem } from './topic-assignments.ts'

/** Partitions that one topic may have. Each costs memory and a directory on each of its replicas. */
export const partitionsMax = 20_000
/** Topics that one request may create, as in Kafka. The response has the whole configuration of each. */
const createdTopicsMax = 10_000

export const createTopics: Handler<CreateTopicsRequest, CreateTopicsResponse> = {
  async handle(call, request) {
    if (request.topics.length > createdTopicsMax)
      return createTopics.fail(
        request,
        refusal('policyViolation', `a request creates at most ${createdTopicsMax} topics`),
        call,
      )
    const names = new Set<string>()
    const repeated = new Set<string>()
    for (const { name } of request.topics) if (names.size === names.add(name).size) repeated.add(name)
    const topics = await changeEach(call, request.topics, {
      change: (topic) =>
        repeated.has(topic.name)
          ? failedTopic(topic.name, refusal('invalidRequest', 'the request has this topic more than once'))
          : createTopic(call, request, topic),
      timedOut: ({ name }, failure) => failedTopic(name, failure),
    })
    return { throttleTimeMs: 0, topics }
  },
  fail: (request, failure) => ({
    throttleTimeMs: 0,
    topics: request.topics.map(({ name }) => failedTopic(name, failure)),
  }),
}

/** Returns why the client may not create the topic. The create permission for the cluster allows every topic. */
export function creationRefusal(call: Call, name: string): Failure | undefined {
  return forbidden(call, 'create', 'cluster') && forbidden(call, 'create', 'topic', name)
}

async function createTopic(
  call: Call,
  request: CreateTopicsRequest,
  wanted: CreateTopicsRequestTopic,
): Promise<CreateTopicsResponseTopic> {
  const { broker } = call
  const { name } = wanted
  const problem = topicProblem(call, wanted)
  if (problem !== undefined) return failedTopic(name, problem)
  const configuration: Record<string, string> = {}
  for (const config of wanted.configs)
    if (config.value !== undefined) configuration[config.name] = canonicalSetting(config.name, config.value)
  const partitions = partitionCountOf(call, wanted)
  const asked = wanted.assignments[0]?.brokerIds.length ?? wanted.replicationFactor
  const replicationFactor = asked > 0 ? asked : undefined
  const replicas = replicationFactor ?? broker.defaultReplicationFactor
  if (request.validateOnly)
    return createdTopic(call, wanted, { partitions, replicas, id: zeroUuid }, configuration)
  try {
    const assignments = assignmentsOf(wanted.assignments)
    const created = { name, partitions, configuration, replicationFactor, assignments }
    const topic = await broker.createTopic(created, timeoutOf(request.timeoutMs), call.guard)
    return createdTopic(call, wanted, { partitions, replicas, id: topic.id }, topic.configuration)
  } catch (error) {
    // A retry is harmless: after a timeout, the client finds that the topic exists.
    return failedTopic(name, failureOf(error, true))
  }
}

function assignmentsOf(list: CreateTopicsRequestTopic['assignments']): Assignments | undefined {
  const entries = list.map(({ partitionIndex, brokerIds }) => [partitionIndex, brokerIds] as const)
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

/** Returns the number of partitions of a new topic. -1 in the request means the default of the broker. */
function partitionCountOf(
  { settings }: Call,
  { numPartitions, assignments }: CreateTopicsRequestTopic,
): number {
  if (assignments.length > 0) return assignments.length
  return numPartitions === -1 ? settings.partitionCount : numPartitions
}

function topicProblem(call: Call, wanted: CreateTopicsRequestTopic): Failure | undefined {
  const { broker } = call
  const { name, replicationFactor, assignments, configs } = wanted
  const nameProblem = topicNameProblem(name)
  if (nameProblem !== undefined) return refusal('invalidTopic', nameProblem)
  if (broker.topic(name) !== undefined) return refusal('topicAlreadyExists', `topic "${name}" exists`)
  const misplaced = assignments.length > 0 ? newAssignmentProblem(broker, wanted) : undefined
  if (misplaced !== undefined) return misplaced
  const partitions = partitionCountOf(call, wanted)
  if (partitions < 1 || partitions > partitionsMax)
    return refusal('invalidPartitions', `a topic has 1 to ${partitionsMax} partitions, not ${partitions}`)
  const brokers = broker.replicationFactorMax
  if (replicationFactor === 0 || replicationFactor < -1 || replicationFactor > brokers) {
    const text = `the replication factor is ${replicationFactor}, and the number of brokers is ${brokers}`
    return refusal('invalidReplicationFactor', text)
  }
  for (const config of configs) {
    const problem =
      config.value === undefined
        ? `${config.name} has no value`
        : settingProblem(config.name, canonicalSetting(config.name, config.value))
    if (problem !== undefined) return refusal('invalidConfig', problem)
  }
  return undefined
}

function createdTopic(
  call: Call,
  { name }: CreateTopicsRequestTopic,
  topic: { readonly partitions: number; readonly replicas: number; readonly id: string },
  configuration: Readonly<Record<string, string>>,
): CreateTopicsResponseTopic {
  const created = { ...failedTopic(name, none), topicId: topic.id }
  const hidden = forbidden(call, 'describe-configs', 'topic', name)
  if (hidden !== undefined) return { ...created, topicConfigErrorCode: hidden.errorCode }
  return {
    ...created,
    numPartitions: topic.partitions,
    replicationFactor: topic.replicas,
    configs: [...topicSettings].map(([setting, { defaultValue }]) => ({
      name: setting,
      value: configuration[setting] ?? defaultValue,
      readOnly: false,
      configSource: configuration[setting] === undefined ? settingSources.default : settingSources.topic,
      isSensitive: false,
    })),
  }
}

function failedTopic(name: string, { errorCode, text }: Failure): CreateTopicsResponseTopic {
  return {
    name,
    topicId: zeroUuid,
    errorCode,
    errorMessage: text,
    topicConfigErrorCode: errorCodes.none,
    numPartitions: -1,
    replicationFactor: -1,
    configs: undefined,
  }
}

// ---- DeleteTopics -------------------------------------------------------------------------------------------

export const deleteTopics: Handler<DeleteTopicsRequest, DeleteTopicsResponse> = {
  async handle(call, request) {
    if (!call.settings.deletesTopics) {
      // Clients of the first versions do not know the proper code.
      const code = call.version < 3 ? 'invalidRequest' : 'topicDeletionDisabled'
      return deleteTopics.fail(request, refusal(code, 'the flag kafka-delete-topics is false'), call)
    }
    const actions = {
      change: (wanted: NamedTopic) => deleteTopic(call, wanted, timeoutOf(request.timeoutMs)),
      timedOut: deletionResult,
    }
    // Topics are deleted one at a time: each deletion changes the list of deleted topics, so concurrent ones would conflict.
    return { throttleTimeMs: 0, responses: await changeEach(call, deletedTopics(request), actions, 1) }
  },
  fail: (request, failure) => ({
    throttleTimeMs: 0,
    responses: deletedTopics(request).map((topic) => deletionResult(topic, failure)),
  }),
}

interface NamedTopic {
  /** The name of the topic. Undefined if the request has only its id. */
  readonly name: string | undefined
  readonly topicId: string
}

function deletedTopics(request: DeleteTopicsRequest): NamedTopic[] {
  return [...request.topics, ...request.topicNames.map((name) => ({ name, topicId: zeroUuid }))]
}

async function deleteTopic(
  call: Call,
  wanted: NamedTopic,
  timeoutMs: number,
): Promise<DeleteTopicsResponseTopic> {
  const { broker } = call
  const { topicId } = wanted
  const name = wanted.name ?? broker.topicById(topicId)?.name
  if (name === undefined)
    return deletionResult(wanted, refusal('unknownTopicId', `no topic has the id ${topicId}`))
  const refused = forbidden(call, 'delete', 'topic', name)
  if (refused !== undefined) {
    const knowsName = wanted.name !== undefined || forbidden(call, 'describe', 'topic', name) === undefined
    return knowsName
      ? deletionResult({ name, topicId }, refused)
      : deletionResult(wanted, { ...refused, text: 'the client has no delete permission for this topic' })
  }
  const topic = broker.topic(name) ?? broker.restoringTopic(name)
  if (topic === undefined) return deletionResult(wanted, unknownTopic(name))
  try {
    await broker.deleteTopic(name, timeoutMs, call.guard)
    return deletionResult({ name, topicId: topic.id }, none)
  } catch (error) {
    // A retry counts as harmless: it could only delete too much if the topic was created again in between.
    return deletionResult({ name, topicId: topic.id }, failureOf(error, true))
  }
}

function deletionResult(
  { name, topicId }: NamedTopic,
  { errorCode, text }: Failure,
): DeleteTopicsResponseTopic {
  return { name, topicId, errorCode, errorMessage: text }
}

// ---- CreatePartitions ---------------------------------------------------------------------------------------

export const createPartitions: Handler<CreatePartitionsRequest, CreatePartitionsResponse> = {
  async handle(call, request) {
    const resultOf = ({ name }: CreatePartitionsRequestTopic, { errorCode, text }: Failure) => ({
      name,
      errorCode,
      errorMessage: text,
    })
    const results = await changeEach(call, request.topics, {
      change: async (wanted) => resultOf(wanted, await addPartitions(call, request, wanted)),
      timedOut: resultOf,
    })
    return { throttleTimeMs: 0, results }
  },
  fail: (request, { errorCode, text }) => ({
    throttleTimeMs: 0,
    results: request.topics.map(({ name }) => ({ name, errorCode, errorMessage: text })),
  }),
}

async function addPartitions(
  { broker, guard }: Call,
  { timeoutMs, validateOnly }: CreatePartitionsRequest,
  { name, count, assignments }: CreatePartitionsRequestTopic,
): Promise<Failure> {
  const topic = broker.topic(name)
  if (topic === undefined) return unknownTopic(name)
  const present = topic.partitions.length
  if (count <= present || count > partitionsMax) {
    const text = `the number of partitions is ${present}; the new one must be larger, and at most ${partitionsMax}`
    return refusal('invalidPartitions', text)
  }
  // Null means that the server places the replicas, and an empty list that there are too few assignments.
  const factor = topic.replicationFactor ?? broker.replicasOf(topic, 0).replicas.length
  const misplaced = assignments && assignmentProblem(broker, assignments, count - present, factor)
  if (misplaced !== undefined) return misplaced
  if (validateOnly) return none
  try {
    const list = assignments?.map(({ brokerIds }, i) => ({ partitionIndex: present + i, brokerIds }))
    await broker.addPartitions(name, count, timeoutOf(timeoutMs), assignmentsOf(list ?? []), guard)
    return none
  } catch (error) {
    return failureOf(error, true)
  }
}
