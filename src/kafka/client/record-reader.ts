import { sleep } from '../../base/io/index.ts'
import { concatBytes, QuorateError } from '../../base/util/index.ts'
import {
  baseOffsetOf,
  batchFormat,
  batchFormatOf,
  errorCodes,
  type FetchRequest,
  type FetchResponsePartition,
  isChecksumRight,
  lastOffsetOf,
  splitBatches,
  zeroUuid,
} from '../codec/index.ts'
import { AbortedTransactions } from './aborted-transactions.ts'
import { calls } from './calls.ts'
import type { KafkaClient, TopicPartition } from './client.ts'
import { type Decompress, expand, ReceivedBatch, type ReceivedRecord } from './received-batch.ts'
import { leaderFailure, refusalOf } from './refusals.ts'
import { byTopic } from './topics.ts'

export interface Position extends TopicPartition {
  /** The next record to read. */
  readonly offset: number
}

export interface ReadOptions {
  readonly decompress: Decompress
  /** How much of a partition the reader asks for at once. A larger batch comes as a whole. Default: 1 MiB. */
  readonly partitionBytesMax?: number
  /**
   * A server responds after this time, even if there are no new records. It must be below the timeout of the client. Default:
   * 500.
   */
  readonly waitMs?: number
  /**
   * With it, the reader fetches the next records while the caller has the last ones, and holds at most this many bytes of them as
   * they were sent. Each server may exceed its share by one batch.
   */
  readonly prefetchBytes?: number | undefined
  /** The ids of the topics that the positions belong to, by name. Default: those that the client knows at the first request. */
  readonly topicIds?: ReadonlyMap<string, string>
  /** Also returns the records of open and aborted transactions. */
  readonly isUncommittedRead?: boolean | undefined
  /** Called for a batch that is damaged. The caller should then stop the reader. Without this method, `read` throws the error. */
  unreadable?(position: Position, error: QuorateError): void
  /** Called when reading is interrupted and continues by itself. */
  interrupted?(error: QuorateError): void
}

const waitMsDefault = 500
const partitionBytesDefault = 1024 * 1024
const responseBytesMax = 8 * 1024 * 1024
const backoffMs = 100
/** Other work runs before this many bytes of records are decoded. */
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

/** What a reader meets. After `out-of-range` and `unreadable` it stays at the position, until the caller seeks or stops. */
export type ReadEvent<Records = readonly ReceivedRecord[]> =
  /** The records of one batch, or of one slice of a large batch. */
  | { readonly kind: 'records'; readonly records: Records }
  /** All of one server's response was returned. Such an event comes at least once in `waitMs`, unless all servers are gone. */
  | { readonly kind: 'fetched' }
  | { readonly kind: 'out-of-range'; readonly position: Position; readonly error: QuorateError }
  | {
      readonly kind: 'unreadable'
      readonly position: Position
      /** The offset after the batch. */
      readonly nextOffset: number
      /**
       * `data-damaged` or `format-unsupported`; `frame-malformed`, `request-too-large` or `unimplemented` if its producer
       * wrote it that way.
       */
      readonly error: QuorateError
    }

/** Turns a batch into the records of an event. Undefined if there are none. */
type Decode<Records> = (batch: ReceivedBatch) => Records | undefined

interface Place extends TopicPartition {
  offset: number
  isPaused: boolean
  /** The partition is part of a request whose response nobody has taken yet. */
  isRequested: boolean
}

/** The response for one partition. It is of use only while the place is at `offset`. */
interface Part {
  readonly place: Place
  readonly offset: number
  readonly result: FetchResponsePartition
  readonly batches: readonly Uint8Array[]
}

interface Fetched {
  readonly broker: number
  readonly places: readonly Place[]
  readonly parts: readonly Part[]
  readonly error: QuorateError | undefined
}

/**
 * Reads partitions from given offsets on, and then waits for new records. It asks each leader for all its partitions at once, and
 * has at most one response of each that the caller has not taken yet. Records of aborted transactions are left out.
 *
 * It asks for topics by id. Its offsets mean nothing in an earlier or later topic of the same name, which a leader may have.
 */
export class RecordReader {
  readonly #client: KafkaClient
  readonly #options: ReadOptions
  #places: readonly Place[]
  readonly #responses = new Map<number, Promise<Fetched>>()
  readonly #topicIds: Map<string, string>
  /**
   * Ends the present wait. Each response gets a new one, because a promise that stays open keeps some memory for every
   * `Promise.race` with it.
   */
  #woken = Promise.withResolvers<undefined>()
  #isStopped = false
  /** The uncompressed bytes that were decoded since the last pause. */
  #turnBytes = 0
  /** How often each server was asked. */
  readonly #requests = new Map<number, number>()

  constructor(client: KafkaClient, positions: readonly Position[], options: ReadOptions) {
    this.#client = client
    this.#options = options
    this.#topicIds = new Map(options.topicIds)
    this.#places = positions.map(placeAt)
  }

  /** The next positions to read: after everything that was returned. */
  get positions(): readonly Position[] {
    return this.#places
  }

  /** The ids of the topics by name, which are known from the first request on. */
  get topicIds(): ReadonlyMap<string, string> {
    return this.#topicIds
  }

  /** Makes `read` and `events` end. */
  stop(): void {
    this.#isStopped = true
    this.#woken.resolve(undefined)
  }

  /** Also reads this partition, from the next request to its leader on. */
  add(position: Position): void {
    this.#places = [...this.#places, placeAt(position)]
    this.#woken.resolve(undefined)
  }

  /** Stops reading a partition. No more of its records are returned, not even of a request that is under way. */
  remove(partition: TopicPartition): void {
    const removed = this.#placeOf(partition)
    removed.isPaused = true
    this.#places = this.#places.filter((place) => place !== removed)
  }

  /** Makes the next records of the partition begin at this offset. */
  seek(position: Position): void {
    this.#placeOf(position).offset = position.offset
  }

  /** No records of a paused partition are returned or fetched. */
  setPaused(partition: TopicPartition, isPaused: boolean): void {
    this.#placeOf(partition).isPaused = isPaused
    this.#woken.resolve(undefined)
  }

  /** Yields one batch or slice at a time, and an empty array for `fetched`. Errors: `offset-out-of-range`, those of `events`. */
  async *read(): AsyncGenerator<readonly ReceivedRecord[], void, undefined> {
    for await (const event of this.events()) {
      if (event.kind === 'records') yield event.records
      else if (event.kind === 'fetched') yield []
      else if (event.kind === 'out-of-range' || this.#options.unreadable === undefined) throw event.error
      else this.#options.unreadable(event.position, event.error)
    }
  }

  /**
   * Yields events until `stop`. Errors: `topic-not-found`, and errors that outlast the timeout of the client. A new call then
   * continues.
   */
  events(): AsyncGenerator<ReadEvent, void, undefined> {
    return this.#events((batch) => batch.take())
  }

  /** Like `events`, but the caller decodes the records. A batch may turn out to be empty or malformed. */
  undecodedEvents(): AsyncGenerator<ReadEvent<ReceivedBatch>, void, undefined> {
    return this.#events((batch) => batch)
  }

  async *#events<Records>(decode: Decode<Records>): AsyncGenerator<ReadEvent<Records>, void, undefined> {
    const { time, timeoutMs } = this.#client
    let failedSinceMs: number | undefined
    while (!this.#isStopped) {
      this.#woken = Promise.withResolvers()
      let failure: QuorateError | undefined
      try {
        await Promise.race([this.#ask(), this.#woken.promise])
        const response = await Promise.race([this.#woken.promise, ...this.#responses.values()])
        if (response === undefined) continue
        failure = this.#accept(response)
        for (const part of response.parts) yield* this.#take(part, decode)
        yield { kind: 'fetched' }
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
      this.#client.forgetLeaders()
      if (!failure.retriable || time.monotonicMs() - failedSinceMs > timeoutMs) throw failure
      this.#options.interrupted?.(failure)
      await Promise.race([sleep(time, backoffMs), this.#woken.promise])
    }
  }

  #placeOf({ topic, partition }: TopicPartition): Place {
    const place = this.#places.find((each) => each.topic === topic && each.partition === partition)
    if (place !== undefined) return place
    throw new QuorateError('invalid-argument', `partition ${partition} of ${topic} is not being read`)
  }

  /** Asks the leaders of all partitions for which no request is under way. */
  async #ask(): Promise<void> {
    const isIdle = ({ isRequested, isPaused }: Place): boolean => !isRequested && !isPaused
    const idle = this.#places.filter(isIdle)
    if (idle.length === 0) return
    const byLeader = await this.#client.byLeader(idle)
    for (const topic of new Set(idle.map((place) => place.topic))) this.#checkId(topic)
    for (const [broker, theirs] of byLeader) {
      const places = theirs.filter(isIdle)
      // A partition without a leader waits, and so does one whose leader still has a request.
      if (broker === undefined || this.#responses.has(broker) || this.#isStopped) continue
      if (places.length > 0) this.#request(broker, new Map(places.map((place) => [place, place.offset])))
    }
    const first = idle.find(isIdle)
    if (this.#responses.size === 0 && first !== undefined)
      throw new QuorateError('no-leader', `partition ${first.partition} of ${first.topic} has no leader`)
  }

  #checkId(topic: string): void {
    const id = this.#client.topicId(topic)
    if (id === undefined) return
    if (id !== (this.#topicIds.get(topic) ?? id))
      throw new QuorateError('topic-not-found', `topic ${topic} was deleted and created again`)
    this.#topicIds.set(topic, id)
  }

  /**
   * Takes a response, and returns its first refusal. If there is none, it may send the next request, which the server prepares
   * while the caller has this response.
   */
  #accept({ broker, places, parts, error }: Fetched): QuorateError | undefined {
    this.#responses.delete(broker)
    for (const place of places) place.isRequested = false
    const failure = error ?? parts.map(refusalOfPart).find((refusal) => refusal !== undefined)
    // There is no prefetch while another partition waits: it may belong to this server, and must get into its next request.
    const isAnyLeftOut = this.#places.some(
      (place) => !place.isRequested && !place.isPaused && !places.includes(place),
    )
    if (failure !== undefined || isAnyLeftOut || this.#options.prefetchBytes === undefined) return failure
    const offsets = new Map(places.filter(({ isPaused }) => !isPaused).map((place) => [place, place.offset]))
    for (const { place, offset, result, batches } of parts) {
      const last = batches.at(-1)
      if (result.errorCode !== errorCodes.none) return undefined
      if (last !== undefined && this.#isAt(place, offset)) offsets.set(place, lastOffsetOf(last) + 1)
    }
    if (parts.some(({ batches }) => batches.length > 0) && offsets.size > 0) this.#request(broker, offsets)
    return undefined
  }

  #request(broker: number, offsets: ReadonlyMap<Place, number>): void {
    for (const place of offsets.keys()) place.isRequested = true
    this.#responses.set(broker, this.#fetch(broker, offsets))
  }

  /** Fetches from one server. An expected failure is part of the result, not a rejection. */
  async #fetch(broker: number, offsets: ReadonlyMap<Place, number>): Promise<Fetched> {
    const { partitionBytesMax = partitionBytesDefault, waitMs = waitMsDefault, prefetchBytes } = this.#options
    // A server fills its response in the order of the request, so each partition must come first at times.
    const turn = this.#requests.get(broker) ?? 0
    this.#requests.set(broker, turn + 1)
    const places = [...offsets.keys()].sort((left, right) => left.partition - right.partition)
    places.push(...places.splice(0, turn % places.length))
    const topics = byTopic(places).map(([topic, theirs]) => ({
      topic,
      topicId: this.#topicIds.get(topic) ?? zeroUuid,
      partitions: theirs.map((place) => ({
        partition: place.partition,
        currentLeaderEpoch: -1,
        fetchOffset: offsets.get(place) ?? place.offset,
        lastFetchedEpoch: -1,
        logStartOffset: -1,
        partitionMaxBytes: partitionBytesMax,
        replicaDirectoryId: zeroUuid,
      })),
    }))
    // `prefetchBytes` is divided among one waiting response of each leader, and the one that the caller has.
    const shares = Math.min(this.#places.length, this.#client.brokerIds().length) + 1
    const request = {
      ...fetchRequest,
      maxWaitMs: waitMs,
      topics,
      isolationLevel: this.#options.isUncommittedRead === true ? 0 : 1,
      maxBytes: Math.min(responseBytesMax, Math.ceil((prefetchBytes ?? Number.POSITIVE_INFINITY) / shares)),
    }
    try {
      const names = new Map(topics.map(({ topic, topicId }) => [topicId, topic]))
      const call = names.has(zeroUuid) ? calls.fetch : calls.fetchById
      const { errorCode, responses } = await this.#client.callBroker(broker, call, request)
      const asked = new Map([...offsets].map(([place, offset]) => [keyOf(place), { place, offset }]))
      const parts = responses.flatMap(({ topic: name, topicId, partitions }) =>
        partitions.flatMap((result) => {
          const topic = name || (names.get(topicId) ?? '')
          const wanted = asked.get(keyOf({ topic, partition: result.partitionIndex }))
          return wanted === undefined ? [] : [{ ...wanted, result, batches: splitBatches(bytesOf(result)) }]
        }),
      )
      return { broker, places, parts, error: refusalOf(errorCode, 'reading records') }
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error
      return { broker, places, parts: [], error }
    }
  }

  #isAt(place: Place, offset: number): boolean {
    return place.offset === offset && !place.isPaused && !this.#isStopped
  }

  /** Steps through the batches of a part, and moves the place with each batch or slice. */
  async *#take<Records>(
    { place, offset: first, result, batches }: Part,
    decode: Decode<Records>,
  ): AsyncGenerator<ReadEvent<Records>, void, undefined> {
    const { topic, partition } = place
    let offset = first
    if (result.errorCode === errorCodes.offsetOutOfRange && this.#isAt(place, offset)) {
      const what = `partition ${partition} of ${topic}`
      const text = `${what} has no offset ${offset}: it is deleted already, or nobody has written it yet`
      const error = new QuorateError('offset-out-of-range', text)
      yield { kind: 'out-of-range', position: { topic, partition, offset }, error }
    }
    const aborted = new AbortedTransactions(result.abortedTransactions ?? [])
    for (const batch of batches) {
      if (!this.#isAt(place, offset)) return
      const nextOffset = lastOffsetOf(batch) + 1
      let release: (() => void) | undefined
      try {
        checkBatch(batch, place)
        let received: ReceivedBatch | undefined
        if (!aborted.hides(batch)) {
          const expanded = await expand(batch, this.#options.decompress)
          release = expanded.release
          received = new ReceivedBatch({ topic, partition, offset }, batch, expanded.records)
          if (baseOffsetOf(batch) < offset) await received.skipEarlier(this.#client.time)
        }
        this.#turnBytes += received?.bytes ?? batch.length
        let cutOffset: number | undefined
        do {
          // The pause comes before the work, so that many readers with large batches take turns.
          if (this.#turnBytes >= turnBytesMax) await this.#pause()
          // The caller may have moved, paused or stopped during any wait.
          if (!this.#isAt(place, offset)) return
          const records = received && decode(received)
          cutOffset = received?.cutOffset
          if (cutOffset !== undefined) this.#turnBytes = turnBytesMax
          offset = Math.max(offset, Math.min(cutOffset ?? nextOffset, nextOffset))
          place.offset = offset
          if (records !== undefined) yield { kind: 'records', records }
        } while (cutOffset !== undefined)
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error
        yield { kind: 'unreadable', position: { topic, partition, offset }, nextOffset, error }
        return
      } finally {
        release?.()
      }
    }
  }

  #pause(): Promise<void> {
    this.#turnBytes = 0
    return this.#client.time.yieldBulkTurn()
  }
}

/** Names a partition in a map. */
export function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

function placeAt({ topic, partition, offset }: Position): Place {
  return { topic, partition, offset, isPaused: false, isRequested: false }
}

function bytesOf({ records = [] }: FetchResponsePartition): Uint8Array {
  return records.length === 1 ? (records[0] as Uint8Array) : concatBytes(records)
}

function checkBatch(batch: Uint8Array, { topic, partition, offset }: Position): void {
  const isKnown = batchFormatOf(batch) === batchFormat
  if (isKnown && isChecksumRight(batch)) return
  const what = `the batch at offset ${offset} in partition ${partition} of ${topic}`
  if (isKnown) throw new QuorateError('data-damaged', `${what} has a wrong checksum`)
  throw new QuorateError('format-unsupported', `${what} has a format from before Kafka 0.11`)
}

function refusalOfPart({ place, result: { errorCode } }: Part): QuorateError | undefined {
  if (errorCode === errorCodes.none || errorCode === errorCodes.offsetOutOfRange) return undefined
  const refusal = refusalOf(errorCode, `partition ${place.partition} of ${place.topic}`)
  return refusal && leaderFailure(refusal)
}
