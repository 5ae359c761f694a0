import type { Logger, Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError, utf8Encode } from '../../base/util/index.ts'
import type { AclOperation } from '../../cluster/auth/index.ts'
import { type Broker, partitionName, type Topic } from '../broker/index.ts'
import {
  batchHeaderBytes,
  compressionCodec,
  errorCodes,
  type KafkaRecord,
  type NewRecord,
  readBatchHeader,
  readRecords,
  writeBatch,
} from '../codec/index.ts'
import type { DeadRecords } from '../share-groups/index.ts'
import type { KafkaAccess } from './access.ts'
import { ownerProblem } from './delegation.ts'
import type { HostedShare, SharePlace } from './hosted-share.ts'
import { shareSettings } from './share-settings.ts'

export interface DeadLetterOptions {
  readonly broker: Broker
  readonly time: Time
  readonly logger: Logger
  readonly access?: KafkaAccess | undefined
  /** Without it, dead letters of compressed records have no content. */
  decompress?(codec: number, bytes: Uint8Array): Promise<Uint8Array>
}

const timeoutMs = 10_000
const retryMs = 1_000
/** Bytes that are read for one batch of dead letters. */
const readBytesMax = 1024 * 1024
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
  bury(share: HostedShare): void {
    const [dead] = share.share.deadRecords()
    if (dead === undefined || this.#busy.has(share)) return
    this.#busy.add(share)
    this.#copy(share, dead).then(
      (end) => {
        this.#busy.delete(share)
        share.share.buried(dead.first, end)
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
    const { deadLetterTopic, copiesRecords } = shareSettings(broker, place.group)
    // A group that takes its own dead letters would never end.
    if (deadLetterTopic === '' || deadLetterTopic === place.topic.name) return dead.end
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

  /** Error: `permission-denied`. The records then stay dead until somebody grants the permission or becomes the owner. */
  #checkOwner({ topic, group }: SharePlace): void {
    const { broker, access } = this.#options
    const { deadLetterTopic, copiesRecords } = shareSettings(broker, group)
    const problemOf = (operation: AclOperation, name: string): string | undefined =>
      ownerProblem(access, broker.groupConfiguration(group), { work: 'deadLetters', operation, topic: name })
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
    let position = Math.max(first, startOffset)
    if (position >= end) return { records, end }
    for (const batch of await broker.read(topic, partition, position, readBytesMax)) {
      const { lastOffset, baseOffset } = readBatchHeader(batch)
      if (baseOffset >= end) return { records, end }
      position = lastOffset + 1
      records.push(...(await this.#contentOf(batch)))
    }
    return { records, end: Math.min(position, end) }
  }

  /** Nothing if the producer sent something that no consumer can read. That may be why the record is dead. */
  async #contentOf(batch: Uint8Array): Promise<readonly KafkaRecord[]> {
    const { codec } = readBatchHeader(batch)
    const { decompress } = this.#options
    const isPlain = codec === compressionCodec.none
    if (!isPlain && decompress === undefined) return []
    try {
      return readRecords(
        batch,
        isPlain ? undefined : await decompress?.(codec, batch.subarray(batchHeaderBytes)),
      )
    } catch (error) {
      if (isQuorateError(error, 'frame-malformed', 'unimplemented')) return []
      throw error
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

/** Kafka's headers say where the record is, and why nobody gets it any more. */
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
