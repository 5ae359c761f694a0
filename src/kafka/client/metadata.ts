import type { Address } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  type MetadataRequest,
  type MetadataResponse,
  type MetadataResponseTopic,
  zeroUuid,
} from '../codec/index.ts'
import type { PartitionPlace, TopicView } from './known-topics.ts'
import { refusalOf } from './refusals.ts'

/** The cluster as one broker sees it. */
export interface BrokerReport {
  readonly clusterId: string | undefined
  /** The brokers that it can reach, or all if it is cut off itself, by node id. */
  readonly brokers: ReadonlyMap<number, Address>
  readonly topics: ReadonlyMap<string, TopicView>
}

/** Returns the request for these topics, or for all if `names` is undefined. */
export function metadataRequest(names: readonly string[] | undefined): MetadataRequest {
  return {
    topics: names?.map((name) => ({ topicId: zeroUuid, name })),
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
}

/** Converts a Metadata response. Errors: `permission-denied`, and other refusals for a topic. */
export function reportOf({ clusterId, brokers, topics }: MetadataResponse): BrokerReport {
  return {
    clusterId,
    brokers: new Map(brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }])),
    topics: new Map(topics.map((topic) => [topic.name ?? '', viewOf(topic)])),
  }
}

export function hasLeaders(view: TopicView): boolean {
  return view?.partitions.every(({ leader }) => leader !== undefined) ?? true
}

function viewOf({
  errorCode,
  name = '',
  topicId: id,
  isInternal,
  partitions,
}: MetadataResponseTopic): TopicView {
  const refusal = refusalOf(errorCode, `topic ${name}`)
  if (refusal?.code === 'topic-not-found') return undefined
  if (refusal?.code === 'permission-denied')
    throw new QuorateError(refusal.code, `no permission to see the topic ${name}`)
  // A topic without a leader can be complete otherwise; the partitions then say which ones lack it.
  if (refusal !== undefined && (refusal.code !== 'no-leader' || partitions.length === 0)) throw refusal
  const places: PartitionPlace[] = []
  for (const { partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes } of partitions) {
    const leader = leaderId < 0 ? undefined : leaderId
    places[partitionIndex] = { leader, leaderEpoch, replicas: replicaNodes, inSync: isrNodes }
  }
  return { name, id, isInternal, partitions: places }
}
