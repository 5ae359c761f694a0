import type { Logger, NodeBudget, Shortage, Time } from '../../../base/io/index.ts'
import { bytesFromHex, QuorateError } from '../../../base/util/index.ts'
import type { Catalog } from '../../../cluster/catalog/index.ts'
import {
  type BeginStep,
  type FinishStep,
  type FoundTopic,
  type GroupsStep,
  type InspectStep,
  type RestoreResponses,
  type RestoreStep,
  schemaChecksumOf,
  schemaEntryName,
  type WriteStep,
} from '../../backup/index.ts'
import { isChecksumRight, splitBatches } from '../../codec/index.ts'
import type { PartitionName } from '../../state/index.ts'
import type { TopicChanges } from '../changes/index.ts'
import { type CoordinatorMap, groupOf, partitionName, type Topic } from '../contract/index.ts'
import type { TopicTable } from '../metadata/index.ts'
import { type Ask, type GroupAccess, segmentsOf } from '../partitions/index.ts'
import { BatchPieces } from './batch-pieces.ts'

interface TopicRestoresOptions {
  readonly time: Time
  readonly logger: Logger
  readonly budget?: Pick<NodeBudget, 'shortage'> | undefined
  readonly catalog: Pick<Catalog, 'confirm' | 'get'>
  readonly table: TopicTable
  readonly changes: TopicChanges
  readonly groups: GroupAccess
  readonly coordinators: CoordinatorMap
  replicationFactorMax(): number
  /** Returns the end offsets of partitions, without those that cannot be read at the moment. */
  endOffsets(partitions: Iterable<PartitionName>): Promise<ReadonlyMap<PartitionName, number>>
}

/** Runs the steps of a restore. */
export class TopicRestores {
  readonly #options: TopicRestoresOptions
  readonly #pieces: BatchPieces
  readonly #askShortage: Ask<null, Shortage | null>

  constructor(options: TopicRestoresOptions) {
    this.#options = options
    this.#pieces = new BatchPieces(options.time)
    this.#askShortage = options.groups.define('shortage', () => options.budget?.shortage('kafka') ?? null)
  }

  /** The names of the topics that are still hidden. */
  get unfinished(): readonly string[] {
    return this.#options.table.allTopics.flatMap(({ name, restore }) => (restore?.isRunning ? name : []))
  }

  stop(): void {
    this.#pieces.stop()
  }

  /**
   * Runs one step. The caller has checked the name of the topic. Errors: `conflict` and `invalid-argument`, after which a retry
   * is useless; those of a proposal.
   */
  async run(step: RestoreStep, bytes: Uint8Array, timeoutMs: number): Promise<object> {
    await this.#options.catalog.confirm(timeoutMs)
    switch (step.step) {
      case 'inspect':
        return await this.#inspect(step)
      case 'begin':
        return await this.#begin(step, timeoutMs)
      case 'groups':
        return await this.#restoreGroups(step, timeoutMs)
      case 'write':
        return await this.#write(step, bytes, timeoutMs)
      case 'finish':
        return await this.#finish(step, timeoutMs)
    }
  }

  async #inspect({ topic: name, schemaIds }: InspectStep): Promise<RestoreResponses['inspect']> {
    const { catalog, table } = this.#options
    const schemas = schemaIds.flatMap((id) => {
      const entry = catalog.get(schemaEntryName(id))
      return entry === undefined ? [] : [[id, schemaChecksumOf(entry.value)] as const]
    })
    const topic = table.anyTopic(name)
    return { topic: topic && (await this.#describe(topic)), schemas: Object.fromEntries(schemas) }
  }

  async #begin(step: BeginStep, timeoutMs: number): Promise<FoundTopic> {
    const { changes, replicationFactorMax, logger } = this.#options
    const {
      topic: name,
      partitions,
      configuration,
      replicationFactor: saved = Number.POSITIVE_INFINITY,
    } = step
    const replicationFactor = saved <= replicationFactorMax() ? saved : undefined
    const wanted = { name, partitions, configuration, replicationFactor }
    const topic = await changes.beginRestore(wanted, step, timeoutMs)
    if (topic.restore?.isRunning) logger.log('info', 'topic-restore-begun', { topic: name })
    return await this.#describe(topic)
  }

  async #describe(topic: Topic): Promise<FoundTopic> {
    const { id, restore } = topic
    return { id, restore, ends: restore === undefined ? [] : await this.#endsOf(topic) }
  }

  /** Stores the progress of groups. A committed offset loses its leader epoch, which the restored records may not have. */
  async #restoreGroups({ id, places }: GroupsStep, timeoutMs: number): Promise<object> {
    const { groups, coordinators } = this.#options
    const topic = this.#running(id)
    const shares = places.flatMap((place) => {
      if (!('state' in place)) return []
      const share = { group: place.group, version: 0, state: bytesFromHex(place.state) }
      return [
        { number: groupOf(topic, place.partition), partition: partitionName(topic, place.partition), share },
      ]
    })
    const offsets = Map.groupBy(
      places.filter((place) => 'offset' in place),
      ({ group }) => group,
    )
    await Promise.all([
      ...shares.map(({ number, partition, share }) =>
        groups.propose(number, { kind: 'saveShare', partition, ...share }, 'shareSaved', timeoutMs),
      ),
      ...Array.from(offsets, ([group, ofGroup]) => {
        const committed = ofGroup.map(({ partition, offset, metadata }) => ({
          partition: partitionName(topic, partition),
          offset,
          leaderEpoch: -1,
          metadata,
        }))
        const command = { kind: 'commitOffsets', group, offsets: committed } as const
        return groups.propose(coordinators.numberOf(group), command, 'done', timeoutMs)
      }),
    ])
    return {}
  }

  async #write(step: WriteStep, piece: Uint8Array, timeoutMs: number): Promise<RestoreResponses['write']> {
    const { id, after, startOffset, aborted } = step
    const topic = this.#running(id)
    const number = groupOf(topic, step.partition)
    const batches = this.#pieces.add(step, piece)
    if (batches === undefined) return { end: undefined }
    requireWhole(batches)
    const shortage = await this.#askShortage(number, null, timeoutMs)
    if (shortage?.isRefused && shortage.resource === 'memory')
      throw new QuorateError('overloaded', 'the memory of a node is nearly full')
    if (shortage?.isRefused)
      throw new QuorateError('conflict', 'the disk of a node is nearly full: delete records or topics')
    const partition = partitionName(topic, step.partition)
    const { segmentBytesMax } = segmentsOf(topic, step.partition)
    const command = {
      kind: 'restore',
      partition,
      after,
      startOffset,
      segmentBytesMax,
      aborted,
      batches,
    } as const
    return { end: (await this.#options.groups.propose(number, command, 'restored', timeoutMs)).endOffset }
  }

  async #finish({ id, ends }: FinishStep, timeoutMs: number): Promise<object> {
    const { table, changes, logger } = this.#options
    if (table.topicById(id) !== undefined) return {}
    const topic = this.#running(id)
    const found = await this.#endsOf(topic)
    const short = found.findIndex((end, partition) => end !== ends[partition])
    // The error is one that is retried, because the replica that has responded may just lag.
    if (short !== -1)
      throw new QuorateError(
        'no-leader',
        `partition ${short} ends at ${found[short]} instead of ${ends[short]}`,
      )
    await changes.finishRestore(() => table.topicById(id) ?? this.#running(id), timeoutMs)
    logger.log('info', 'topic-restored', { topic: topic.name })
    return {}
  }

  async #endsOf(topic: Topic): Promise<readonly number[]> {
    const names = topic.partitions.map((_, partition) => partitionName(topic, partition))
    const ends = await this.#options.endOffsets(names)
    return names.map((name) => ends.get(name) ?? 0)
  }

  #running(id: string): Topic {
    const topic = this.#options.table.anyTopicById(id)
    if (topic?.restore?.isRunning) return topic
    throw new QuorateError('conflict', 'another command has deleted the topic, or has ended its restore')
  }
}

function requireWhole(bytes: Uint8Array): void {
  const batches = splitBatches(bytes)
  if (
    batches.reduce((sum, { length }) => sum + length, 0) !== bytes.length ||
    !batches.every(isChecksumRight)
  )
    throw new QuorateError('invalid-argument', 'a record batch is incomplete, or does not match its checksum')
}
