import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import { calls, type KafkaCall } from './calls.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import { check, refusalOf } from './refusals.ts'

/** Kafka's number for topics among the things that have a configuration. */
const topicResource = 2
const configSource = { topic: 1 } as const
const operation = { set: 0, delete: 1 } as const

export interface NewTopic {
  readonly name: string
  /** Undefined: the default of the server. */
  readonly partitions: number | undefined
  readonly replicas: number | undefined
  readonly configuration: ReadonlyMap<string, string>
}

export interface ConfigurationValue {
  readonly name: string
  readonly value: string | undefined
  /** Whether it was set for this topic. */
  readonly isOwn: boolean
}

/**
 * Resolves when the topic can be used. `found`: a server did not respond, and the next one had such a topic, so this call has
 * probably created it. Errors: `topic-exists`, `invalid-argument`.
 */
export async function createTopic(client: KafkaClient, topic: NewTopic): Promise<'created' | 'found'> {
  const { name, partitions = -1, replicas = -1, configuration } = topic
  const configs = [...configuration].map(([key, value]) => ({ name: key, value }))
  const wanted = { name, numPartitions: partitions, replicationFactor: replicas, assignments: [], configs }
  const request = { topics: [wanted], timeoutMs: client.timeoutMs, validateOnly: false }
  const formerId = client.topicId(name)
  const doubt = await change(client, calls.createTopics, request, ({ topics }) => {
    for (const { errorCode, errorMessage } of topics) check(errorCode, `topic ${name}`, errorMessage)
  })
  if (doubt !== undefined && doubt.code !== 'topic-exists') throw doubt
  if (doubt === undefined) client.retireTopic(name, formerId)
  // The other servers learn of it a little later, and elect leaders.
  await client.retry(async () => {
    const [created] = await client.topics([name]).catch((error: unknown) => {
      if (isQuorateError(error, 'topic-not-found')) return []
      throw error
    })
    if (doubt !== undefined && created !== undefined && ![-1, created.partitions.length].includes(partitions))
      throw doubt
    const hasLeaders = created?.partitions.every(({ leader }) => leader !== undefined)
    if (hasLeaders !== true) throw new QuorateError('no-leader', `topic ${name} has no leaders yet`)
  })
  return doubt === undefined ? 'created' : 'found'
}

export async function deleteTopic(client: KafkaClient, name: string): Promise<void> {
  const request = { topics: [], topicNames: [name], timeoutMs: client.timeoutMs }
  const id = client.topicId(name)
  const doubt = await change(client, calls.deleteTopics, request, ({ responses }) => {
    for (const { errorCode, errorMessage } of responses) {
      if (errorCode === errorCodes.unknownTopicOrPartition)
        throw new QuorateError('topic-not-found', `there is no topic ${name}`)
      check(errorCode, `topic ${name}`, errorMessage)
    }
  })
  if (doubt !== undefined && doubt.code !== 'topic-not-found') throw doubt
  if (doubt === undefined) client.retireTopic(name, id)
}

/** Raises the number of partitions of a topic to `count`. */
export async function setPartitionCount(client: KafkaClient, name: string, count: number): Promise<void> {
  const topics = [{ name, count, assignments: undefined }]
  const request = { topics, timeoutMs: client.timeoutMs, validateOnly: false }
  const doubt = await change(client, calls.createPartitions, request, ({ results }) => {
    for (const { errorCode, errorMessage } of results) check(errorCode, `topic ${name}`, errorMessage)
  })
  if (doubt !== undefined && (await client.topics([name], 'several'))[0]?.partitions.length !== count)
    throw doubt
}

/**
 * Sends a change that a server refuses the second time. If an earlier server may have made it without responding, the refusal is
 * returned, and otherwise thrown.
 */
async function change<Request, Response>(
  client: KafkaClient,
  call: KafkaCall<Request, Response>,
  request: Request,
  checkResponse: (response: Response) => void,
): Promise<QuorateError | undefined> {
  let mayBeDone = false
  const onUnanswered = (): void => {
    mayBeDone = true
  }
  try {
    await client.retryRefused(async () => checkResponse(await client.callAny(call, request, onUnanswered)))
    return undefined
  } catch (error) {
    if (mayBeDone && isQuorateError(error, 'topic-exists', 'topic-not-found', 'invalid-argument'))
      return error
    throw error
  }
}

export async function topicConfiguration(
  client: KafkaClient,
  name: string,
): Promise<readonly ConfigurationValue[]> {
  const resource = { resourceType: topicResource, resourceName: name, configurationKeys: undefined }
  const request = { resources: [resource], includeSynonyms: false, includeDocumentation: false }
  return await client.retry(async () => {
    const { results } = await client.callAny(calls.describeConfigs, request)
    return results.flatMap(({ errorCode, errorMessage, configs }) => {
      check(errorCode, `configuration of topic ${name}`, errorMessage)
      return configs.map(({ name: key, value, configSource: source }) => ({
        name: key,
        value,
        isOwn: source === configSource.topic,
      }))
    })
  })
}

/** Changes settings of a topic. The value undefined restores the default. */
export async function configureTopic(
  client: KafkaClient,
  name: string,
  changes: ReadonlyMap<string, string | undefined>,
): Promise<void> {
  const configs = [...changes].map(([key, value]) => ({
    name: key,
    configOperation: value === undefined ? operation.delete : operation.set,
    value,
  }))
  const resource = { resourceType: topicResource, resourceName: name, configs }
  await client.retry(async () => {
    const { responses } = await client.callAny(calls.alterConfigs, {
      resources: [resource],
      validateOnly: false,
    })
    for (const { errorCode, errorMessage } of responses)
      check(errorCode, `configuration of topic ${name}`, errorMessage)
  })
}

/** Timestamps with a special meaning in `findOffsets`. */
export const offsetAt = { end: -1, start: -2 } as const

/**
 * The offsets of the first records of this time (milliseconds since 1970) or later, in the order of `partitions`. If there are
 * none, it is the end of the partition. With `isCommittedOnly`, a partition ends where its first open transaction begins.
 */
export async function findOffsets(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  timestamp: number,
  isCommittedOnly = false,
): Promise<readonly number[]> {
  const offsets = await client.atLeaders(partitions, async (broker, requested) => {
    const topics = byTopic(requested).map(([name, theirs]) => ({
      name,
      partitions: theirs.map(({ partition }) => ({
        partitionIndex: partition,
        currentLeaderEpoch: -1,
        timestamp,
      })),
    }))
    const response = await client.callBroker(broker, calls.listOffsets, {
      replicaId: -1,
      isolationLevel: isCommittedOnly ? 1 : 0,
      topics,
    })
    const found = new Map<string, number | QuorateError>()
    for (const { name, partitions: theirs } of response.topics) {
      for (const { partitionIndex, errorCode, offset } of theirs) {
        const refusal = refusalOf(errorCode, `partition ${partitionIndex} of ${name}`)
        found.set(`${name}-${partitionIndex}`, refusal ?? offset)
      }
    }
    return requested.map((item) => found.get(`${item.topic}-${item.partition}`) ?? noResponse(item))
  })
  const late = partitions.filter((_, i) => offsets[i] === -1)
  if (late.length === 0 || timestamp === offsetAt.end) return offsets
  const ends = await findOffsets(client, late, offsetAt.end, isCommittedOnly)
  return offsets.map((offset, i) =>
    offset === -1 ? (ends[late.indexOf(partitions[i] as TopicPartition)] ?? 0) : offset,
  )
}

/** The items of each topic, in their order. */
export function byTopic<Item extends TopicPartition>(items: readonly Item[]): [string, Item[]][] {
  const topics = new Map<string, Item[]>()
  for (const item of items) {
    const theirs = topics.get(item.topic)
    if (theirs === undefined) topics.set(item.topic, [item])
    else theirs.push(item)
  }
  return [...topics]
}

export function noResponse({ topic, partition }: TopicPartition): QuorateError {
  return new QuorateError('no-leader', `the server did not answer for partition ${partition} of ${topic}`)
}
