/** Decides which member of a group gets which partitions. Equal inputs have equal results. */
import type { PartitionName, TopicTable } from './epoch-contract.ts'
import { type Partitions, partitionName } from './partition-sets.ts'

export interface Subscriber {
  readonly id: string
  readonly instanceId: string | undefined
  readonly topics: readonly string[]
  /** Its previous target assignment. */
  readonly target: Partitions
}

export type Assignment = ReadonlyMap<string, Partitions>
type Assignor = (members: readonly Subscriber[], topics: TopicTable) => Assignment

export const defaultAssignor = 'uniform'

/** The assignors, by the names that clients use. */
export const assignors: ReadonlyMap<string, Assignor> = new Map([
  [defaultAssignor, assignUniformly],
  ['range', assignRanges],
])

/**
 * Gives each member about the same number of partitions, and lets it keep as many as possible. First, each member's quota is
 * computed as if nobody had anything; members with more partitions come first, so that a remainder does not move. Then members
 * keep what they have up to their quota, and the rest is distributed.
 */
function assignUniformly(members: readonly Subscriber[], topics: TopicTable): Assignment {
  const sorted = [...members].sort((a, b) => b.target.size - a.target.size || compareTexts(a.id, b.id))
  const subscribers = subscribersOf(sorted, topics)
  const quotas = new Levels(sorted)
  for (const { partitionCount, members: all } of subscribers) {
    for (let partition = 0; partition < partitionCount; partition++) quotas.add(all)
  }
  const owners = new Map<PartitionName, Subscriber>()
  for (const member of sorted) for (const name of member.target) owners.set(name, member)
  const loads = new Levels(sorted)
  const result = new Map(sorted.map(({ id }) => [id, new Set<PartitionName>()]))
  const free: { readonly name: PartitionName; readonly members: readonly Subscriber[] }[] = []
  for (const { id, partitionCount, members: all, subscribed } of subscribers) {
    for (let partition = 0; partition < partitionCount; partition++) {
      const name = partitionName(id, partition)
      const owner = owners.get(name)
      if (owner !== undefined && subscribed.has(owner) && loads.of(owner) < quotas.of(owner)) {
        loads.take(owner)
        result.get(owner.id)?.add(name)
      } else {
        free.push({ name, members: all })
      }
    }
  }
  for (const { name, members: all } of free) result.get(loads.add(all).id)?.add(name)
  return result
}

/**
 * Cuts each topic into ranges, one for each of its subscribers. So partitions with the same number in similar topics have one
 * owner. Static members come first, because their order survives restarts.
 */
function assignRanges(members: readonly Subscriber[], topics: TopicTable): Assignment {
  const sorted = [...members].sort((a, b) => {
    if (a.instanceId === undefined || b.instanceId === undefined) {
      return a.instanceId === b.instanceId ? compareTexts(a.id, b.id) : a.instanceId === undefined ? 1 : -1
    }
    return compareTexts(a.instanceId, b.instanceId)
  })
  const result = new Map(sorted.map(({ id }) => [id, new Set<PartitionName>()]))
  for (const { id, partitionCount, members: all } of subscribersOf(sorted, topics)) {
    const count = Math.floor(partitionCount / all.length)
    const remainder = partitionCount % all.length
    let partition = 0
    for (const [i, member] of all.entries()) {
      const end = partition + count + (i < remainder ? 1 : 0)
      for (; partition < end; partition++) result.get(member.id)?.add(partitionName(id, partition))
    }
  }
  return result
}

interface TopicSubscribers {
  readonly id: string
  readonly partitionCount: number
  /** The subscribers of the topic. Topics with the same subscribers share one array. */
  readonly members: readonly Subscriber[]
  readonly subscribed: ReadonlySet<Subscriber>
}

/** Returns the topics that exist and have a subscriber, sorted by name. */
function subscribersOf(members: readonly Subscriber[], topics: TopicTable): TopicSubscribers[] {
  // Members with the same pattern share their array, so the work does not grow with members times topics.
  const classes = [...Map.groupBy(members.keys(), (i) => members[i]?.topics ?? [])]
  const byTopic = new Map<string, number[]>()
  for (const [i, [names]] of classes.entries()) {
    for (const name of new Set(names)) {
      const indexes = byTopic.get(name)
      if (indexes === undefined) byTopic.set(name, [i])
      else indexes.push(i)
    }
  }
  const lists = new Map<string, Pick<TopicSubscribers, 'members' | 'subscribed'>>()
  const result: TopicSubscribers[] = []
  for (const name of [...byTopic.keys()].sort(compareTexts)) {
    const topic = topics.get(name)
    const indexes = byTopic.get(name) ?? []
    if (topic === undefined) continue
    const key = indexes.join()
    let list = lists.get(key)
    if (list === undefined) {
      const places = indexes.flatMap((i) => classes[i]?.[1] ?? []).sort((left, right) => left - right)
      const all = places.map((i) => members[i] as Subscriber)
      list = { members: all, subscribed: new Set(all) }
      lists.set(key, list)
    }
    result.push({ ...topic, ...list })
  }
  return result
}

/**
 * Counts the partitions of each member. Counts only grow, so it finds the least loaded member of a list without scanning all of
 * it.
 */
class Levels {
  readonly #loads: Map<Subscriber, number>
  /** For each list: all members before `next` have a load above `level`. */
  readonly #cursors = new Map<readonly Subscriber[], { level: number; next: number }>()

  constructor(members: readonly Subscriber[]) {
    this.#loads = new Map(members.map((member) => [member, 0]))
  }

  of(member: Subscriber): number {
    return this.#loads.get(member) ?? 0
  }

  take(member: Subscriber): void {
    this.#loads.set(member, this.of(member) + 1)
  }

  /** Adds a partition to the least loaded of `members`, which must not be empty, and returns that member. */
  add(members: readonly Subscriber[]): Subscriber {
    const cursor = this.#cursors.get(members) ?? { level: 0, next: 0 }
    this.#cursors.set(members, cursor)
    for (;;) {
      const member = members[cursor.next]
      if (member === undefined) {
        cursor.next = 0
        cursor.level++
      } else if (this.of(member) <= cursor.level) {
        this.take(member)
        return member
      } else {
        cursor.next++
      }
    }
  }
}

function compareTexts(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0
}
