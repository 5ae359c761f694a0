import { copyBytes, emptyBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  copyOf,
  createTopic,
  type Delivery,
  type OutgoingRecord,
  SharedReceipt,
} from '../../kafka/client/index.ts'
import { compressionCodec } from '../../kafka/codec/index.ts'
import type { SchemaCodec } from '../../schemas/client/index.ts'
import { idHeaderOf, withoutIdHeader } from '../../schemas/values/index.ts'
import { type OpenTransaction, type Participant, type RecordInput, refuseOptions } from '../api/index.ts'
import { abortSignal, describe, invalid, oneOf, optional, readFields, timeout } from '../arguments/index.ts'
import {
  beginSend,
  type Destination,
  type Facts,
  isTraced,
  type Sending,
  tombstoneFacts,
  traceSend,
} from '../tracing/index.ts'
import { OpenConsumer } from './consumer.ts'
import type { ConsumedRecord, ConsumeOptions, TopicConsumer } from './consumer-contract.ts'
import type {
  Codec,
  CreateTopicOptions,
  NewRecord,
  Published,
  PublishOptions,
  Topic,
  TopicOptions,
  TopicTransaction,
} from './contract.ts'
import { readFormat } from './formats.ts'
import type { KafkaLink } from './link.ts'
import {
  bytesOf,
  keylessFields,
  type RecordFields,
  recordFields,
  recordOf,
  withContext,
} from './new-records.ts'
import { readKeySchema, readSchema, snapshot } from './schema-options.ts'

const deliveryTimeoutMsDefault = 60_000
const signalField = { signal: optional(abortSignal) }
const publishFields = { ...recordFields, ...signalField }
const tombstoneFields = { ...keylessFields, ...signalField }
const newRecordFields = { ...recordFields, value: (given: unknown) => given }
/** `publishAll` lets other work run after this many records. */
const recordsPerTurn = 4_096

type Encode = (value: unknown) => Uint8Array | string

/** One call of `publishAll`. */
interface Batch {
  readonly encode: Encode
  readonly receipt: SharedReceipt
  readonly sending: Sending | undefined
  isOver(): boolean
}

/** Checks the arguments of each call, and hands it to the shared client. */
export class OpenTopic<Value> implements Topic<Value>, Participant<TopicTransaction> {
  readonly name: string
  readonly codec: Codec<Value>
  readonly delivery: Delivery
  readonly link: KafkaLink
  readonly destination: Destination
  readonly #schema: SchemaCodec | undefined
  readonly #keySchema: SchemaCodec | undefined

  /** Does no I/O. Error `invalid-argument`. */
  constructor(link: KafkaLink, name: string, options?: TopicOptions<Value>) {
    this.link = link
    this.name = topicName(name, 'topic: the name')
    const {
      format,
      compression,
      deliveryTimeoutMs = deliveryTimeoutMsDefault,
    } = readFields('topic', options, {
      format: readFormat,
      schema: () => undefined,
      keySchema: () => undefined,
      compression: oneOf(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
      deliveryTimeoutMs: optional(timeout),
    })
    this.codec = format as Codec<Value>
    const schema = readSchema('topic', name, options)
    this.#schema = schema && link.schemas.codec(schema)
    const keySchema = readKeySchema(name, options)
    this.#keySchema = keySchema && link.schemas.codec(keySchema)
    this.destination = { system: 'kafka', name }
    this.delivery = { topic: name, codec: compressionCodec[compression], timeoutMs: deliveryTimeoutMs }
  }

  /** Returns the function that encodes values, or a promise of it while the id of the schema is unknown. */
  encoder(): Encode | Promise<Encode> {
    return this.#schema?.encoder() ?? (this.codec.encode as Encode)
  }

  /** Builds a record. With a schema, the value carries its id, so an id header copied from another record is removed. */
  recordOf(fields: RecordFields, value: OutgoingRecord['value']): OutgoingRecord {
    const record = recordOf(fields, value)
    if (this.#schema === undefined || fields.headers === undefined) return record
    return { ...record, headers: withoutIdHeader(fields.headers, 'value') }
  }

  async encodeKey(key: unknown, options?: unknown): Promise<Uint8Array> {
    refuseOptions('encodeKey', options)
    const [codec, copy] = [this.#keys('encodeKey'), snapshot(key)]
    return await this.link.calls.run(undefined, async () => (await codec.encoder())(copy))
  }

  async decodeKey<Key>(
    record: Pick<ConsumedRecord<unknown>, 'key' | 'keyBytes' | 'headers'>,
    options?: unknown,
  ): Promise<Key | undefined> {
    refuseOptions('decodeKey', options)
    const codec = this.#keys('decodeKey')
    if (typeof record?.headers !== 'object')
      throw invalid(`decodeKey needs a record of a consumer, not ${describe(record)}`)
    if (record.key === undefined) return undefined
    const key = bytesOf(record.keyBytes ?? record.key, 'decodeKey: the key')
    const headers = recordFields.headers(record.headers, 'decodeKey: headers') ?? []
    const header = idHeaderOf({ key, value: undefined, headers }, 'key')
    return await this.link.calls.run(undefined, async () => (await codec.decoderOf(key, header))(key) as Key)
  }

  #keys(what: string): SchemaCodec {
    if (this.#keySchema !== undefined) return this.#keySchema
    throw invalid(`${what} needs a topic with the option keySchema`)
  }

  consume(options?: ConsumeOptions): TopicConsumer<Value> {
    return new OpenConsumer(
      this.link,
      this.name,
      this.#schema ?? { decoderOf: () => this.codec.decode },
      options,
    )
  }

  async create(options?: CreateTopicOptions): Promise<boolean> {
    const { partitions, replicas, settings, signal } = readFields('create', options, {
      partitions: optional(count),
      replicas: optional(count),
      settings: settingTexts,
      ...signalField,
    })
    const { name } = this
    return await this.link.calls.run(signal, async () => {
      const client = await this.link.client()
      return await client.retry(async () => {
        try {
          return (
            (await createTopic(client, { name, partitions, replicas, configuration: settings })) === 'created'
          )
        } catch (error) {
          if (isQuorateError(error, 'topic-exists')) return false
          // `timeout` makes the client retry. If the first attempt has created the topic, the second finds it.
          throw isQuorateError(error, 'outcome-unknown') ? new QuorateError('timeout', error.message) : error
        }
      })
    })
  }

  publish(value: Value, options?: PublishOptions): Promise<Published> {
    try {
      const fields = readFields('publish', options, publishFields)
      if (!isTraced()) return this.#publishValue(value, fields)
      const send = (sending?: Sending) => this.#publishValue(value, withContext(fields, sending))
      return traceSend(this.destination, send, factsOfPublished)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  #publishValue(
    value: Value,
    fields: RecordFields & { signal: AbortSignal | undefined },
  ): Promise<Published> {
    const encode = this.encoder()
    if (typeof encode === 'function')
      return this.#publish(this.recordOf(fields, encode(value)), fields.signal)
    const copy = snapshot(value)
    const encoded = encode.then((fetched) => () => fetched(copy))
    return this.#hold(this.recordOf(fields, undefined), encoded, fields.signal)
  }

  async publishTombstone(
    key: string | Uint8Array,
    options?: Omit<PublishOptions, 'key'>,
  ): Promise<Published> {
    const fields = readFields('publishTombstone', options, tombstoneFields)
    const record = recordOf({ ...fields, key: bytesOf(key, 'publishTombstone: the key') }, undefined)
    const send = (sending?: Sending) => this.#publish(withContext(record, sending), fields.signal)
    return await traceSend(this.destination, send, (at) => ({ ...factsOfPublished(at), ...tombstoneFacts }))
  }

  joinTransaction(transaction: OpenTransaction, owner: object): TopicTransaction | undefined {
    if (owner !== this.link.keys) return undefined
    const inputOf = (record: OutgoingRecord, facts?: Facts): RecordInput => {
      const sending = beginSend(this.destination, facts)
      if (sending !== undefined) transaction.onEnd((error) => sending.end(error))
      return this.#inputOf(withContext(record, sending))
    }
    return {
      publish: (_, value, options) => {
        const record = this.recordOf(readFields('publish', options, recordFields), undefined)
        const [input, encode] = [inputOf(record), this.encoder()]
        if (typeof encode === 'function') return transaction.append({ ...input, value: encode(value) })
        const copy = snapshot(value)
        transaction.appendLater(encode.then((fetched) => ({ ...input, value: fetched(copy) })))
      },
      publishTombstone: (_, key, options) => {
        const fields = readFields('publishTombstone', options, keylessFields)
        const record = recordOf({ ...fields, key: bytesOf(key, 'publishTombstone: the key') }, undefined)
        transaction.append(inputOf(record, tombstoneFacts))
      },
    }
  }

  /** Converts a record to the input of a key transaction, without its value. The result shares no memory with the record. */
  #inputOf({ key, headers = [], partition, timestamp }: OutgoingRecord): RecordInput {
    const named = headers.map(({ key: name, value = emptyBytes }) => [name, copyBytes(value)])
    const input = {
      key: key && copyBytes(key),
      headers: Object.fromEntries(named),
      partition,
      timeMs: timestamp,
    }
    return { topic: this.name, ...input }
  }

  #publish(record: OutgoingRecord, signal: AbortSignal | undefined): Promise<Published> {
    if (this.link.held.tailOf(this.name) !== undefined) return this.#hold(record, undefined, signal)
    return signal === undefined ? this.#add(record) : this.link.calls.run(signal, () => this.#add(record))
  }

  /** Queues a record behind those that wait for a schema. If `later` is given, it supplies the record's value. */
  #hold(
    given: OutgoingRecord,
    later: Promise<() => Uint8Array | string> | undefined,
    signal: AbortSignal | undefined,
  ): Promise<Published> {
    const { calls, held, time } = this.link
    const record = copyOf(given, time.wallMs())
    // `later` is awaited only after the earlier records, and must not count as an unhandled rejection until then.
    later?.catch(() => undefined)
    const add = (encode: Awaited<typeof later>): Promise<Published> =>
      this.#add({ ...record, value: encode?.() ?? record.value })
    return calls.run(signal, () => this.link.beforeEnd(held.hold(this.name, later, add)))
  }

  #add(record: OutgoingRecord): Promise<Published> {
    return new Promise((resolve, failed) => {
      this.link.publish(this.delivery, record, {
        stored: (partition, offset) => resolve({ partition, offset }),
        failed,
      })
    })
  }

  async publishAll(
    records: Iterable<NewRecord<Value>> | AsyncIterable<NewRecord<Value>>,
    options?: Pick<PublishOptions, 'signal'>,
  ): Promise<void> {
    const { signal } = readFields('publishAll', options, signalField)
    const isObject = typeof records === 'object' && records !== null
    if (!isObject || !(Symbol.iterator in records || Symbol.asyncIterator in records))
      throw invalid(`publishAll needs an array or another iterable of records, not ${describe(records)}`)
    const receipt = new SharedReceipt()
    const send = (sending?: Sending) =>
      this.link.calls.run(signal, async () => {
        const isOver = (): boolean => receipt.failure !== undefined || signal?.aborted === true
        const addAll = (encode: Encode): Promise<void> =>
          this.#addAll(records, { encode, receipt, isOver, sending })
        const { held } = this.link
        const encoder = this.encoder()
        try {
          if (typeof encoder === 'function' && held.tailOf(this.name) === undefined) await addAll(encoder)
          else await this.link.beforeEnd(held.hold(this.name, encoder, addAll).then(() => receipt.settled()))
        } finally {
          await receipt.settled()
        }
        if (receipt.failure !== undefined) throw receipt.failure
      })
    await traceSend(this.destination, send, () => ({ 'batch.message_count': receipt.addedCount }))
  }

  async #addAll(
    records: Iterable<NewRecord<Value>> | AsyncIterable<NewRecord<Value>>,
    { encode, receipt, isOver, sending }: Batch,
  ): Promise<void> {
    const { publisher, time } = this.link
    const add = (record: NewRecord<Value>): void => {
      const fields = readFields('publishAll: a record', record, newRecordFields)
      this.link.publish(
        this.delivery,
        this.recordOf(withContext(fields, sending), encode(fields.value)),
        receipt,
      )
      receipt.addedCount++
    }
    const mustWait = (): boolean =>
      publisher.isFull || receipt.addedCount % recordsPerTurn === recordsPerTurn - 1
    const wait = (): Promise<void> => (publisher.isFull ? publisher.hasRoom() : time.yieldTurn())
    // `for await` would cost an array several promises for each record.
    if (Symbol.asyncIterator in records) {
      for await (const record of records) {
        if (mustWait()) await wait()
        if (isOver()) return
        add(record)
      }
      return
    }
    for (const record of records) {
      if (mustWait()) await wait()
      if (isOver()) return
      add(record)
    }
  }
}

function factsOfPublished({ partition, offset }: Published): Record<string, string | number> {
  return { 'destination.partition.id': String(partition), 'kafka.offset': offset }
}

/** Checks the name of a topic by Kafka's rule. */
export function topicName(given: unknown, name: string): string {
  if (typeof given !== 'string') throw invalid(`${name} must be a string, not ${describe(given)}`)
  if (/^[\w.-]{1,249}$/.test(given) && given !== '.' && given !== '..') return given
  throw invalid(`${name} must have 1 to 249 letters, digits, ".", "_" or "-", not ${JSON.stringify(given)}`)
}

function count(given: unknown, name: string): number {
  if (Number.isInteger(given) && Number(given) > 0 && Number(given) < 2 ** 15) return Number(given)
  throw invalid(`${name} must be a whole number from 1 to 32767, not ${describe(given)}`)
}

function settingTexts(given: unknown, name: string): ReadonlyMap<string, string> {
  if (given === undefined) return new Map()
  if (Object.prototype.toString.call(given) !== '[object Object]')
    throw invalid(`${name} must be an object such as { 'retention.ms': 60000 }, not ${describe(given)}`)
  return new Map(
    Object.entries(given as object).map(([setting, value]) => {
      if (['string', 'number', 'boolean'].includes(typeof value)) return [setting, String(value)]
      throw invalid(`${name}: ${setting} must be a string, a number or a boolean, not ${describe(value)}`)
    }),
  )
}
