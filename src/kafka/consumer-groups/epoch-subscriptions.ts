/** The subscriptions of members of the newer protocol, and the topics that they match. */
import type { Subscriber } from './epoch-assignor.ts'
import type { EpochHeartbeatRequest, TopicTable } from './epoch-contract.ts'
import type { EpochMember } from './epoch-member.ts'
import { noPartitions, type Partitions, topicPartitionsOf } from './partition-sets.ts'

/** The memory of a member's objects, without its names. */
const memberBytes = 500

export function createMember(request: EpochHeartbeatRequest): EpochMember {
  return {
    id: request.memberId,
    instanceId: request.instanceId,
    rackId: request.rackId,
    clientId: request.clientId,
    clientHost: request.clientHost,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs,
    topics: [],
    topicPattern: '',
    assignor: undefined,
    epoch: 0,
    previousEpoch: 0,
    assigned: noPartitions,
    revoking: noPartitions,
    isWaiting: false,
  }
}

/** Returns the member with the subscription and the settings of the request; the same object if nothing is new. */
export function subscribe(member: EpochMember, request: EpochHeartbeatRequest): EpochMember {
  const { subscribedTopicNames, rebalanceTimeoutMs, rackId, serverAssignor } = request
  const next = {
    ...member,
    rackId: rackId ?? member.rackId,
    rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? member.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topics: subscribedTopicNames === undefined ? member.topics : [...new Set(subscribedTopicNames)].sort(),
    topicPattern: request.subscribedTopicRegex ?? member.topicPattern,
    assignor: serverAssignor ?? member.assignor,
  }
  const isSame =
    isSameSubscription(member, next) &&
    next.rackId === member.rackId &&
    next.rebalanceTimeoutMs === member.rebalanceTimeoutMs
  return isSame ? member : next
}

export function isSameSubscription(left: EpochMember, right: EpochMember): boolean {
  const isSame = left.assignor === right.assignor && left.topicPattern === right.topicPattern
  return isSame && left.topics.join() === right.topics.join()
}

export function sizeOf(member: EpochMember): number {
  const { id, instanceId = '', rackId = '', clientId, clientHost, topics, topicPattern } = member
  const texts = [id, instanceId, rackId, clientId, clientHost, topicPattern, ...topics]
  return texts.reduce((bytes, text) => bytes + text.length, memberBytes)
}

/**
 * Returns a text of the subscribed topics and their partition counts. It differs whenever a change of topics affects the targets.
 */
export function describeTopics(subscribers: readonly Subscriber[], topics: TopicTable): string {
  const names = topicNamesOf(subscribers.map((subscriber) => subscriber.topics))
  const texts: string[] = []
  for (const name of names) {
    const topic = topics.get(name)
    if (topic !== undefined) texts.push(`${topic.id}:${topic.partitionCount}`)
  }
  return texts.sort().join()
}

/**
 * Returns the text of `describeTopics` for the topics from which these targets were made. Targets contain each partition once.
 */
export function describeTargets(targets: Iterable<Partitions>): string {
  const counts = new Map<string, number>()
  for (const target of targets) {
    for (const { topicId, partitions } of topicPartitionsOf(target)) {
      counts.set(topicId, (counts.get(topicId) ?? 0) + partitions.length)
    }
  }
  return Array.from(counts, ([id, count]) => `${id}:${count}`)
    .sort()
    .join()
}

/** Returns the union of the subscriptions. Members with the same pattern share one array, which is read only once. */
export function topicNamesOf(subscriptions: readonly (readonly string[])[]): ReadonlySet<string> {
  const names = new Set<string>()
  for (const subscription of new Set(subscriptions)) for (const name of subscription) names.add(name)
  return names
}
