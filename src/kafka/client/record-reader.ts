import { sleep } from '../../base/io/index.ts'
import { concatBytes, QuorateError } from '../../base/util/index.ts'
import {
  batchHeaderBytes,
  compressionCodec,
  errorCodes,
  type FetchRequest,
  type FetchResponsePartition,
  type KafkaRecord,
  readBatchHeader,
  readRecords,
  splitBatches,
  zeroUuid,
} from '../codec/index.ts'
import { AbortedTransactions } from './aborted-transactions.ts'
import { calls } from './calls.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import { refusalOf } from './refusals.ts'
import { byTopic } from './topics.ts'

export interface ReceivedRecord extends KafkaRecord, TopicPartition {}

export interface Position extends TopicPartition {
  /** The next record to read. */
  readonly offset: number
}

/** Decompresses the records of a batch. `codec` is a value of `compressionCodec` of `kafka/codec`. */
export type Decompress = (codec: number, bytes: Uint8Array) => Uint8Array

export interface ReadOptions {
  readonly decompress: (...args: Parameters<Decompress>) => Uint8Array | Promise<Uint8Array>
  /** How much of a partition the reader asks for at once. A larger batch comes as a whole. Default: 1 MiB. */
  readonly partitionBytesMax?: number
  /** A server responds after this time, even if there are no new records. Below the timeout of the client. Default: 500. */
  readonly waitMs?: number
  /** Called for a batch that is damaged. The caller should then stop the reader. Without this method, `read` throws the error. */
  unreadable?(position: Position, error: QuorateError): void
  /** Called when reading is interrupted and continues by itself. */
  interrupted?(error: QuorateError): void
}

const waitMsDefault = 500
const partitionBytesDefault = 1024 * 1024
const responseBytesMax = 8 * 1024 * 1024
const backoffMs = 100
/** Other work runs after this many bytes of records. */
const turnBytesMax = 256 * 1024

/** The fields that all Fetch requests share. Level 1: no records of transactions that are open or aborted. */
export const fetchRequest: Omit<FetchRequest, 'maxWaitMs' | 'topics'> = {
  clusterId: undefined,
  replicaId: -1,
  replicaState: undefined,
  minBytes: 1,
  maxBytes: responseBytesMax,
  isolationLevel: 1,
  sessionId: 0,
  sessionEpoch: -1,
  forgottenTopicsData: [],
  rackId: '',
}

interface Place extends TopicPartition {
  offset: number
  /** The leader that is being asked. */
  requested: number | undefined
}

interface Fetched {
  readonly broker: number
  /** The requested positions. */
  readonly places: readonly Place[]
  readonly results: readonly { readonly place: Place; readonly result: FetchResponsePartition }[]
  readonly error: QuorateError | undefined
}

/**
 * Reads partitions from given offsets on, and then waits for new records. It asks each leader for all its partitions at once, and
 * has at most one response of each that the caller has not taken yet. Records of aborted transactions are left out.
 */
export class RecordReader {
  readonly #client: KafkaClient
  readonly #options: ReadOptions
  readonly #places: readonly Place[]
  readonly #responses = new Map<number, Promise<Fetched>>()
  /** A new one for each response: a promise that stays open keeps some memory for every `Promise.race` with it. */
  #stopped = Promise.withResolvers<undefined>()
  #isStopped = false

  constructor(client: KafkaClient, positions: readonly Position[], options: ReadOptions) {
    this.#client = client
    this.#options = options
    this.#places = positions.map((position) => ({ ...position, requested: undefined }))
  }

  /** The next positions to read: after everything that `read` has returned. */
  get positions(): readonly Position[] {
    return this.#places
  }

  /** `read` then ends. */
  stop(): void {
    this.#isStopped = true
    this.#stopped.resolve(undefined)
  }

  /**
   * The records of one batch at a time, and an empty array after each response of a server: at least once in `waitMs`, unless all
   * are gone. Errors: `offset-out-of-range`, `topic-not-found`, and errors that have not passed after the timeout of the client.
   */
  async *read(): AsyncGenerator<readonly ReceivedRecord[], void, undefined> {
    const { time, timeoutMs } = this.#client
    let failedSinceMs: number | undefined
    while (!this.#isStopped) {
      this.#stopped = Promise.withResolvers()
      let failure: QuorateError | undefined
      try {
        await this.#ask()
        const response = await Promise.race([this.#stopped.promise, ...this.#responses.values()])
        if (response === undefined) return
        this.#responses.delete(response.broker)
        for (const place of response.places) place.requested = undefined
        failure = response.error
        for (const { place, result } of response.results) {
          failure ??= refusalOfPartition(place, result)
          yield* this.#take(place, result)
        }
        yield []
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error
        failure = error
      }
      if (failure === undefined) {
        failedSinceMs = undefined
        continue
      }
      if (this.#isStopped) return
      failedSinceMs ??= time.monotonicMs()
      if (!failure.retriable || time.monotonicMs() - failedSinceMs > timeoutMs) throw failure
      this.#options.interrupted?.(failure)
      this.#client.forgetLeaders()
      await Promise.race([sleep(time, backoffMs), this.#stopped.promise])
    }
  }

  /** Asks the leaders of all partitions for which no request is under way. */
  async #ask(): Promise<void> {
    const idle = this.#places.filter(({ requested }) => requested === undefined)
    if (idle.length === 0) return
    for (const [broker, places] of await this.#client.byLeader(idle)) {
      // A partition without a leader waits, and so does one whose leader still has a request.
      if (broker === undefined || this.#responses.has(broker)) continue
      for (const place of places) place.requested = broker
      this.#responses.set(broker, this.#fetch(broker, places))
    }
    const [first] = idle
    if (this.#responses.size === 0 && first !== undefined)
      throw new QuorateError('no-leader', `partition ${first.partition} of ${first.topic} has no leader`)
  }

  /** Never rejects. */
  async #fetch(broker: number, places: readonly Place[]): Promise<Fetched> {
    const topics = byTopic(places).map(([topic, theirs]) => ({
      topic,
      topicId: zeroUuid,
      partitions: theirs.map(({ partition, offset }) => ({
        partition,
        currentLeaderEpoch: -1,
        fetchOffset: offset,
        lastFetchedEpoch: -1,
        logStartOffset: -1,
        partitionMaxBytes: this.#options.partitionBytesMax ?? partitionBytesDefault,
        replicaDirectoryId: zeroUuid,
      })),
    }))
    const request = { ...fetchRequest, maxWaitMs: this.#options.waitMs ?? waitMsDefault, topics }
    try {
      const { errorCode, responses } = await this.#client.callBroker(broker, calls.fetch, request)
      const error = refusalOf(errorCode, 'reading records')
      const results = responses.flatMap(({ topic, partitions }) =>
        partitions.flatMap((result) => {
          const place = places.find(
            (each) => each.topic === topic && each.partition === result.partitionIndex,
          )
          return place === undefined ? [] : [{ place, result }]
        }),
      )
      return { broker, places, results, error }
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error
      return { broker, places, results: [], error }
    }
  }

  /** Steps through the batches in a response, and moves the place with each of them. */
  async *#take(
    place: Place,
    { records, abortedTransactions }: FetchResponsePartition,
  ): AsyncGenerator<readonly ReceivedRecord[], void, undefined> {
    const aborted = new AbortedTransactions(abortedTransactions ?? [])
    let bytes = 0
    for (const batch of splitBatches(concatBytes(records ?? []))) {
      const { lastOffset } = readBatchHeader(batch)
      let received: readonly ReceivedRecord[] = []
      try {
        if (!aborted.hides(batch)) received = await this.#recordsOf(batch, place)
      } catch (error) {
        if (!(error instanceof QuorateError) || this.#options.unreadable === undefined) throw error
        this.#options.unreadable(place, error)
        return
      }
      if (this.#isStopped) return
      place.offset = lastOffset + 1
      if (received.length > 0) yield received
      bytes += batch.length
      if (bytes < turnBytesMax) continue
      bytes = 0
      await this.#client.time.yieldTurn()
    }
  }

  /** The first batch may begin before the place. */
  async #recordsOf(
    batch: Uint8Array,
    { topic, partition, offset }: Place,
  ): Promise<readonly ReceivedRecord[]> {
    const { codec } = readBatchHeader(batch)
    const isPlain = codec === compressionCodec.none
    const decompressed = isPlain
      ? undefined
      : await this.#options.decompress(codec, batch.subarray(batchHeaderBytes))
    const records = readRecords(batch, decompressed).filter((record) => record.offset >= offset)
    return records.map((record) => ({ topic, partition, ...record }))
  }
}

function refusalOfPartition(place: Place, result: FetchResponsePartition): QuorateError | undefined {
  const { topic, partition, offset } = place
  const what = `partition ${partition} of ${topic}`
  if (result.errorCode !== errorCodes.offsetOutOfRange) return refusalOf(result.errorCode, what)
  const text = `${what} has no offset ${offset}: it is deleted already, or nobody has written it yet`
  return new QuorateError('offset-out-of-range', text)
}
