import type { Topic } from '../contract/index.ts'

/** What the child of a split gets. It is JSON in the catalog. */
export interface SplitPart {
  readonly topics: readonly TopicPart[]
  /** The coordinator slots that the child gets. */
  readonly slots?: readonly number[]
}

interface TopicPart extends Pick<Topic, 'id' | 'name'> {
  /** The numbers of the partitions that the child gets. */
  readonly partitions: readonly number[]
}

/** A split that has happened. */
export interface TopicSplit {
  readonly parent: number
  readonly child: number
  readonly topics: readonly TopicPart[]
}

export interface MeasuredPartition {
  readonly topic: Pick<Topic, 'id' | 'name'>
  readonly partition: number
  readonly bytes: number
  /** The size of the partition's batches among those that the group appended last: a measure of its load. */
  readonly recentBytes: number
}

/** A split takes partitions of at most this many topics, because one catalog commit changes the entries of all of them. */
const topicsMax = 900
/** The weight of the number of partitions, beside size and load. It makes partitions without records split evenly, too. */
const countWeight = 0.1

/**
 * Returns the partitions for the child: about half of them, by size and by load. The largest stays with the parent. Each further
 * one joins the half that is behind in the measures that this partition has much of.
 */
export function chooseHalf(partitions: readonly MeasuredPartition[]): readonly TopicPart[] {
  const sumOf = (measure: 'bytes' | 'recentBytes'): number =>
    partitions.reduce((sum, partition) => sum + partition[measure], 0) || 1
  const [bytes, recentBytes] = [sumOf('bytes'), sumOf('recentBytes')]
  const weighted = partitions
    .map((one) => ({
      ...one,
      size: one.bytes / bytes,
      load: one.recentBytes / recentBytes,
      count: countWeight / partitions.length,
    }))
    .sort((left, right) => right.size + right.load - left.size - left.load)
  const parentLead = { size: 0, load: 0, count: 0 }
  const given = new Map<string, TopicPart & { partitions: number[] }>()
  for (const { topic, partition, size, load, count } of weighted) {
    const hasRoom = given.size < topicsMax || given.has(topic.id)
    const isGiven = hasRoom && size * parentLead.size + load * parentLead.load + count * parentLead.count > 0
    const sign = isGiven ? -1 : 1
    parentLead.size += sign * size
    parentLead.load += sign * load
    parentLead.count += sign * count
    if (!isGiven) continue
    const part = given.get(topic.id) ?? { id: topic.id, name: topic.name, partitions: [] }
    part.partitions.push(partition)
    given.set(topic.id, part)
  }
  return [...given.values()]
}

/** Returns the group of each partition after the split. */
export function groupsAfter(
  groups: readonly number[],
  { parent, child }: Pick<TopicSplit, 'parent' | 'child'>,
  given: readonly number[],
): readonly number[] {
  const after = [...groups]
  for (const partition of given) if (after[partition] === parent) after[partition] = child
  return after
}
