import { QuorateError } from '../../base/util/index.ts'
import { errorCodes, type NewRecord, partitionOfKey, writeBatch } from '../codec/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import { refusalOf } from './refusals.ts'
import { noResponse } from './topics.ts'

/** Below the smallest limit that servers have in practice (1 MB), also for many small records. */
const batchBytesMax = 512 * 1024
/** Records that wait. Above it, `add` asks the caller to wait. */
const queuedBytesMax = 8 * 1024 * 1024
/** The bytes of a record besides its key, value and headers; usually about half of it. */
const recordOverheadBytes = 16

/** Sequence numbers begin again at 0 after the largest int32. */
const sequenceCount = 2 ** 31

interface Queue {
  readonly partition: number
  records: NewRecord[]
  bytes: number
  /** Kafka's sequence number of the next batch. */
  sequence: number
}

interface Batch extends TopicPartition {
  readonly bytes: Uint8Array
  readonly recordCount: number
}

/**
 * Sends records to one topic, each exactly once: the server recognises a retried batch. Records of a partition keep
 * their order. While a batch of a partition is under way, further records collect for the next one.
 */
export class Producer {
  readonly #client: KafkaClient
  readonly #topic: string
  readonly #queues: readonly Queue[]
  readonly #producerId: number
  readonly #producerEpoch: number
  #queuedBytes = 0
  /** The partition of records without a key. It changes with each batch. */
  #keyless = 0
  #sending: Promise<void> | undefined
  /** Resolves when the batches under way are acknowledged, or when the producer has failed. */
  #roundEnded = Promise.withResolvers<void>()
  #failure: unknown
  acknowledgedCount = 0

  /** Errors: `topic-not-found`, `permission-denied`. */
  static async open(client: KafkaClient, topic: string): Promise<Producer> {
    const [found] = await client.topics([topic])
    const request = {
      transactionalId: undefined,
      transactionTimeoutMs: client.timeoutMs,
      producerId: -1,
      producerEpoch: -1,
    }
    const producer = await client.retry(async () => {
      const { errorCode, producerId, producerEpoch } = await client.callAny(calls.initProducerId, request)
      const refusal = refusalOf(errorCode, 'a new producer id')
      // Every client that may write to any topic gets one.
      if (refusal?.code === 'permission-denied')
        throw new QuorateError(refusal.code, `no permission to write to the topic ${topic}`)
      if (refusal !== undefined) throw refusal
      return { producerId, producerEpoch }
    })
    return new Producer(client, topic, found?.partitions.length ?? 0, producer)
  }

  private constructor(
    client: KafkaClient,
    topic: string,
    partitionCount: number,
    { producerId, producerEpoch }: { producerId: number; producerEpoch: number },
  ) {
    this.#client = client
    this.#topic = topic
    this.#producerId = producerId
    this.#producerEpoch = producerEpoch
    this.#queues = Array.from({ length: partitionCount }, (_, partition) => ({
      partition,
      records: [],
      bytes: 0,
      sequence: 0,
    }))
  }

  /** False: wait for `hasRoom` before the next one. */
  add(record: NewRecord): boolean {
    const count = this.#queues.length
    const partition = record.key === undefined ? this.#keyless : partitionOfKey(record.key, count)
    const queue = this.#queues[partition]
    if (this.#failure !== undefined) throw this.#failure
    if (queue === undefined) throw new QuorateError('no-leader', `topic ${this.#topic} has no partitions`)
    const bytes = sizeOf(record)
    queue.records.push({ timestamp: this.#client.time.wallMs(), ...record })
    queue.bytes += bytes
    this.#queuedBytes += bytes
    if (record.key === undefined && queue.bytes >= batchBytesMax) this.#keyless = (partition + 1) % count
    this.#sending ??= this.#send()
    return this.#queuedBytes <= queuedBytesMax
  }

  /** Resolves when few records wait. Throws what ended the producer. */
  async hasRoom(): Promise<void> {
    while (this.#queuedBytes > queuedBytesMax && this.#failure === undefined) await this.#roundEnded.promise
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Resolves when all records are acknowledged. Throws what ended the producer. */
  async flush(): Promise<void> {
    await this.#sending
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Sends until nothing waits. Never rejects. */
  async #send(): Promise<void> {
    try {
      // The caller usually adds more records in this turn.
      await this.#client.time.yieldTurn()
      while (this.#queuedBytes > 0) {
        await this.#sendRound()
        this.#endRound()
      }
    } catch (error) {
      this.#failure = error
      this.#endRound()
    }
    this.#sending = undefined
  }

  #endRound(): void {
    this.#roundEnded.resolve()
    this.#roundEnded = Promise.withResolvers()
  }

  /** Sends one batch for each partition that has records, and retries those that fail. */
  async #sendRound(): Promise<void> {
    const batches = this.#queues.filter(({ records }) => records.length > 0).map((queue) => this.#take(queue))
    this.#keyless = (this.#keyless + 1) % this.#queues.length
    await this.#client.atLeaders(batches, (broker, requested) => this.#produce(broker, requested))
    for (const { recordCount } of batches) this.acknowledgedCount += recordCount
  }

  #take(queue: Queue): Batch {
    let bytes = 0
    let recordCount = 0
    for (const record of queue.records) {
      const size = sizeOf(record)
      if (recordCount > 0 && bytes + size > batchBytesMax) break
      bytes += size
      recordCount++
    }
    const records = queue.records.splice(0, recordCount)
    queue.bytes -= bytes
    this.#queuedBytes -= bytes
    const written = writeBatch(records, {
      timestamp: records[0]?.timestamp ?? 0,
      producerId: this.#producerId,
      producerEpoch: this.#producerEpoch,
      baseSequence: queue.sequence,
    })
    queue.sequence = (queue.sequence + recordCount) % sequenceCount
    return { topic: this.#topic, partition: queue.partition, bytes: written, recordCount }
  }

  async #produce(broker: number, batches: readonly Batch[]): Promise<readonly (true | QuorateError)[]> {
    const partitionData = batches.map(({ partition, bytes }) => ({ index: partition, records: [bytes] }))
    const { responses } = await this.#client.callBroker(broker, calls.produce, {
      transactionalId: undefined,
      acks: -1,
      timeoutMs: this.#client.timeoutMs,
      topicData: [{ name: this.#topic, partitionData }],
    })
    const results = new Map(
      responses.flatMap(({ partitionResponses }) => partitionResponses.map((each) => [each.index, each])),
    )
    return batches.map((batch) => {
      const result = results.get(batch.partition)
      if (result === undefined) return noResponse(batch)
      // The batch had arrived before, and only its acknowledgement was lost.
      if (result.errorCode === errorCodes.duplicateSequenceNumber) return true
      const what = `records for partition ${batch.partition} of ${batch.topic}`
      return refusalOf(result.errorCode, what, result.errorMessage) ?? true
    })
  }
}

function sizeOf({ key, value, headers = [] }: NewRecord): number {
  let bytes = recordOverheadBytes + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += 3 * header.key.length + (header.value?.length ?? 0) + 10
  return bytes
}
