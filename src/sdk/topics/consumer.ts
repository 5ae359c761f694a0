import { sleep } from '../../base/io/index.ts'
import { copyBytes, isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import {
  Consumer,
  type ConsumerEvent,
  type GroupOffsets,
  type Position,
  type ReceivedRecord,
} from '../../kafka/client/index.ts'
import type { Decoder, SchemaCodec } from '../../schemas/client/index.ts'
import { idHeaderOf } from '../../schemas/values/index.ts'
import { refuseOptions } from '../api/index.ts'
import { describe, invalid, optional, readFields } from '../arguments/index.ts'
import { tombstoneFacts, traceProcess } from '../tracing/index.ts'
import { type ConsumeSettings, positive, readConsumeOptions } from './consume-options.ts'
import { consumedRecord } from './consumed-records.ts'
import type {
  BatchOptions,
  ConsumedRecord,
  ConsumeOptions,
  SkippedRecords,
  TopicConsumer,
} from './consumer-contract.ts'
import type { KafkaLink } from './link.ts'
import { SparseWarnings } from './sparse-warnings.ts'

/** A batch is full with this many records, or bytes of their values. */
interface BatchLimits {
  readonly maxRecords: number
  readonly maxBytes: number
}

/** The values of a larger batch would survive young-generation garbage collections, which costs a fifth more CPU time. */
const batchDefaults: BatchLimits = { maxRecords: 1_000, maxBytes: 256 * 1024 }
const oneRecord: BatchLimits = { ...batchDefaults, maxRecords: 1 }
/** A record with more headers than this ends its batch, because the limits of a batch do not count headers. */
const ordinaryHeadersMax = 1_000
/** A loop that awaits no I/O would keep heartbeats and an embedded node from running, so it is interrupted after this time. */
const turnMs = 10
/** While it waits for a schema, the consumer looks this often whether it must stop or give up its partitions. */
const schemaWaitMs = 200
const over: IteratorReturnResult<undefined> = { done: true, value: undefined }

/** Turns the events of a `Consumer` into a loop over values, and tells it what the loop has finished. */
export class OpenConsumer<Value> implements TopicConsumer<Value> {
  readonly #link: KafkaLink
  readonly #topic: string
  readonly #codec: Pick<SchemaCodec, 'decoderOf'>
  readonly #settings: ConsumeSettings
  readonly #stallWarnings: SparseWarnings
  #consumer: Consumer | undefined
  #events: AsyncGenerator<ConsumerEvent, void, undefined> | undefined
  #started: Promise<void> | undefined
  #closed: Promise<void> | undefined
  #unregister: (() => void) | undefined
  /** The fetched records that the loop is working through, and the index of the next one. */
  #received: readonly ReceivedRecord[] = []
  #at = 0
  /** The positions that count as finished when the loop asks for more. For each partition, the last one counts. */
  readonly #inHand: Position[] = []
  /** The record whose schema was requested, with its decoder, which is a promise until the registry has answered. */
  #fetched: { readonly record: ReceivedRecord; decoder: Decoder | Promise<Decoder> } | undefined
  #turnEndMs = 0
  #hasLoop = false
  #isWaiting = false
  #isStopped = false
  #failure: unknown

  /** Does no I/O. Error `invalid-argument`. */
  constructor(
    link: KafkaLink,
    topic: string,
    codec: Pick<SchemaCodec, 'decoderOf'>,
    options: ConsumeOptions | undefined,
  ) {
    this.#link = link
    this.#topic = topic
    this.#codec = codec
    this.#settings = readConsumeOptions(options)
    this.#stallWarnings = new SparseWarnings(link.time, link.warn)
  }

  [Symbol.asyncIterator](): AsyncIterator<ConsumedRecord<Value>, undefined> {
    const slowly = async (): Promise<IteratorResult<ConsumedRecord<Value>, undefined>> => {
      const [value] = await this.#wait(oneRecord)
      return value === undefined ? over : { done: false, value }
    }
    return this.#loop(() => {
      const value = this.#takeAtOnce()
      return value === undefined ? slowly() : Promise.resolve({ done: false, value })
    })
  }

  batches(options?: BatchOptions): AsyncIterable<ConsumedRecord<Value>[]> {
    const { maxRecords = batchDefaults.maxRecords, maxBytes = batchDefaults.maxBytes } = readFields(
      'batches',
      options,
      { maxRecords: optional(positive), maxBytes: optional(positive) },
    )
    const next = async (): Promise<IteratorResult<ConsumedRecord<Value>[], undefined>> => {
      const value = await this.#wait({ maxRecords, maxBytes })
      return value.length === 0 ? over : { done: false, value }
    }
    return { [Symbol.asyncIterator]: () => this.#loop(next) }
  }

  ready(options?: unknown): Promise<void> {
    refuseOptions('ready', options)
    this.#started ??= this.#link.calls.track(this.#start())
    return this.#started
  }

  async commit(options?: unknown): Promise<void> {
    refuseOptions('commit', options)
    await this.#link.calls.run(undefined, () => this.commitWith(undefined))
  }

  async traced<Result>(
    record: ConsumedRecord<Value>,
    work: () => Result | PromiseLike<Result>,
    options?: unknown,
  ): Promise<Result> {
    refuseOptions('traced', options)
    if (typeof record?.headers !== 'object' || typeof work !== 'function')
      throw invalid('traced needs a record of the consumer, and a function')
    const facts = {
      'consumer.group.name': this.#settings.group,
      'destination.partition.id': String(record.partition),
      'kafka.offset': record.offset,
      ...(record.value === undefined && tombstoneFacts),
    }
    return await traceProcess(
      { system: 'kafka', name: this.#topic },
      { headers: Object.entries(record.headers), facts, linksActiveSpan: true, work },
    )
  }

  isOf(link: KafkaLink): boolean {
    return this.#link === link
  }

  /** Commits all records that the loop has received. If `store` is given, it stores the offsets in place of a plain commit. */
  async commitWith(store: ((offsets: GroupOffsets) => Promise<void>) | undefined): Promise<void> {
    if (this.#settings.group === undefined) throw invalid('a consumer without a group commits nothing')
    // While the loop waits, `inHand` has records that it has not seen.
    if (this.#consumer === undefined || this.#isWaiting || this.#inHand.length === 0)
      throw invalid('a consumer commits only from the body of its loop, which must await that')
    const last = new Map(this.#inHand.map((position) => [position.partition, position]))
    await this.#consumer.commitUpTo([...last.values()], store)
  }

  readonly stop = (options?: unknown): void => {
    refuseOptions('stop', options)
    this.#isStopped = true
    this.#consumer?.stop()
    // Without a loop, nothing else would close the consumer.
    if (!this.#hasLoop) this.#close().catch((error: unknown) => this.#link.warn(messageOf(error)))
  }

  /** `for await` calls `return` after `break` and after an exception alike. So the record in hand cannot count as finished. */
  #loop<Item>(next: () => Promise<IteratorResult<Item, undefined>>): AsyncIterator<Item, undefined> {
    if (this.#hasLoop) throw invalid('a consumer serves one loop; call consume again for another')
    this.#hasLoop = true
    return { next, return: () => this.#close().then(() => over) }
  }

  async #start(): Promise<void> {
    const { calls, compression, warn } = this.#link
    const { signal } = this.#settings
    calls.assertOpen()
    if (this.#isStopped || signal?.aborted === true) return
    signal?.addEventListener('abort', this.stop)
    this.#unregister = this.#link.beforeClose(() => this.#closeWithOwner())
    try {
      const client = await this.#link.client()
      if (this.#isStopped) return
      this.#consumer = new Consumer(client, {
        ...this.#settings,
        topics: [this.#topic],
        decompress: compression.decompress,
        warn,
        stalled: ({ message }) =>
          this.#stallWarnings.add(`the consumer of ${this.#topic} keeps trying: ${message}`),
      })
      this.#events = this.#consumer.events()
      await this.#events.next()
    } catch (error) {
      await this.#close().catch(() => undefined)
      throw error
    }
  }

  /** Closes the consumer for its owner. If the owner already rejects calls, its node has failed, and the loop throws that. */
  #closeWithOwner(): Promise<void> {
    try {
      this.#link.calls.assertOpen()
    } catch (error) {
      this.#failure = error
    }
    return this.#close()
  }

  #close(): Promise<void> {
    this.#closed ??= this.#link.calls.track(this.#closeOnce())
    return this.#closed
  }

  async #closeOnce(): Promise<void> {
    this.#isStopped = true
    this.#inHand.length = 0
    this.#received = []
    this.#settings.signal?.removeEventListener('abort', this.stop)
    try {
      await this.#consumer?.close()
    } catch (error) {
      if (!isQuorateError(error) || !error.retriable) throw error
      this.#link.warn(`some records of ${this.#topic} will come again: ${error.message}`)
    } finally {
      this.#unregister?.()
      this.#stallWarnings.end()
    }
  }

  #finish(): void {
    for (const position of this.#inHand) this.#consumer?.finish(position)
    this.#inHand.length = 0
  }

  /** The next record if the loop can have it without a wait, which is the usual case. */
  #takeAtOnce(): ConsumedRecord<Value> | undefined {
    const received = this.#received[this.#at]
    if (received === undefined || this.#isWaiting || this.#consumer?.isRevoking !== false) return undefined
    if (this.#link.time.monotonicMs() > this.#turnEndMs) return undefined
    const record = this.#decode(received)
    if (record === undefined || 'reason' in record) return undefined
    // `#inHand` holds only the previous record, which is now finished. `#pass` replaces it with this one.
    for (const position of this.#inHand) this.#consumer.finish(position)
    this.#pass(received)
    return record
  }

  #pass({ topic, partition, offset }: ReceivedRecord): void {
    const { length } = this.#inHand
    const isSame = length > 0 && this.#inHand[length - 1]?.partition === partition
    this.#inHand[isSame ? length - 1 : length] = { topic, partition, offset: offset + 1 }
    this.#at++
  }

  /** Finishes the records in hand and waits for the next ones. An empty result means that the loop is over. */
  async #wait(limits: BatchLimits): Promise<ConsumedRecord<Value>[]> {
    if (this.#isWaiting) throw invalid('a consumer returns one record or batch at a time; await each')
    this.#isWaiting = true
    try {
      this.#finish()
      await this.ready()
      const taken = await this.#link.calls.track(this.#take(limits))
      if (this.#failure !== undefined) throw this.#failure
      if (taken.length === 0) await this.#close()
      return taken
    } catch (error) {
      await this.#close().catch(() => undefined)
      throw error
    } finally {
      this.#isWaiting = false
    }
  }

  async #take({ maxRecords, maxBytes }: BatchLimits): Promise<ConsumedRecord<Value>[]> {
    const { time } = this.#link
    const taken: ConsumedRecord<Value>[] = []
    let bytes = 0
    let isComplete = false
    while (!this.#isStopped && this.#events !== undefined) {
      if (time.monotonicMs() > this.#turnEndMs) {
        await time.yieldTurn()
        this.#turnEndMs = time.monotonicMs() + turnMs
      }
      if (this.#consumer?.isRevoking === true) {
        // The partitions are being revoked, so these records are dropped. Their next owner gets them.
        taken.length = 0
        bytes = 0
        this.#inHand.length = 0
        this.#received = []
      }
      if (taken.length === maxRecords || bytes >= maxBytes || (isComplete && taken.length > 0)) return taken
      // Skipped records are finished at once, because the loop never gets them.
      if (taken.length === 0) this.#finish()
      isComplete = false
      const next = this.#received[this.#at]
      if (next !== undefined && typeof this.#decoderOf(next) === 'object') {
        isComplete = taken.length > 0
        if (!isComplete) await this.#awaitSchema()
        continue
      }
      if (next !== undefined) {
        bytes += await this.#takeReceived(taken, maxRecords - taken.length, maxBytes - bytes)
        continue
      }
      const { value: event } = await this.#events.next().catch((error: unknown) => this.#unlessStopped(error))
      if (event === undefined) break
      if (event.kind === 'records') [this.#received, this.#at] = [event.records, 0]
      else if (event.kind === 'skipped') await this.#skip(event.gap)
      else if (event.kind === 'fetched') {
        for (const { topic, partition, offset } of event.positions)
          this.#inHand.push({ topic, partition, offset })
        isComplete = true
      }
    }
    return []
  }

  /** Returns the decoder for a record: a promise while the registry is asked, and undefined for a tombstone. */
  #decoderOf(record: ReceivedRecord): Decoder | Promise<Decoder> | undefined {
    if (this.#fetched?.record === record) return this.#fetched.decoder
    const decoder = record.value && this.#codec.decoderOf(record.value, idHeaderOf(record, 'value'))
    if (typeof decoder === 'object') this.#fetched = { record, decoder }
    return decoder
  }

  /** Waits briefly for the requested schema. Transient errors of the registry are retried without limit and skip no record. */
  async #awaitSchema(): Promise<void> {
    const fetched = this.#fetched
    if (fetched === undefined) return
    try {
      fetched.decoder =
        (await Promise.race([fetched.decoder, sleep(this.#link.time, schemaWaitMs)])) ?? fetched.decoder
    } catch (error) {
      this.#fetched = undefined
      if (this.#isStopped) return
      if (!isQuorateError(error) || !error.retriable) throw error
      this.#stallWarnings.add(`the consumer of ${this.#topic} keeps trying: ${error.message}`)
    }
  }

  /** Rethrows the error unless the consumer was stopped. In that case it is the last commit's error, which `close` reports. */
  #unlessStopped(error: unknown): typeof over {
    if (!this.#isStopped) throw error
    return over
  }

  /** Takes records from the present batch, up to one that is skipped or must wait. Returns the bytes of their values. */
  async #takeReceived(taken: ConsumedRecord<Value>[], maxRecords: number, maxBytes: number): Promise<number> {
    let bytes = 0
    for (const received of this.#received.slice(this.#at, this.#at + maxRecords)) {
      const record = this.#decode(received)
      if (record === undefined) break
      // This record will make the loop throw. Returning `maxBytes` ends the batch, so that the loop gets the earlier records
      // first.
      if ('reason' in record && taken.length > 0 && this.#refusalOf(record) !== undefined) return maxBytes
      if ('reason' in record) await this.#skip(record)
      else taken.push(record)
      this.#pass(received)
      if ('reason' in record) break
      bytes += received.value?.length ?? 0
      if (received.headers.length > ordinaryHeadersMax) return maxBytes
      if (bytes >= maxBytes) break
    }
    return bytes
  }

  async #skip(skipped: SkippedRecords): Promise<void> {
    const refusal = this.#refusalOf(skipped)
    if (refusal !== undefined) throw refusal
    await this.#settings.onSkip?.(skipped)
  }

  /** Returns the error for skipped records, or undefined if the program allows the skip: silent gaps would falsify results. */
  #refusalOf({ reason, message }: SkippedRecords): QuorateError | undefined {
    const { onSkip, tombstones } = this.#settings
    if (onSkip !== undefined) return undefined
    if (reason === 'deleted' || reason === 'truncated') {
      const remedy = 'to go on at the start of the partition, pass onSkip or reset the offsets of the group'
      return new QuorateError('offset-out-of-range', `${message}; ${remedy}`)
    }
    if (reason !== 'tombstone')
      return new QuorateError('data-damaged', `${message}; to skip such records, pass onSkip`)
    if (tombstones === false) return undefined
    return new QuorateError('invalid-argument', `${message}; set the option tombstones to true or false`)
  }

  /** Returns the decoded record, or why it is skipped, or undefined if its schema is not known yet. */
  #decode(received: ReceivedRecord): ConsumedRecord<Value> | SkippedRecords | undefined {
    const { value } = received
    if (value === undefined) {
      if (this.#settings.tombstones === true) return consumedRecord(received, undefined as Value)
      return skippedRecord(received, 'tombstone', 'it has no value')
    }
    const decode = this.#decoderOf(received)
    if (typeof decode !== 'function') return undefined
    try {
      return consumedRecord(received, decode(value) as Value)
    } catch (error) {
      return skippedRecord(received, 'undecodable', messageOf(error))
    }
  }
}

/** Lets a transaction commit what the loop of a consumer has got, the record or batch in hand included. */
export function commitConsumed(
  consumer: TopicConsumer<unknown>,
  store: (offsets: GroupOffsets) => Promise<void>,
): Promise<void> {
  if (consumer instanceof OpenConsumer) return consumer.commitWith(store)
  throw invalid(`a consumer must be a result of consume, not ${describe(consumer)}`)
}

function skippedRecord(
  received: ReceivedRecord,
  reason: SkippedRecords['reason'],
  cause: string,
): SkippedRecords {
  const { topic, partition, offset, value } = received
  const message = `the record at offset ${offset} in partition ${partition} of ${topic} cannot be delivered: ${cause}`
  const record = consumedRecord(received, value && copyBytes(value))
  return { reason, topic, partition, offset, nextOffset: offset + 1, message, record }
}
