import type { Disk } from '../../../base/io/index.ts'
import { forEachParallel } from '../../../base/queues/index.ts'
import { concatBytes, emptyBytes, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { decodeRestoreTopicResponse, encodeRestoreTopicRequest } from '../../../etcd/codec/index.ts'
import {
  type PartitionRow,
  type RestoreAction,
  type RestoredBatch,
  type RestoreResponses,
  type RestoreStep,
  restoreActionOf,
  restoredBatchesOf,
  type SavedTopic,
  type WriteStep,
} from '../../../kafka/backup/index.ts'
import { baseOffsetOf, lastOffsetOf } from '../../../kafka/codec/index.ts'
import { type PlanOptions, planTopic, sizeText } from '../part-plans/index.ts'
import { type PartCluster, type PartRestore, packed, persistently } from './part-restore.ts'

export interface TopicOptions extends PlanOptions {
  readonly saved: SavedTopic
  /** Where the saved records are. */
  readonly files: { readonly disk: Disk; readonly directory: string }
  readonly target: string
  /** Runs while the topic is hidden, in each run. It gets the id of the topic. */
  afterBegin?(id: string): Promise<void>
}

interface TopicRestore extends PartRestore {
  readonly action: RestoreAction
  /** The id of the topic that has the name of the target now. */
  readonly foundId: string | undefined
}

type Position = Pick<WriteStep, 'id' | 'partition' | 'startOffset'>

/** Fits any node, which accepts 512 KiB beyond its `--max-request-bytes`. */
const requestBytesMax = 480 * 1024
/** The size of one aborted transaction in the JSON of a request. */
const abortedBytes = 100
const partitionsAtOnce = 4

/** Errors: those of the cluster; `unimplemented` with the remedy. */
export async function prepareTopic(cluster: PartCluster, options: TopicOptions): Promise<TopicRestore> {
  const { saved, target, onConflict } = options
  const inspect = { step: 'inspect', topic: target, schemaIds: [...saved.schemas.keys()] } as const
  const found = await persistently(cluster.time, () => send(cluster, inspect))
  const replaces = onConflict === 'replace'
  const action = restoreActionOf(found.topic, { source: saved.source, replaces })
  const copy = new TopicCopy(cluster, options)
  return {
    action,
    foundId: found.topic?.id,
    plan: planTopic({ saved, target, found, action, replaces, room: cluster.rooms.topics }),
    run: () => copy.run(),
    progress: () => `${sizeText(copy.bytes)} of records restored`,
  }
}

class TopicCopy {
  /** The bytes restored so far, including those of an earlier run. */
  bytes = 0
  readonly #cluster: PartCluster
  readonly #options: TopicOptions

  constructor(cluster: PartCluster, options: TopicOptions) {
    this.#cluster = cluster
    this.#options = options
  }

  async run(): Promise<string> {
    const { saved, target, onConflict } = this.#options
    const { source, configuration, replicationFactor, partitions } = saved
    const topic = { topic: target, source, configuration, replicationFactor, partitions: partitions.length }
    const found = await this.#ask({ step: 'begin', ...topic, replaces: onConflict === 'replace' })
    const { id, restore } = found
    if (restore?.isRunning) {
      await this.#options.afterBegin?.(id)
      // The groups come before the records, because a backup reads the progress of groups before it lists the topics.
      if (target === saved.name) await this.#restoreGroups(id)
      const ends = [...found.ends]
      await forEachParallel(partitions.entries(), partitionsAtOnce, async ([partition, row], hasFailed) => {
        const position = { id, partition, startOffset: row.start }
        ends[partition] = await this.#restorePartition(position, row, ends[partition] ?? 0, hasFailed)
      })
      await this.#ask({ step: 'finish', id, ends })
    }
    return `restored the topic ${target}`
  }

  async #restoreGroups(id: string): Promise<void> {
    const sizeOf = (place: object): number => 3 * JSON.stringify(place).length
    for (const places of packed(this.#options.saved.places, sizeOf, requestBytesMax))
      await this.#ask({ step: 'groups', id, places })
  }

  /**
   * Writes the missing batches, and returns the saved end offset. It reads all batches, because the outcome of a transaction
   * depends on earlier ones.
   */
  async #restorePartition(
    position: Position,
    row: PartitionRow,
    presentEnd: number,
    hasFailed: () => boolean,
  ): Promise<number> {
    const { files, saved } = this.#options
    let [end, wantedEnd] = [presentEnd, row.start]
    const sizeOf = ({ bytes, aborted }: RestoredBatch): number => bytes.length + (aborted ? abortedBytes : 0)
    for await (const read of restoredBatchesOf(files, saved.head, row)) {
      for (const batches of packed(read, sizeOf, requestBytesMax)) {
        if (hasFailed()) return end
        wantedEnd = lastOffsetOf(batches.at(-1)?.bytes ?? emptyBytes) + 1
        end = await this.#writeUpTo(position, batches, { end, wantedEnd })
        this.bytes += batches.reduce((sum, { bytes }) => sum + bytes.length, 0)
      }
    }
    // Without any batch, because all records were deleted, the partition must still reach its start offset.
    await this.#writeUpTo(position, [], { end, wantedEnd })
    return wantedEnd
  }

  /** Writes batches until the partition reaches `wantedEnd`, and returns its end. `end` is the last known end, which may lag. */
  async #writeUpTo(
    position: Position,
    batches: readonly RestoredBatch[],
    ends: { readonly end: number; readonly wantedEnd: number },
  ): Promise<number> {
    let { end } = ends
    while (end < ends.wantedEnd) {
      const after = end
      const missing = batches.filter(({ bytes }) => baseOffsetOf(bytes) >= after)
      end = await persistently(this.#cluster.time, () => this.#write({ ...position, after }, missing))
      if (end <= after)
        throw new QuorateError(
          'conflict',
          `partition ${position.partition} takes no records: the topic was deleted`,
        )
    }
    return end
  }

  async #write(place: Position & { after: number }, batches: readonly RestoredBatch[]): Promise<number> {
    const bytes = concatBytes(batches.map((batch) => batch.bytes))
    const aborted = batches.flatMap((batch) => batch.aborted ?? [])
    for (let position = 0; ; position += requestBytesMax) {
      const step = { step: 'write', ...place, aborted, position, size: bytes.length } as const
      const { end } = await send(this.#cluster, step, bytes.subarray(position, position + requestBytesMax))
      if (end !== undefined) return end
    }
  }

  #ask<Step extends RestoreStep>(step: Step): Promise<RestoreResponses[Step['step']]> {
    return persistently(this.#cluster.time, () => send(this.#cluster, step))
  }
}

async function send<Step extends RestoreStep>(
  cluster: PartCluster,
  step: Step,
  batches: Uint8Array = emptyBytes,
): Promise<RestoreResponses[Step['step']]> {
  const request = encodeRestoreTopicRequest({ step: JSON.stringify(step), batches })
  try {
    return JSON.parse(
      decodeRestoreTopicResponse(await cluster.call('/quorate.Backup/RestoreTopic', request)).json,
    )
  } catch (error) {
    if (!isQuorateError(error, 'unimplemented')) throw error
    const text = 'this server cannot restore a topic: it is etcd, or an older release. Upgrade all nodes'
    throw new QuorateError('unimplemented', `${text} (${error.message})`)
  }
}
