import { sleep, type Time } from '../../../base/io/index.ts'
import { present, QuorateError } from '../../../base/util/index.ts'
import type { CatalogChange } from '../../../cluster/catalog/index.ts'
import type { PendingSplit, PlacementServices, Splitter } from '../../../cluster/placement/index.ts'
import type { GivenPartitions } from '../../state/index.ts'
import { type Append, partitionName } from '../contract/index.ts'
import {
  chooseHalf,
  formerChange,
  groupChange,
  groupsAfter,
  type MeasuredPartition,
  type SplitPart,
  type TopicSplit,
  type TopicTable,
  topicChange,
} from '../metadata/index.ts'
import type { Coordinators } from './coordinators.ts'
import type { PartitionGroup } from './partition-group.ts'

export interface PartitionSplitterOptions extends Pick<PlacementServices, 'splits'> {
  readonly time: Time
  readonly table: TopicTable
  readonly coordinators: Pick<Coordinators, 'slotsToGive' | 'changesFor' | 'showSplits'>
  readonly groups: { get(number: number): PartitionGroup | undefined; readonly all: Iterable<PartitionGroup> }
}

const timeoutMs = 5_000
/** Batches wait at most this long for the child to get a leader. Then their clients are told to look for it. */
const childWaitMsMax = 1_000
const pollMs = 2

/** The partitions of a split that this node has proposed. Their batches wait for `ended`, until the child has a leader. */
interface AwaitedChild {
  readonly partitions: ReadonlySet<string>
  readonly ended: Promise<void>
}

/** The steps of a split that belong to partition groups. `cluster/placement` runs them. */
export class PartitionSplitter implements Splitter {
  readonly #options: PartitionSplitterOptions
  readonly #awaitedChildren = new Set<AwaitedChild>()

  constructor(options: PartitionSplitterOptions) {
    this.#options = options
  }

  choose(parent: number): SplitPart {
    const group = this.#led(parent)
    const partitions: MeasuredPartition[] = []
    for (const topic of this.#options.table.allTopics) {
      for (const [partition, number] of topic.partitions.entries()) {
        if (number !== parent) continue
        const name = partitionName(topic, partition)
        const bytes = group.compactedPartition(name).segments.reduce((sum, { bytes }) => sum + bytes, 0)
        partitions.push({ topic, partition, bytes, recentBytes: group.log.recentBytes(name) })
      }
    }
    return { topics: chooseHalf(partitions), slots: this.#options.coordinators.slotsToGive(parent) }
  }

  partOf(parent: number, child: number): SplitPart {
    const given = present(this.#led(parent).log.splits.get(child), 'the parent has that child')
    return this.#givenPart(given, child)
  }

  async propose({ parent, child, part }: PendingSplit): Promise<void> {
    const { topics, slots = [] } = part as SplitPart
    const partitions = topics.flatMap((topic) =>
      topic.partitions.map((number) => partitionName(topic, number)),
    )
    const group = this.#led(parent)
    const awaited = { partitions: new Set(partitions), ended: this.#untilLed(child) }
    this.#awaitedChildren.add(awaited)
    void awaited.ended.then(() => this.#awaitedChildren.delete(awaited))
    await group.propose({ kind: 'split', child, partitions, slots }, 'done', timeoutMs)
  }

  /** See `Broker.splitOf`. */
  splitOf(appends: readonly Append[]): Promise<unknown> | undefined {
    if (this.#awaitedChildren.size === 0) return undefined
    const names = appends.map(({ topic, partition }) => partitionName(topic, partition))
    const awaited = [...this.#awaitedChildren].filter(({ partitions }) =>
      names.some((name) => partitions.has(name)),
    )
    return awaited.length === 0 ? undefined : Promise.all(awaited.map(({ ended }) => ended))
  }

  changesFor(split: PendingSplit): readonly CatalogChange[] {
    const { table } = this.#options
    const changes = (split.part as SplitPart).topics.flatMap(({ id, name, partitions: given }) => {
      const topic = table.anyTopicById(id)
      const version = table.versionOf(name)
      if (topic !== undefined)
        return topicChange({ ...topic, partitions: groupsAfter(topic.partitions, split, given) }, version)
      // The topic was deleted during the split. Clients may know the child's higher term for its name, so a successor must go
      // there.
      const former = table.formerPartitions(name)
      return former.length === 0 ? [] : formerChange(name, groupsAfter(former, split, given))
    })
    const slots = this.#options.coordinators.changesFor(split.child, (split.part as SplitPart).slots ?? [])
    return [groupChange({ number: split.child, voters: [] }, 0), ...changes, ...slots]
  }

  /** Lets the topic table show the splits that have happened and that the catalog lacks, perhaps because the core is down. */
  updateRoutes(): void {
    const { splits, table, groups, coordinators } = this.#options
    const unrecorded = new Map<number, TopicSplit & SplitPart>()
    for (const { parent, child, part } of splits.unrecorded('kafka'))
      unrecorded.set(child, { parent, child, ...(part as SplitPart) })
    // This node's catalog may even lack the beginning of a split.
    for (const { number: parent, log } of groups.all) {
      for (const [child, given] of log.splits)
        if (!table.hasGroup(child) && !unrecorded.has(child))
          unrecorded.set(child, { parent, child, ...this.#givenPart(given, child) })
    }
    table.showSplits([...unrecorded.values()])
    coordinators.showSplits([...unrecorded.values()])
  }

  async #untilLed(child: number): Promise<void> {
    const { time, groups } = this.#options
    for (
      const endMs = time.monotonicMs() + childWaitMsMax;
      time.monotonicMs() < endMs;
      await sleep(time, pollMs)
    ) {
      const group = groups.get(child)
      if (group?.isReady || group?.isFollowing) return
    }
  }

  #givenPart(given: GivenPartitions, child: number): SplitPart {
    const slots = [...(this.#options.groups.get(child)?.log.coordinator.slots ?? [])]
    return { topics: this.#topicsOf(given), slots }
  }

  #topicsOf({ partitions }: GivenPartitions): TopicSplit['topics'] {
    const numbers = new Map<string, number[]>()
    for (const name of partitions) {
      const [id = '', number] = name.split('-')
      const ofTopic = numbers.get(id) ?? []
      ofTopic.push(Number(number))
      numbers.set(id, ofTopic)
    }
    return [...numbers].flatMap(([id, partitions]) => {
      const topic = this.#options.table.anyTopicById(id)
      return topic === undefined ? [] : { id, name: topic.name, partitions }
    })
  }

  #led(number: number): PartitionGroup {
    const group = this.#options.groups.get(number)
    if (group === undefined) throw new QuorateError('not-leader', `this node does not have group ${number}`)
    group.requireReady()
    return group
  }
}
