import { sleep, type Timer } from '../../base/io/index.ts'
import { concatBytes, QuorateError } from '../../base/util/index.ts'
import {
  type AcknowledgementBatch,
  batchHeaderBytes,
  compressionCodec,
  errorCodes,
  type KafkaRecord,
  readBatchHeader,
  readRecords,
  type ShareFetchRequestTopic,
  type ShareFetchResponse,
  type ShareFetchResponsePartition,
  splitBatches,
} from '../codec/index.ts'
import { calls } from './calls.ts'
import type { ClusterTopic, KafkaClient } from './client.ts'
import type { ReadOptions, ReceivedRecord } from './record-reader.ts'
import { check, refusalOf } from './refusals.ts'

export interface ShareConsumerOptions {
  readonly group: string
  readonly topic: string
  /** Differs from that of every other member. */
  readonly memberId: string
  readonly decompress: ReadOptions['decompress']
}

/** The pending acknowledgements of the member, by offset. */
type Acknowledgements = Map<number, number>

/** Requests to one leader have numbers. */
interface Session {
  epoch: number
  readonly acknowledgements: Map<number, Acknowledgements>
}

interface Fetched {
  readonly broker: number
  readonly response: ShareFetchResponse | QuorateError
}

const types = { gap: 0, accept: 1 } as const
/** Never more records than wanted. Older servers send whole batches. */
const recordLimit = 1
const waitMs = 500
const responseBytesMax = 8 * 1024 * 1024
const recordsMax = 500
const heartbeatMsMin = 100
/** Until the member knows its partitions. Kafka first has to prepare those of a new group. */
const joiningHeartbeatMs = 500
const backoffMs = 100
const joining = 0
const leaving = -1
const lastOfSession = -1

/**
 * A member of a share group that takes records of one topic. No other member gets them until this one has accepted them, hangs
 * for too long, or leaves.
 */
export class ShareConsumer {
  readonly #client: KafkaClient
  readonly #options: ShareConsumerOptions
  readonly #sessions = new Map<number, Session>()
  readonly #responses = new Map<number, Promise<Fetched>>()
  readonly #stopped = Promise.withResolvers<undefined>()
  #topic: ClusterTopic | undefined
  /** The partitions from which it may take records. */
  #assigned: readonly number[] = []
  #memberEpoch = joining
  #heartbeat: Timer | undefined
  #isStopped = false

  constructor(client: KafkaClient, options: ShareConsumerOptions) {
    this.#client = client
    this.#options = options
  }

  /** `take` then ends. */
  stop(): void {
    this.#isStopped = true
    this.#stopped.resolve(undefined)
  }

  /** Errors: `topic-not-found`; `unimplemented` if the server has no share groups. */
  async join(): Promise<void> {
    this.#topic = (await this.#client.topics([this.#options.topic]))[0]
    await this.#beat()
  }

  /**
   * Records of one partition at a time, at most about `countMax`. Errors: `topic-not-found`, and errors that have not passed
   * after the timeout of the client.
   */
  async *take(countMax: () => number): AsyncGenerator<readonly ReceivedRecord[], void, undefined> {
    const { time, timeoutMs } = this.#client
    let failedSinceMs: number | undefined
    while (!this.#isStopped) {
      let failure: QuorateError | undefined
      try {
        await this.#ask(Math.min(countMax(), recordsMax))
        if (this.#responses.size === 0) {
          await Promise.race([sleep(time, backoffMs), this.#stopped.promise])
          continue
        }
        const fetched = await Promise.race([this.#stopped.promise, ...this.#responses.values()])
        if (fetched === undefined) return
        this.#responses.delete(fetched.broker)
        const { response } = fetched
        failure =
          response instanceof QuorateError ? response : refusalOf(response.errorCode, 'taking records')
        const results = response instanceof QuorateError ? [] : response.responses
        for (const result of results.flatMap(({ partitions }) => partitions)) {
          failure ??= refusalOf(result.errorCode, `partition ${result.partitionIndex}`, result.errorMessage)
          const records = await this.#recordsOf(fetched.broker, result)
          if (records.length > 0) yield records
        }
        if (failure !== undefined) this.#sessions.delete(fetched.broker)
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error
        failure = error
      }
      if (failure === undefined) {
        failedSinceMs = undefined
        continue
      }
      failedSinceMs ??= time.monotonicMs()
      if (!failure.retriable || time.monotonicMs() - failedSinceMs > timeoutMs) throw failure
      this.#client.forgetLeaders()
      await Promise.race([sleep(time, backoffMs), this.#stopped.promise])
    }
  }

  /** The server learns of it with the next request, or when the member leaves. */
  accept(records: readonly ReceivedRecord[]): void {
    for (const { partition, offset } of records)
      for (const { acknowledgements } of this.#sessions.values())
        acknowledgements.get(partition)?.set(offset, types.accept)
  }

  /** Others get the records that were not accepted. */
  async leave(): Promise<void> {
    this.#heartbeat?.cancel()
    // The last request of a session has to follow all others.
    await Promise.all(this.#responses.values())
    const { group, memberId } = this.#options
    for (const [broker, session] of this.#sessions) {
      const topics = this.#topicsOf(session, false)
      const request = {
        groupId: group,
        memberId,
        shareSessionEpoch: lastOfSession,
        isRenewAck: false,
        topics,
      }
      const { errorCode, errorMessage } = await this.#client.callBroker(
        broker,
        calls.shareAcknowledge,
        request,
      )
      check(errorCode, 'the last acknowledgements', errorMessage)
    }
    this.#memberEpoch = leaving
    await this.#beat()
  }

  // ---- group --------------------------------------------------------------------------------------------------

  /** Tells the coordinator that the member is there. */
  async #beat(): Promise<void> {
    const { group, memberId, topic } = this.#options
    const isJoining = this.#memberEpoch === joining
    await this.#client.atCoordinator(group, async (broker) => {
      const response = await this.#client.callBroker(broker, calls.shareGroupHeartbeat, {
        groupId: group,
        memberId,
        memberEpoch: this.#memberEpoch,
        rackId: undefined,
        subscribedTopicNames: isJoining ? [topic] : undefined,
      })
      const isForgotten =
        response.errorCode === errorCodes.unknownMemberId ||
        response.errorCode === errorCodes.fencedMemberEpoch
      if (this.#memberEpoch === leaving) return
      if (!isForgotten) check(response.errorCode, `share group ${group}`, response.errorMessage)
      this.#memberEpoch = isForgotten ? joining : response.memberEpoch
      const topics = response.assignment?.topicPartitions
      if (topics !== undefined)
        this.#assigned = topics.flatMap(({ topicId, partitions }) =>
          topicId === this.#topic?.id ? partitions : [],
        )
      const isWaiting = isForgotten || this.#assigned.length === 0
      const delayMs = isWaiting ? joiningHeartbeatMs : Math.max(response.heartbeatIntervalMs, heartbeatMsMin)
      this.#heartbeat = this.#client.time.startTimer(delayMs, () => {
        // Without the coordinator, the member can still take records.
        this.#beat().catch((error: unknown) => {
          if (!(error instanceof QuorateError)) throw error
        })
      })
    })
  }

  // ---- records ------------------------------------------------------------------------------------------------

  /** Asks the leaders to which no request is under way. */
  async #ask(maxRecords: number): Promise<void> {
    const { topic: name, group, memberId } = this.#options
    const places = this.#assigned.map((partition) => ({ topic: name, partition }))
    for (const [broker, theirs] of await this.#client.byLeader(places)) {
      if (broker === undefined || this.#responses.has(broker)) continue
      let session = this.#sessions.get(broker)
      const partitions = theirs.map(({ partition }) => partition)
      const isSame = partitions.every((partition) => session?.acknowledgements.has(partition))
      if (session === undefined || !isSame || session.acknowledgements.size !== partitions.length) {
        session = {
          epoch: 0,
          acknowledgements: new Map(partitions.map((partition) => [partition, new Map()])),
        }
        this.#sessions.set(broker, session)
      }
      const request = {
        groupId: group,
        memberId,
        shareSessionEpoch: session.epoch++,
        maxWaitMs: waitMs,
        minBytes: 1,
        maxBytes: responseBytesMax,
        maxRecords,
        batchSize: maxRecords,
        shareAcquireMode: recordLimit,
        isRenewAck: false,
        topics: this.#topicsOf(session, session.epoch === 1),
        forgottenTopicsData: [],
      }
      const requested = this.#client.callBroker(broker, calls.shareFetch, request)
      this.#responses.set(broker, settled(broker, requested))
    }
    if (this.#responses.size === 0 && places.length > 0)
      throw new QuorateError('no-leader', `topic ${name} has no leader`)
  }

  /** The acknowledgements of the member, by topic. The first request of a session names all partitions. */
  #topicsOf({ acknowledgements }: Session, isFirst: boolean): ShareFetchRequestTopic[] {
    const partitions = Array.from(acknowledgements, ([partitionIndex, offsets]) => {
      return { partitionIndex, acknowledgementBatches: batchesOf(offsets) }
    }).filter(({ acknowledgementBatches }) => isFirst || acknowledgementBatches.length > 0)
    for (const offsets of acknowledgements.values()) offsets.clear()
    return partitions.length === 0 ? [] : [{ topicId: this.#topic?.id ?? '', partitions }]
  }

  /** The response can have whole batches, with records of others. */
  async #recordsOf(broker: number, result: ShareFetchResponsePartition): Promise<readonly ReceivedRecord[]> {
    const { partitionIndex: partition, acquiredRecords } = result
    const { topic, decompress } = this.#options
    const gaps = this.#sessions.get(broker)?.acknowledgements.get(partition)
    for (const { firstOffset, lastOffset } of acquiredRecords)
      for (let offset = firstOffset; offset <= lastOffset; offset++) gaps?.set(offset, types.gap)
    const records: KafkaRecord[] = []
    for (const batch of splitBatches(concatBytes(result.records ?? []))) {
      const { codec, isControl } = readBatchHeader(batch)
      if (isControl) continue
      const isPlain = codec === compressionCodec.none
      const decompressed = isPlain ? undefined : await decompress(codec, batch.subarray(batchHeaderBytes))
      records.push(...readRecords(batch, decompressed))
    }
    // The remaining offsets have no record.
    return records
      .filter(({ offset }) => gaps?.delete(offset))
      .map((record) => ({ topic, partition, ...record }))
  }
}

/** Never rejects. */
async function settled(broker: number, requested: Promise<ShareFetchResponse>): Promise<Fetched> {
  try {
    return { broker, response: await requested }
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error
    return { broker, response: error }
  }
}

/** Neighbours with the same type together. */
function batchesOf(offsets: Acknowledgements): AcknowledgementBatch[] {
  const batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
  for (const [offset, type] of [...offsets].sort(([left], [right]) => left - right)) {
    const last = batches.at(-1)
    if (last?.lastOffset === offset - 1 && last.acknowledgeTypes[0] === type) last.lastOffset = offset
    else batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })
  }
  return batches
}
