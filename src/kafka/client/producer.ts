import type { QuorateError } from '../../base/util/index.ts'
import { compressionCodec, type NewRecord } from '../codec/index.ts'
import type { KafkaClient } from './client.ts'
import type { Delivery, Receipt } from './outgoing-batch.ts'
import { newProducer, Publisher } from './publisher.ts'

/** A `Publisher` for a stream of records to one topic. The first record that fails ends it. */
export class Producer {
  readonly #publisher: Publisher
  readonly #delivery: Delivery
  #failure: QuorateError | undefined
  acknowledgedCount = 0
  readonly #receipt: Receipt = {
    stored: () => {
      this.acknowledgedCount++
    },
    failed: (error) => {
      if (this.#failure === undefined) void Promise.resolve().then(() => this.#publisher.end(error))
      this.#failure ??= error
    },
  }

  /** Errors: `topic-not-found`, `permission-denied`. */
  static async open(client: KafkaClient, topic: string): Promise<Producer> {
    await client.topics([topic])
    const producer = await newProducer(client, topic)
    const delivery = { topic, codec: compressionCodec.none, timeoutMs: client.timeoutMs }
    return new Producer(new Publisher({ time: client.time, client: () => client, producer }), delivery)
  }

  private constructor(publisher: Publisher, delivery: Delivery) {
    this.#publisher = publisher
    this.#delivery = delivery
  }

  /** Adds a record. If it returns false, wait for `hasRoom` before the next one. */
  add(record: NewRecord): boolean {
    this.#check()
    this.#publisher.add(this.#delivery, record, this.#receipt)
    return !this.#publisher.isFull
  }

  /** Resolves when few records wait. Throws what ended the producer. */
  async hasRoom(): Promise<void> {
    await this.#publisher.hasRoom()
    this.#check()
  }

  /** Resolves when all records are acknowledged. Throws what ended the producer. */
  async flush(): Promise<void> {
    await this.#publisher.flush()
    this.#check()
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure
  }
}
