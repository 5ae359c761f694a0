/** Sets of partitions, and the form in which messages have them. */
import type { PartitionName, TopicPartitions } from './epoch-contract.ts'

export type Partitions = ReadonlySet<PartitionName>

export const noPartitions: Partitions = new Set()

export function partitionName(topicId: string, partition: number): PartitionName {
  return `${topicId}-${partition}`
}

export function partitionsOf(topics: readonly TopicPartitions[]): Partitions {
  const all = new Set<PartitionName>()
  for (const { topicId, partitions } of topics) {
    for (const partition of partitions) all.add(partitionName(topicId, partition))
  }
  return all
}

/** Topics in the order in which they come, and their partitions in ascending order. */
export function topicPartitionsOf(partitions: Partitions): TopicPartitions[] {
  const topics = new Map<string, number[]>()
  for (const name of partitions) {
    const end = name.lastIndexOf('-')
    const topicId = name.slice(0, end)
    const numbers = topics.get(topicId) ?? []
    numbers.push(Number(name.slice(end + 1)))
    topics.set(topicId, numbers)
  }
  return Array.from(topics, ([topicId, numbers]) => ({ topicId, partitions: numbers.sort((a, b) => a - b) }))
}

export function both(left: Partitions, right: Partitions): Partitions {
  return filter(left, (name) => right.has(name))
}

export function without(left: Partitions, right: Partitions): Partitions {
  return filter(left, (name) => !right.has(name))
}

export function filter(partitions: Partitions, isWanted: (name: PartitionName) => boolean): Partitions {
  const wanted = new Set<PartitionName>()
  for (const name of partitions) if (isWanted(name)) wanted.add(name)
  return wanted
}

export function isSubset(left: Partitions, right: Partitions): boolean {
  return without(left, right).size === 0
}

export function areEqual(left: Partitions, right: Partitions): boolean {
  return left.size === right.size && isSubset(left, right)
}

export function areDisjoint(sets: Iterable<Partitions>): boolean {
  const seen = new Set<PartitionName>()
  for (const partitions of sets) {
    for (const name of partitions) {
      if (seen.has(name)) return false
      seen.add(name)
    }
  }
  return true
}
