import type { JoinGroupResponseMember } from '../codec/index.ts'
import type { TopicPartition } from './client.ts'
import { readSubscription } from './consumer-protocol.ts'
import type { ClusterTopic } from './known-topics.ts'

/** Returns the partitions of each member. */
type Assignor = (
  members: readonly JoinGroupResponseMember[],
  topics: readonly ClusterTopic[],
) => ReadonlyMap<string, readonly TopicPartition[]>

/**
 * By name, the preferred one first. A group needs one that all its members offer: by default, Java's consumer and librdkafka
 * offer `range`, @platformatic/kafka `roundrobin`, and kafkajs `RoundRobinAssigner`.
 */
export const assignors: ReadonlyMap<string, Assignor> = new Map([
  ['range', assignRanges],
  ['roundrobin', assignInTurn],
  ['RoundRobinAssigner', assignInTurn],
])

/** For each topic, the members that want it get adjacent partitions, in the order of their ids. The first may get one more. */
export function assignRanges(...[members, topics]: Parameters<Assignor>): ReturnType<Assignor> {
  const subscribers = subscribersOf(members)
  for (const { name, partitions } of topics) {
    const readers = subscribers.filter((subscriber) => subscriber.topics.includes(name))
    for (const [i, { assigned }] of readers.entries()) {
      const rest = partitions.length % readers.length
      const size = Math.floor(partitions.length / readers.length)
      const first = i * size + Math.min(i, rest)
      const end = first + size + (i < rest ? 1 : 0)
      for (let partition = first; partition < end; partition++) assigned.push({ topic: name, partition })
    }
  }
  return new Map(subscribers.map(({ memberId, assigned }) => [memberId, assigned]))
}

/** The members that want a topic get its partitions in turn. */
function assignInTurn(...[members, topics]: Parameters<Assignor>): ReturnType<Assignor> {
  const subscribers = subscribersOf(members)
  let turn = 0
  for (const { name, partitions } of topics) {
    const readers = subscribers.filter((subscriber) => subscriber.topics.includes(name))
    for (const partition of partitions.keys())
      readers[turn++ % readers.length]?.assigned.push({ topic: name, partition })
  }
  return new Map(subscribers.map(({ memberId, assigned }) => [memberId, assigned]))
}

interface Subscriber {
  readonly memberId: string
  readonly topics: readonly string[]
  readonly assigned: TopicPartition[]
}

function subscribersOf(members: readonly JoinGroupResponseMember[]): readonly Subscriber[] {
  return [...members]
    .sort((left, right) => (left.memberId < right.memberId ? -1 : 1))
    .map(({ memberId, metadata }) => ({ memberId, topics: readSubscription(metadata), assigned: [] }))
}
