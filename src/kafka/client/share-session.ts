import type { Timer } from '../../base/io/index.ts'
import { concatBytes, QuorateError } from '../../base/util/index.ts'
import {
  type AcknowledgementBatch,
  batchHeaderBytes,
  compressionCodec,
  errorCodes,
  readBatchHeader,
  readRecords,
  type ShareFetchRequestTopic,
  type ShareFetchResponsePartition,
  splitBatches,
} from '../codec/index.ts'
import { calls } from './calls.ts'
import type { ClusterTopic, KafkaClient } from './client.ts'
import type { ReadOptions, ReceivedRecord } from './record-reader.ts'
import { refusalOf } from './refusals.ts'

export interface ShareOptions {
  readonly group: string
  /** Differs from that of every other member. */
  readonly memberId: string
  readonly decompress: ReadOptions['decompress']
  /** The size of a response. A larger batch comes as a whole. Default: 8 MiB. */
  readonly bytesMax?: number
  /** Renews locks until their records are acknowledged. Otherwise a member that hangs loses them. */
  readonly renews?: boolean
}

/** A record that no other member gets while this one has its lock. */
export interface HeldRecord extends ReceivedRecord {
  /** 1 if no member has had it before. */
  readonly deliveryCount: number
  /** Aborted when the member learns that it has lost the lock, or could not renew it in time. */
  readonly lost: AbortSignal
  /** `release` gives it to another member. Resolves with whether the server has stored this; never rejects. */
  acknowledge(type: 'accept' | 'release'): Promise<boolean>
}

interface Place {
  readonly partition: number
  readonly offset: number
}

interface Acknowledgement extends Place {
  readonly type: number
  stored?(isStored: boolean): void
}

const types = { gap: 0, accept: 1, release: 2, renew: 4 } as const
/** Never more records than wanted. Older servers send whole batches. */
const recordLimit = 1
const bytesDefault = 8 * 1024 * 1024
/** A renewal writes nothing, and it is how a busy member learns that the leader has changed. So it is frequent. */
const renewalMsMax = 1_000
/** For servers that do not tell how long a lock lasts. */
const lockMsDefault = 30_000
const lastEpoch = -1
const epochMax = 0x7fff_ffff

/** These refusals pass with a new session. */
const sessionCodes: readonly number[] = [
  errorCodes.shareSessionNotFound,
  errorCodes.invalidShareSessionEpoch,
  errorCodes.shareSessionLimitReached,
  errorCodes.invalidRecordState,
]

/**
 * The numbered requests of a member of a share group to one leader, and the locks that it has there. Any failure ends the session
 * and all its locks: a refusal does not say which record it means, and the server releases them when the next session begins.
 */
export class ShareSession {
  readonly #client: KafkaClient
  readonly #broker: number
  readonly #topic: ClusterTopic
  readonly #options: ShareOptions
  readonly #partitions = new Set<number>()
  /** Of the records that the member has not acknowledged. */
  readonly #locks = new Map<string, Place & { readonly lost: AbortController; untilMs: number }>()
  readonly #requests = new Set<Promise<unknown>>()
  #unsent: Acknowledgement[] = []
  #epoch = 0
  #lockMs = lockMsDefault
  #timer: Timer | undefined
  #isRenewing = false
  /** Why the session has ended. */
  failure: QuorateError | undefined

  constructor(client: KafkaClient, broker: number, topic: ClusterTopic, options: ShareOptions) {
    this.#client = client
    this.#broker = broker
    this.#topic = topic
    this.#options = options
  }

  /** Takes records of these and all earlier partitions. One call at a time. After an error, the session has ended. */
  fetch(partitions: readonly number[], countMax: number, waitMs: number): Promise<readonly HeldRecord[]> {
    const added = partitions.filter((partition) => !this.#partitions.has(partition))
    for (const partition of added) this.#partitions.add(partition)
    const sentMs = this.#client.time.monotonicMs()
    return this.#send(async (acknowledgements) => {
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
      this.#check(response.errorCode, response.errorMessage)
      this.#lockMs = response.acquisitionLockTimeoutMs || lockMsDefault
      const results = response.responses.flatMap((topic) => topic.partitions)
      for (const result of results) {
        this.#check(result.errorCode, result.errorMessage)
        this.#check(result.acknowledgeErrorCode, result.acknowledgeErrorMessage)
      }
      return (await Promise.all(results.map((result) => this.#hold(result, sentMs)))).flat()
    })
  }

  /** Sends the last acknowledgements. Others get the remaining records. */
  async close(): Promise<void> {
    // The last request has to follow all others.
    while (this.#requests.size > 0) await Promise.allSettled(this.#requests)
    if (this.failure !== undefined) return
    this.#timer?.cancel()
    this.#epoch = lastEpoch
    await this.#acknowledge()
    this.end(new QuorateError('stopped', 'the member has left its group'))
  }

  /** Ends the session without a word to the server. */
  end(failure: QuorateError): void {
    this.failure ??= failure
    this.#timer?.cancel()
    for (const { stored } of this.#unsent.splice(0)) stored?.(false)
    for (const key of this.#locks.keys()) this.#lose(key, failure)
  }

  // ---- requests -----------------------------------------------------------------------------------------------

  /** A request takes all unsent acknowledgements with it. */
  async #send<Result>(
    request: (acknowledgements: readonly Acknowledgement[]) => Promise<Result>,
  ): Promise<Result> {
    const acknowledgements = this.#unsent
    this.#unsent = []
    const sent = request(acknowledgements)
    this.#requests.add(sent)
    try {
      const result = await sent
      for (const { stored } of acknowledgements) stored?.(true)
      return result
    } catch (error) {
      for (const { stored } of acknowledgements) stored?.(false)
      if (error instanceof QuorateError) this.end(error)
      throw error
    } finally {
      this.#requests.delete(sent)
    }
  }

  /** It does not wait for a pending fetch: the server acts on it at once, and only its response comes later. */
  #acknowledge(): Promise<void> {
    return this.#send(async (acknowledgements) => {
      const request = this.#header(acknowledgements, [])
      const response = await this.#client.callBroker(this.#broker, calls.shareAcknowledge, request)
      for (const result of [response, ...response.responses.flatMap((topic) => topic.partitions)])
        this.#check(result.errorCode, result.errorMessage)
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
    if (shareSessionEpoch !== lastEpoch) this.#epoch = (shareSessionEpoch % epochMax) + 1
    const theirs = Map.groupBy(acknowledgements, ({ partition }) => partition)
    const partitions = Array.from(new Set([...added, ...theirs.keys()]), (partitionIndex) => {
      return { partitionIndex, acknowledgementBatches: batchesOf(theirs.get(partitionIndex) ?? []) }
    })
    const topics = partitions.length === 0 ? [] : [{ topicId: this.#topic.id, partitions }]
    const isRenewAck = acknowledgements.some(({ type }) => type === types.renew)
    return { groupId, memberId, shareSessionEpoch, isRenewAck, topics }
  }

  #check(errorCode: number, text: string | undefined): void {
    const refusal = refusalOf(errorCode, `taking records of ${this.#topic.name}`, text)
    if (refusal === undefined) return
    if (errorCode === errorCodes.unknownTopicId)
      throw new QuorateError('topic-not-found', `there is no topic ${this.#topic.name}`)
    throw sessionCodes.includes(errorCode) ? new QuorateError('not-leader', refusal.message) : refusal
  }

  /** The caller often fetches in the same turn, and then one write of the server does both. */
  #queue(acknowledgement: Acknowledgement): void {
    if (this.#unsent.push(acknowledgement) > 1) return
    void this.#client.time.yieldTurn().then(async () => {
      const isDue = this.#unsent.length > 0 && this.#epoch !== lastEpoch && this.failure === undefined
      if (isDue) await this.#acknowledge().catch(expected)
    })
  }

  // ---- locks --------------------------------------------------------------------------------------------------

  /** The response can have whole batches, with records of others. */
  async #hold(result: ShareFetchResponsePartition, sentMs: number): Promise<readonly HeldRecord[]> {
    const { partitionIndex: partition, acquiredRecords } = result
    const counts = new Map<number, number>()
    for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords)
      for (let offset = firstOffset; offset <= lastOffset; offset++) counts.set(offset, deliveryCount)
    const held: HeldRecord[] = []
    for (const batch of splitBatches(concatBytes(result.records ?? []))) {
      const { codec, isControl } = readBatchHeader(batch)
      if (isControl) continue
      const isPlain = codec === compressionCodec.none
      const plain = isPlain
        ? undefined
        : await this.#options.decompress(codec, batch.subarray(batchHeaderBytes))
      if (this.failure !== undefined) throw this.failure
      for (const record of readRecords(batch, plain)) {
        const deliveryCount = counts.get(record.offset)
        if (deliveryCount === undefined) continue
        counts.delete(record.offset)
        const lock = this.#lock({ partition, offset: record.offset }, sentMs)
        held.push({ topic: this.#topic.name, partition, ...record, deliveryCount, ...lock })
      }
    }
    // The remaining offsets have no record.
    for (const offset of counts.keys()) this.#queue({ partition, offset, type: types.gap })
    return held
  }

  #lock(place: Place, sentMs: number): Pick<HeldRecord, 'lost' | 'acknowledge'> {
    const key = `${place.partition} ${place.offset}`
    if (this.#locks.has(key)) this.#lose(key, new QuorateError('timeout', 'the record was delivered again'))
    const lock = { ...place, lost: new AbortController(), untilMs: sentMs + this.#lockMs }
    this.#locks.set(key, lock)
    this.#schedule()
    return {
      lost: lock.lost.signal,
      acknowledge: (type) =>
        new Promise((stored) => {
          if (this.#locks.get(key) !== lock) return stored(false)
          this.#locks.delete(key)
          this.#queue({ ...place, type: types[type], stored })
        }),
    }
  }

  #lose(key: string, cause: QuorateError): void {
    const lock = this.#locks.get(key)
    this.#locks.delete(key)
    const text = `the lock was lost, and another consumer may have the record: ${cause.message}`
    lock?.lost.abort(new QuorateError('lease-not-found', text, { cause }))
  }

  #schedule(): void {
    if (this.#locks.size === 0 || this.#epoch === lastEpoch) return
    this.#timer ??= this.#client.time.startTimer(Math.min(renewalMsMax, this.#lockMs / 4), () => {
      this.#timer = undefined
      const nowMs = this.#client.time.monotonicMs()
      for (const [key, { untilMs }] of this.#locks)
        if (untilMs <= nowMs) this.#lose(key, new QuorateError('timeout', 'it was not renewed in time'))
      if (this.#options.renews === true && !this.#isRenewing) this.#renew(nowMs).catch(expected)
      this.#schedule()
    })
  }

  /** A lock counts from before its request, so it ends here no later than on the server. */
  async #renew(sentMs: number): Promise<void> {
    const locks = [...this.#locks.values()]
    if (locks.length === 0) return
    this.#isRenewing = true
    for (const { partition, offset } of locks) this.#unsent.push({ partition, offset, type: types.renew })
    await this.#acknowledge()
    for (const lock of locks) lock.untilMs = sentMs + this.#lockMs
    this.#isRenewing = false
  }
}

/** For work in the background, whose failure shows in another way. A bug still ends the program. */
export function expected(error: unknown): void {
  if (!(error instanceof QuorateError)) throw error
}

/** Neighbours with the same type together. */
function batchesOf(acknowledgements: readonly Acknowledgement[]): AcknowledgementBatch[] {
  const batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
  for (const { offset, type } of acknowledgements.toSorted((left, right) => left.offset - right.offset)) {
    const last = batches.at(-1)
    if (last?.lastOffset === offset - 1 && last.acknowledgeTypes[0] === type) last.lastOffset = offset
    else batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })
  }
  return batches
}
