import { concatBytes, QuorateError } from '../../base/util/index.ts'
import {
  type AcknowledgementBatch,
  errorCodes,
  readBatchHeader,
  type ShareFetchRequestTopic,
  type ShareFetchResponsePartition,
  splitBatches,
} from '../codec/index.ts'
import { calls } from './calls.ts'
import type { KafkaClient } from './client.ts'
import type { ClusterTopic } from './known-topics.ts'
import { expand, ReceivedBatch, type ReceivedRecord } from './received-batch.ts'
import type { ReadOptions } from './record-reader.ts'
import { refusalOf } from './refusals.ts'

export interface ShareOptions {
  readonly group: string
  /** Differs from that of every other member. */
  readonly memberId: string
  readonly decompress: ReadOptions['decompress']
  /** The size of a response. A larger batch comes as a whole. Default: 8 MiB. */
  readonly bytesMax?: number
}

export interface DeliveredRecord extends ReceivedRecord {
  /** 1 if no member has had it before. */
  readonly deliveryCount: number
}

interface Place {
  readonly partition: number
  readonly offset: number
}

interface Acknowledgement extends Place {
  readonly type: number
  stored?(isStored: boolean): void
}

/** The error fields of a response, or of one of its partitions. */
interface Outcome {
  readonly errorCode: number
  readonly errorMessage: string | undefined
}

const types = { gap: 0, accept: 1, release: 2 } as const
/** The `ShareAcquireMode` that never gives more records than wanted. Older versions of Kafka send whole batches. */
const recordLimit = 1
const bytesDefault = 8 * 1024 * 1024
/** The records of a response are in memory together, so their headers are limited. Records beyond the limit are released. */
const responseHeadersMax = 1_000_000
const lastEpoch = -1
const epochMax = 0x7fff_ffff

/** A new session cures these refusals. */
const sessionCodes: readonly number[] = [
  errorCodes.shareSessionNotFound,
  errorCodes.invalidShareSessionEpoch,
  errorCodes.shareSessionLimitReached,
]

/**
 * The numbered requests of a member of a share group to one leader. No call rejects: an error ends the session, and the server
 * releases its records when the next one begins.
 */
export class ShareSession {
  readonly topic: ClusterTopic
  readonly #client: KafkaClient
  readonly #broker: number
  readonly #options: ShareOptions
  readonly #partitions = new Set<number>()
  readonly #requests = new Set<Promise<unknown>>()
  #unsent: Acknowledgement[] = []
  #epoch = 0
  /** Why the session has ended. */
  failure: QuorateError | undefined

  constructor(client: KafkaClient, broker: number, topic: ClusterTopic, options: ShareOptions) {
    this.#client = client
    this.#broker = broker
    this.topic = topic
    this.#options = options
  }

  /** Takes records of these and all earlier partitions. If one partition fails, it still returns the records of the others. */
  async fetch(partitions: readonly number[], countMax: number, waitMs: number): Promise<DeliveredRecord[]> {
    const added = partitions.filter((partition) => !this.#partitions.has(partition))
    for (const partition of added) this.#partitions.add(partition)
    const acknowledgements = this.#unsent.splice(0)
    const delivered: DeliveredRecord[] = []
    await this.#send(acknowledgements, async (storedIn) => {
      const response = await this.#client.callBroker(this.#broker, calls.shareFetch, {
        ...this.#header(acknowledgements, added),
        maxWaitMs: waitMs,
        minBytes: 1,
        maxBytes: this.#options.bytesMax ?? bytesDefault,
        maxRecords: countMax,
        batchSize: countMax,
        shareAcquireMode: recordLimit,
        forgottenTopicsData: [],
      })
      this.#isFine(response)
      for (const result of response.responses.flatMap((topic) => topic.partitions)) {
        const { acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage } = result
        if (this.#isFine({ errorCode, errorMessage })) storedIn.add(result.partitionIndex)
        if (this.#isFine(result)) await this.#read(result, delivered)
      }
    })
    return delivered
  }

  /**
   * Acknowledges a record, and resolves with whether the server has stored that. It is sent a turn later: the caller often
   * fetches in the same turn, and then one write of the server does both.
   */
  acknowledge({ partition, offset }: Place, type: keyof typeof types): Promise<boolean> {
    return new Promise((stored) => {
      if (this.#unsent.push({ partition, offset, type: types[type], stored }) > 1) return
      void this.#client.time.yieldTurn().then(async () => {
        if (this.#unsent.length > 0) await this.#acknowledge(this.#unsent.splice(0))
      })
    })
  }

  /** Sends the last acknowledgements. Others get the remaining records. */
  async close(): Promise<void> {
    // The last request has to follow all others.
    while (this.#requests.size > 0) await Promise.all(this.#requests)
    this.#epoch = lastEpoch
    const sent = this.#acknowledge(this.#unsent.splice(0))
    this.failure ??= new QuorateError('stopped', 'the member has left its group')
    await sent
  }

  /**
   * Runs `request` unless the session has failed, and tells each acknowledgement its outcome. `request` collects the partitions
   * whose acknowledgements the server has stored.
   */
  async #send(
    acknowledgements: readonly Acknowledgement[],
    request: (storedIn: Set<number>) => Promise<void>,
  ): Promise<void> {
    const storedIn = new Set<number>()
    if (this.failure === undefined) {
      const sent = request(storedIn).catch((error: unknown) => {
        if (!(error instanceof QuorateError)) throw error
        this.failure ??= error
      })
      this.#requests.add(sent)
      await sent
      this.#requests.delete(sent)
    }
    for (const { partition, stored } of acknowledgements) stored?.(storedIn.has(partition))
  }

  /**
   * Sends acknowledgements without waiting for a pending fetch. The server acts on them at once, and only its response comes
   * later.
   */
  #acknowledge(acknowledgements: readonly Acknowledgement[]): Promise<void> {
    return this.#send(acknowledgements, async (storedIn) => {
      const request = this.#header(acknowledgements, [])
      const response = await this.#client.callBroker(this.#broker, calls.shareAcknowledge, request)
      this.#isFine(response)
      for (const result of response.responses.flatMap((topic) => topic.partitions))
        if (this.#isFine(result)) storedIn.add(result.partitionIndex)
    })
  }

  #header(
    acknowledgements: readonly Acknowledgement[],
    added: readonly number[],
  ): {
    groupId: string
    memberId: string
    shareSessionEpoch: number
    isRenewAck: boolean
    topics: ShareFetchRequestTopic[]
  } {
    const { group: groupId, memberId } = this.#options
    const shareSessionEpoch = this.#epoch
    this.#epoch = (shareSessionEpoch % epochMax) + 1
    const theirs = Map.groupBy(acknowledgements, ({ partition }) => partition)
    const partitions = Array.from(new Set([...added, ...theirs.keys()]), (partitionIndex) => {
      return { partitionIndex, acknowledgementBatches: batchesOf(theirs.get(partitionIndex) ?? []) }
    })
    const topics = partitions.length === 0 ? [] : [{ topicId: this.topic.id, partitions }]
    return { groupId, memberId, shareSessionEpoch, isRenewAck: false, topics }
  }

  /**
   * Returns whether the outcome is a success. Every refusal ends the session, except the one for a record that the member does
   * not hold.
   */
  #isFine({ errorCode, errorMessage }: Outcome): boolean {
    const refusal = refusalOf(errorCode, `taking records of ${this.topic.name}`, errorMessage)
    if (refusal === undefined) return true
    if (errorCode === errorCodes.unknownTopicId)
      this.failure ??= new QuorateError('topic-not-found', `there is no topic ${this.topic.name}`)
    else if (sessionCodes.includes(errorCode))
      this.failure ??= new QuorateError('not-leader', refusal.message)
    else if (errorCode !== errorCodes.invalidRecordState) this.failure ??= refusal
    return false
  }

  /**
   * Adds the acquired records of a partition to `delivered`. The response has whole batches, which can contain records of other
   * members.
   */
  async #read(result: ShareFetchResponsePartition, delivered: DeliveredRecord[]): Promise<void> {
    const { partitionIndex: partition, acquiredRecords } = result
    const counts = new Map<number, number>()
    for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords)
      for (let offset = firstOffset; offset <= lastOffset; offset++) counts.set(offset, deliveryCount)
    const first = acquiredRecords.reduce((min, each) => Math.min(min, each.firstOffset), Number.MAX_VALUE)
    const last = acquiredRecords.reduce((max, each) => Math.max(max, each.lastOffset), -1)
    const topic = this.topic.name
    let headerCount = delivered.reduce((sum, { headers }) => sum + headers.length, 0)
    for (const batch of splitBatches(concatBytes(result.records ?? []))) {
      if (readBatchHeader(batch).isControl || headerCount >= responseHeadersMax) continue
      const { records: plain, release } = await expand(batch, this.#options.decompress)
      try {
        const received = new ReceivedBatch({ topic, partition, offset: first }, batch, plain)
        await received.skipEarlier(this.#client.time)
        for (let offset = -1; offset < last && headerCount < responseHeadersMax;) {
          const record = received.next()
          if (record === undefined) break
          offset = record.offset
          const deliveryCount = counts.get(offset)
          if (deliveryCount === undefined) continue
          counts.delete(offset)
          delivered.push({ ...record, deliveryCount })
          headerCount += record.headers.length
        }
      } finally {
        release?.()
      }
    }
    // The remaining offsets have no record, if all batches were read.
    const type = headerCount < responseHeadersMax ? 'gap' : 'release'
    for (const offset of counts.keys()) void this.acknowledge({ partition, offset }, type)
  }
}

/** Joins neighbouring offsets with the same type into ranges. */
function batchesOf(acknowledgements: readonly Acknowledgement[]): AcknowledgementBatch[] {
  const batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
  for (const { offset, type } of acknowledgements.toSorted((left, right) => left.offset - right.offset)) {
    const last = batches.at(-1)
    if (last?.lastOffset === offset - 1 && last.acknowledgeTypes[0] === type) last.lastOffset = offset
    else batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })
  }
  return batches
}
