import type { Time, Timer } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type KafkaClient, Publisher } from '../../kafka/client/index.ts'
import { compressionCodec } from '../../kafka/codec/index.ts'
import type { ProduceRequest } from './requests.ts'

const sendersMax = 256
const idleMsMax = 300_000

export type Outcome = { readonly partition: number; readonly offset: number } | QuorateError

interface Sender {
  readonly client: KafkaClient
  readonly publisher: Publisher
  idle: Timer | undefined
}

/**
 * A producer for each topic in use. A producer for each request would push the ids of others out of the partitions. A single one
 * for all topics would let a blocked topic delay the others.
 */
export class Senders {
  readonly #time: Time
  readonly #connect: () => KafkaClient
  /** The least recently used is first. */
  readonly #senders = new Map<string, Sender>()

  constructor(time: Time, connect: () => KafkaClient) {
    this.#time = time
    this.#connect = connect
  }

  /** The outcome of each record. Only requests with the same `key` share a producer. Errors, before any is sent: `overloaded`. */
  async send(
    key: string,
    { topic, records }: ProduceRequest,
    timeoutMs: number,
    guard: WriteGuard,
  ): Promise<readonly Outcome[]> {
    const sender = this.#senders.get(key) ?? this.#open()
    this.#senders.delete(key)
    this.#senders.set(key, sender)
    sender.idle?.cancel()
    sender.idle = this.#time.startTimer(idleMsMax, () => this.#close(key))
    if (sender.publisher.isFull)
      throw new QuorateError('overloaded', `too many records wait for topic ${topic}`)
    const delivery = { topic, codec: compressionCodec.none, timeoutMs }
    const outcomes = records.map((record) => {
      const { promise, resolve } = Promise.withResolvers<Outcome>()
      const stored = (partition: number, offset: number): void => resolve({ partition, offset })
      try {
        sender.publisher.add(delivery, record, { guard, stored, failed: resolve })
      } catch (error) {
        if (!isQuorateError(error)) throw error
        resolve(error)
      }
      return promise
    })
    return await Promise.all(outcomes)
  }

  /** Closes all producers. Records that wait get their outcome at once. */
  close(): void {
    for (const key of this.#senders.keys()) this.#close(key)
  }

  #open(): Sender {
    if (this.#senders.size === sendersMax) {
      const [idle] = [...this.#senders].find(([, { publisher }]) => publisher.isIdle) ?? []
      if (idle === undefined) throw new QuorateError('overloaded', `records wait for ${sendersMax} topics`)
      this.#close(idle)
    }
    const client = this.#connect()
    return { client, publisher: new Publisher({ time: this.#time, client: () => client }), idle: undefined }
  }

  #close(key: string): void {
    const sender = this.#senders.get(key)
    this.#senders.delete(key)
    sender?.idle?.cancel()
    sender?.publisher.end(new QuorateError('stopped', 'the server is shutting down'))
    sender?.client.close()
  }
}
