import { isQuorateError } from '../../base/util/index.ts'
import { createTopic, type KafkaClient, Producer } from '../client/index.ts'
import type { NewRecord } from '../codec/index.ts'

/**
 * The settings of a dead-letter topic. Its records never expire, because they wait for somebody to look at them, and they can be
 * longer than the originals.
 */
const configuration: ReadonlyMap<string, string> = new Map([
  ['retention.ms', '-1'],
  ['max.message.bytes', '8000000'],
])

/** Writes to the topic with the dead letters of a webhook, and creates it for the first one. */
export class DeadLetters {
  readonly #client: KafkaClient
  readonly #topic: string
  #producer: Promise<Producer> | undefined

  constructor(client: KafkaClient, topic: string) {
    this.#client = client
    this.#topic = topic
  }

  /** Resolves when the record is durable. After an error it may be there or not, so the caller adds it again. */
  async add(record: NewRecord): Promise<void> {
    this.#producer ??= this.#open()
    try {
      const producer = await this.#producer
      producer.add(record)
      await producer.flush()
    } catch (error) {
      // A producer that has failed stays so, and the next call opens a new one.
      this.#producer = undefined
      throw error
    }
  }

  async #open(): Promise<Producer> {
    try {
      const topic = { name: this.#topic, partitions: 1, replicas: undefined, configuration }
      await createTopic(this.#client, topic)
    } catch (error) {
      if (!isQuorateError(error, 'topic-exists')) throw error
    }
    return await Producer.open(this.#client, this.#topic)
  }
}
