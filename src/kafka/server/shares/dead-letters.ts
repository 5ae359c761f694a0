import type { Logger, Time } from '../../../base/io/index.ts'
import { isQuorateError, QuorateError, utf8Encode } from '../../../base/util/index.ts'
import type { AclOperation } from '../../../cluster/auth/index.ts'
import { type Broker, partitionName, storedBatchBytesMax, type Topic } from '../../broker/index.ts'
import {
  batchHeaderBytes,
  compressionCodec,
  copyRecord,
  errorCodes,
  headersMax,
  type KafkaRecord,
  type NewRecord,
  RecordDecoder,
  readBatchHeader,
  writeBatch,
} from '../../codec/index.ts'
import type { BorrowedRecords, RecordCompression } from '../../compression/index.ts'
import type { DeadRecords } from '../../share-groups/index.ts'
import { type KafkaAccess, ownerProblem } from '../access/index.ts'
import type { HostedShare, SharePlace } from './hosted-share.ts'
import { shareSettings } from './share-settings.ts'

export interface DeadLetterOptions {
  readonly broker: Broker
  readonly time: Time
  readonly logger: Logger
  readonly access?: KafkaAccess | undefined
  /** Decompresses records. Without it, dead letters of compressed records have no content. */
  readonly borrow?: RecordCompression['borrow']
}

const timeoutMs = 10_000
const retryMs = 1_000
/** Bytes that are read for one batch of dead letters. It also ends before the record that would bring it above this size. */
const readBytesMax = 1024 * 1024
/** The dead letter of a larger record has no content, because no batch could hold it with the headers that `letterOf` adds. */
const contentMax = { bytes: storedBatchBytesMax - 64 * 1024, headers: headersMax - 6 }
/** The lengths in front of a header take at most this much. */
const headerBytes = 8
/** The messages are those of Kafka 4.4. */
const causes: Readonly<Record<DeadRecords['cause'], string>> = {
  rejected: 'Offset rejected by client.',
  undeliverable: 'Offset delivery count exceeded the threshold.',
}

/**
 * Copies records that a share group has abandoned to its dead-letter topic. Only then are they done. After a failure in
 * between, a record is copied again, so the topic can have it twice: the headers name its place.
 */
export class DeadLetters {
  readonly #options: DeadLetterOptions
  readonly #busy = new Set<HostedShare>()

  constructor(options: DeadLetterOptions) {
    this.#options = options
  }

  /** Copies what is dead in this partition, and tries again later after a failure. */
  copyDead(share: HostedShare): void {
    const [dead] = share.share.deadRecords()
    if (dead === undefined || this.#busy.has(share)) return
    this.#busy.add(share)
    this.#copy(share, dead).then(
      (end) => {
        this.#busy.delete(share)
        share.share.markCopied(dead.first, end)
        share.changed()
      },
      (error: unknown) => {
        this.#busy.delete(share)
        if (!isQuorateError(error)) throw error
        const { time, logger } = this.#options
        share.retryFromMs = time.monotonicMs() + retryMs
        share.changed()
        logger.log('warn', 'dead-letter-not-written', { group: share.place.group, cause: error.message })
      },
    )
  }

  /** Returns the offset up to which the records were copied. */
  async #copy({ place, share: { counts } }: HostedShare, dead: DeadRecords): Promise<number> {
    const { broker, time } = this.#options
    // Records die only under a configuration with a dead-letter topic. If this node knows none, its catalog may be stale.
    if (shareSettings(broker, place).deadLetterTopic === '') await broker.confirmCatalog(timeoutMs)
    const { deadLetterTopic, copiesRecords } = shareSettings(broker, place)
    // Nothing is copied into the record's own topic, because a group that reads its own dead letters would never end.
    if (deadLetterTopic === '' || deadLetterTopic === place.topic.name) return dead.end
    await this.#options.access?.lease?.renewed()
    this.#checkOwner(place)
    const { records, end } = copiesRecords ? await this.#read(place, dead) : { records: [], end: dead.end }
    const contents = new Map(records.map((record) => [record.offset, record]))
    const letters: NewRecord[] = []
    for (let offset = dead.first; offset < end; offset++)
      letters.push(letterOf(place, { offset, ...dead }, contents.get(offset)))
    const topic = await this.#topic(deadLetterTopic, place.topic.partitions.length)
    const partition = place.partition % topic.partitions.length
    const batch = writeBatch(letters, { timestamp: Math.floor(time.wallMs()) })
    const { errorCode } = await broker.appendAnywhere({ topic, partition, batch }, timeoutMs)
    if (errorCode !== errorCodes.none)
      throw new QuorateError(
        'timeout',
        `${partitionName(topic, partition)} refuses records with error ${errorCode}`,
      )
    counts.deadLetters += letters.length
    return end
  }

  /**
   * Throws `permission-denied` if the owner may not copy the records. They then stay dead until somebody grants the permission or
   * becomes the owner.
   */
  #checkOwner(place: SharePlace): void {
    const { topic, partition, group } = place
    const { broker, access } = this.#options
    const { deadLetterTopic, copiesRecords } = shareSettings(broker, place)
    const configuration = broker.shareConfiguration(topic, partition, group)
    const problemOf = (operation: AclOperation, name: string): string | undefined =>
      ownerProblem(access, configuration, { work: 'deadLetters', operation, topic: name })
    const problem =
      problemOf(copiesRecords ? 'read' : 'describe', topic.name) ?? problemOf('write', deadLetterTopic)
    if (problem !== undefined) throw new QuorateError('permission-denied', problem)
  }

  /** The records that still exist, and where the read ended. */
  async #read(
    { topic, partition }: SharePlace,
    { first, end }: DeadRecords,
  ): Promise<{ readonly records: readonly KafkaRecord[]; readonly end: number }> {
    const { broker } = this.#options
    const { startOffset } = broker.partition(topic, partition)
    const records: KafkaRecord[] = []
    let bytes = 0
    let position = Math.max(first, startOffset)
    if (position >= end) return { records, end }
    try {
      for (const batch of await broker.read(topic, partition, position, readBytesMax)) {
        const { lastOffset, baseOffset } = readBatchHeader(batch)
        if (baseOffset >= end) return { records, end }
        for await (const record of this.#recordsOf(batch, position, end)) {
          const size = sizeOf(record)
          if (bytes > 0 && bytes + size > readBytesMax) return { records, end: record.offset }
          bytes += size
          position = record.offset + 1
          if (size <= contentMax.bytes && record.headers.length <= contentMax.headers)
            records.push(copyRecord(record))
        }
        position = lastOffset + 1
      }
    } catch (error) {
      if (!isQuorateError(error, 'request-too-large')) throw error
      // Only this record is left without content. The next read begins after it.
      position++
    }
    return { records, end: Math.min(position, end) }
  }

  /**
   * The records in [first, end), as views. It stops where the producer sent something that no consumer can read. That may be why
   * the record is dead. Error: `request-too-large`.
   */
  async *#recordsOf(batch: Uint8Array, first: number, end: number): AsyncGenerator<KafkaRecord> {
    const { codec } = readBatchHeader(batch)
    const { borrow, time } = this.#options
    let borrowed: BorrowedRecords | undefined
    try {
      if (codec !== compressionCodec.none) borrowed = await borrow?.(codec, batch.subarray(batchHeaderBytes))
      const decoder = new RecordDecoder(batch, borrowed?.records)
      while (!decoder.skipBefore(first)) await time.yieldBulkTurn()
      for (let record = decoder.next(); record !== undefined && record.offset < end; record = decoder.next())
        yield record
    } catch (error) {
      if (!isQuorateError(error, 'frame-malformed', 'unimplemented')) throw error
    } finally {
      borrowed?.release()
    }
  }

  async #topic(name: string, partitions: number): Promise<Topic> {
    const { broker } = this.#options
    const known = broker.topic(name)
    if (known !== undefined) return known
    try {
      return await broker.createTopic({ name, partitions, configuration: {} }, timeoutMs)
    } catch (error) {
      const created = broker.topic(name)
      if (created === undefined || !isQuorateError(error, 'topic-exists')) throw error
      return created
    }
  }
}

function sizeOf({ key, value, headers }: KafkaRecord): number {
  const own = (key?.length ?? 0) + (value?.length ?? 0)
  return headers.reduce((sum, each) => sum + headerBytes + each.key.length + (each.value?.length ?? 0), own)
}

/** Returns the dead letter of a record, with Kafka's headers that say where the record is and why it was given up. */
function letterOf(
  { topic, partition, group }: SharePlace,
  { offset, count, cause }: { offset: number; count: number; cause: DeadRecords['cause'] },
  record: KafkaRecord | undefined,
): NewRecord {
  const values = {
    topic: topic.name,
    partition: String(partition),
    offset: String(offset),
    group,
    'delivery.count': String(count),
    message: causes[cause],
  }
  const added = Object.entries(values).map(([name, value]) => {
    return { key: `__dlq.errors.${name}`, value: utf8Encode(value) }
  })
  const names = new Set(added.map(({ key }) => key))
  const kept = (record?.headers ?? []).filter(({ key }) => !names.has(key))
  return { key: record?.key, value: record?.value, headers: [...kept, ...added] }
}
