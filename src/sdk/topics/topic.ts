import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { createTopic, type Delivery, type OutgoingRecord, SharedReceipt } from '../../kafka/client/index.ts'
import { compressionCodec } from '../../kafka/codec/index.ts'
import { abortSignal, describe, invalid, oneOf, optional, readFields, timeout } from '../arguments/index.ts'
import { OpenConsumer } from './consumer.ts'
import type { ConsumeOptions, TopicConsumer } from './consumer-contract.ts'
import type {
  Codec,
  CreateTopicOptions,
  NewRecord,
  Published,
  PublishOptions,
  Topic,
  TopicOptions,
} from './contract.ts'
import { readFormat } from './formats.ts'
import type { KafkaLink } from './link.ts'
import { bytesOf, keylessFields, recordFields, recordOf } from './new-records.ts'

const deliveryTimeoutMsDefault = 60_000
const signalField = { signal: optional(abortSignal) }
const publishFields = { ...recordFields, ...signalField }
const tombstoneFields = { ...keylessFields, ...signalField }
const newRecordFields = { ...recordFields, value: (given: unknown) => given }
/** `publishAll` lets other work run after this many records. */
const recordsPerTurn = 4_096

/** Checks the arguments of each call, and hands it to the shared client. */
export class OpenTopic<Value> implements Topic<Value> {
  readonly name: string
  readonly codec: Codec<Value>
  readonly delivery: Delivery
  readonly link: KafkaLink

  /** It does no I/O. Error `invalid-argument`. */
  constructor(link: KafkaLink, name: string, options?: TopicOptions<Value>) {
    this.link = link
    this.name = topicName(name, 'topic: the name')
    const {
      format,
      compression,
      deliveryTimeoutMs = deliveryTimeoutMsDefault,
    } = readFields('topic', options, {
      format: readFormat,
      compression: oneOf(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
      deliveryTimeoutMs: optional(timeout),
    })
    this.codec = format as Codec<Value>
    this.delivery = { topic: name, codec: compressionCodec[compression], timeoutMs: deliveryTimeoutMs }
  }

  consume(options?: ConsumeOptions): TopicConsumer<Value> {
    return new OpenConsumer(this.link, this.name, this.codec, options)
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
          // A second attempt finds the topic of the first one.
          throw isQuorateError(error, 'outcome-unknown') ? new QuorateError('timeout', error.message) : error
        }
      })
    })
  }

  publish(value: Value, options?: PublishOptions): Promise<Published> {
    try {
      const fields = readFields('publish', options, publishFields)
      return this.#publish(recordOf(fields, this.codec.encode(value)), fields.signal)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  async publishTombstone(
    key: string | Uint8Array,
    options?: Omit<PublishOptions, 'key'>,
  ): Promise<Published> {
    const fields = readFields('publishTombstone', options, tombstoneFields)
    const record = recordOf({ ...fields, key: bytesOf(key, 'publishTombstone: the key') }, undefined)
    return await this.#publish(record, fields.signal)
  }

  #publish(record: OutgoingRecord, signal: AbortSignal | undefined): Promise<Published> {
    if (signal !== undefined) return this.link.calls.run(signal, () => this.#publish(record, undefined))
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
    await this.link.calls.run(signal, async () => {
      const receipt = new SharedReceipt()
      try {
        await this.#addAll(records, receipt, () => receipt.failure !== undefined || signal?.aborted === true)
      } finally {
        await receipt.settled()
      }
      if (receipt.failure !== undefined) throw receipt.failure
    })
  }

  async #addAll(
    records: Iterable<NewRecord<Value>> | AsyncIterable<NewRecord<Value>>,
    receipt: SharedReceipt,
    isOver: () => boolean,
  ): Promise<void> {
    const { publisher, time } = this.link
    const add = (record: NewRecord<Value>): void => {
      const fields = readFields('publishAll: a record', record, newRecordFields)
      this.link.publish(this.delivery, recordOf(fields, this.codec.encode(fields.value as Value)), receipt)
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

/** Kafka's rule for names. */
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
