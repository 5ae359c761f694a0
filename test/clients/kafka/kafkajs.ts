// Uses the npm package kafkajs.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import {
  type Admin,
  CompressionTypes,
  type IHeaders,
  Kafka,
  type KafkaMessage,
  logLevel,
  type Message,
  type RetryOptions,
} from 'kafkajs'
import { Arrivals } from './arrivals.ts'
import { newName, type RecordClient, type StoredRecord, type TestRecord } from './records.ts'

// kafkajs sets timers with negative delays, and Node warns of each one.
process.removeAllListeners('warning')

/** A consumer sees a rebalance with its next heartbeat, and ends with its next answer. */
export const quickConsumer = { heartbeatInterval: 300, maxWaitTimeInMs: 300 }

/** Leaders are looked up with this `retry`, not with that of a producer or consumer. By default, that soon gives up. */
export function connectKafkajs(brokers: readonly string[], retry: RetryOptions = {}): Kafka {
  return new Kafka({ clientId: 'acceptance', brokers: [...brokers], logLevel: logLevel.NOTHING, retry })
}

export async function createTopic(
  brokers: readonly string[],
  topic: string,
  partitions: number,
  configuration: Record<string, string> = {},
): Promise<void> {
  const admin = connectKafkajs(brokers).admin()
  await admin.connect()
  try {
    const configEntries = Object.entries(configuration).map(([name, value]) => ({ name, value }))
    await admin.createTopics({ topics: [{ topic, numPartitions: partitions, configEntries }] })
  } finally {
    await admin.disconnect()
  }
}

/** The admin of kafkajs neither retries a request for offsets nor refreshes its metadata when a leader has moved. */
export async function atLeader<Result>(
  brokers: readonly string[],
  call: (admin: Admin) => Promise<Result>,
): Promise<Result> {
  for (const endMs = performance.now() + 30_000; ; await sleep(50)) {
    const admin = connectKafkajs(brokers).admin()
    try {
      await admin.connect()
      return await call(admin)
    } catch (error) {
      if (!isRetriable(error) || performance.now() > endMs) throw error
    } finally {
      await admin.disconnect()
    }
  }
}

/** After its own retries, kafkajs wraps the last error. */
function isRetriable(error: unknown): boolean {
  return (
    error instanceof Error && (('retriable' in error && error.retriable === true) || isRetriable(error.cause))
  )
}

/** Deletes the records before `offset`. With -1, it deletes all. */
export function deleteRecords(
  brokers: readonly string[],
  topic: string,
  offset: number,
  partitions: readonly number[] = [0],
): Promise<void> {
  return atLeader(brokers, async (admin) => {
    // kafkajs looks for the leader only in this call.
    await admin.fetchTopicOffsets(topic)
    await admin.deleteTopicRecords({
      topic,
      partitions: partitions.map((partition) => ({ partition, offset: String(offset) })),
    })
  })
}

export function kafkajsClient(brokers: readonly string[]): RecordClient {
  return {
    name: 'kafkajs',
    // The others need further packages.
    compressions: ['none', 'gzip'],
    produce: async (topic, records, compression) => {
      const producer = connectKafkajs(brokers).producer({ idempotent: true })
      await producer.connect()
      try {
        const messages = records.map(toMessage)
        const codec = compression === 'gzip' ? CompressionTypes.GZIP : CompressionTypes.None
        await producer.send({ topic, messages, compression: codec })
      } finally {
        await producer.disconnect()
      }
    },
    read: async (topic, count) => {
      const consumer = connectKafkajs(brokers).consumer({ groupId: newName('reader'), ...quickConsumer })
      await consumer.connect()
      try {
        await consumer.subscribe({ topic, fromBeginning: true })
        const received = new Arrivals<StoredRecord>()
        const byPosition = new Map<string, StoredRecord>()
        await consumer.run({
          eachMessage: async ({ partition, message }) => {
            const [position, record] = [`${partition} ${message.offset}`, toRecord(partition, message)]
            // When its coordinator moves, the consumer joins again and repeats the records that it has not committed.
            if (isDeepStrictEqual(byPosition.get(position), record)) return
            byPosition.set(position, record)
            received.add(record)
          },
        })
        await received.count(count)
        return received.all
      } finally {
        await consumer.disconnect()
      }
    },
  }
}

export function toMessage({ key, value, headers }: TestRecord): Message {
  return { key, value, headers: Object.fromEntries(headers) }
}

export function toRecord(partition: number, message: KafkaMessage): StoredRecord {
  return {
    key: message.key?.toString() ?? null,
    value: message.value?.toString() ?? null,
    headers: toPairs(message.headers ?? {}),
    partition,
    offset: Number(message.offset),
  }
}

/** A header that occurs several times has an array of values. */
function toPairs(headers: IHeaders): [string, string][] {
  return Object.entries(headers).flatMap(([name, values]) =>
    [values].flat().map((value): [string, string] => [name, String(value)]),
  )
}

/** Checks the name of the protocol error, which kafkajs wraps in others. */
export async function assertRefused(work: Promise<unknown>, type: string): Promise<void> {
  const reason: unknown = await work.then(
    () => assert.fail(`${type} was expected`),
    (error) => error,
  )
  const types: unknown[] = []
  let next: unknown = reason
  while (next instanceof Error) {
    const { type: own, errors = [], cause } = next as Error & { type?: string; errors?: unknown[] }
    types.push(own)
    next = errors[0] ?? cause
  }
  assert.ok(types.includes(type), `${type} was expected: ${reason}`)
}
