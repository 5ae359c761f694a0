import type { ConsumedRecord, ConsumeOptions, TopicConsumer } from './consumer-contract.ts'

/** Turns values into the bytes of records and back. A string is sent as UTF-8. */
export interface Codec<Value> {
  encode(value: Value): Uint8Array | string
  decode(bytes: Uint8Array): Value
}

/** Values in Confluent's wire format. With `avro`, `protobuf` or `json`, they are written and read as that schema. */
export interface SchemaOptions {
  readonly avro?: string | object | undefined
  /** The text of a .proto file. */
  readonly protobuf?: string | undefined
  /** A JSON Schema. */
  readonly json?: string | object | undefined
  /** `name` is the full name of an Avro type, the path in a Protobuf import, or the URL in a `$ref`. */
  readonly references?:
    | readonly { readonly name: string; readonly subject: string; readonly version: number }[]
    | undefined
  /** False: the schema must be a version of the subject already. Default: the first value registers it. */
  readonly register?: boolean | undefined
  /** Default: the name of the topic and "-value", or "-key". */
  readonly subject?: string | undefined
  /** Without a schema of the program, values are written as this version, and read as they were written. Default: the latest. */
  readonly version?: number | undefined
  /** The Protobuf message that is written. Default: the first of the file. */
  readonly message?: string | undefined
  /** Avro's and Protobuf's integers of 64 bits are always read as bigints. Default: only those that a number cannot hold. */
  readonly bigint?: boolean | undefined
}

export interface TopicOptions<Value> {
  /** How values are stored. Default: JSON, whose type is what the caller expects; it is not checked. */
  readonly format?: 'json' | 'text' | 'bytes' | Codec<Value> | undefined
  /** Encodes values by a schema, in place of `format`. `true` uses the schemas that the registry has for the topic. */
  readonly schema?: boolean | SchemaOptions | undefined
  /** The schema of keys, for `encodeKey` and `decodeKey`. */
  readonly keySchema?: boolean | SchemaOptions | undefined
  /** The compression of the batches that this program sends. Default: none. */
  readonly compression?: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd' | undefined
  /** A record is retried for this long. Default: 60 seconds. */
  readonly deliveryTimeoutMs?: number | undefined
}

export interface CreateTopicOptions {
  /** `partitions` and `replicas` default to the settings of the cluster. */
  readonly partitions?: number | undefined
  readonly replicas?: number | undefined
  /** Kafka's settings of a topic, such as `{ 'cleanup.policy': 'compact' }`. */
  readonly settings?: Readonly<Record<string, string | number | boolean>> | undefined
  readonly signal?: AbortSignal | undefined
}

export interface RecordOptions {
  /** Records with the same key go to the same partition, as with Java's producer, and so keep their order. */
  readonly key?: string | Uint8Array | undefined
  readonly headers?: Readonly<Record<string, string | Uint8Array | undefined>> | undefined
  /** Default: by the key; without a key, any. */
  readonly partition?: number | undefined
  /** The timestamp, in milliseconds since 1970. Default: now. */
  readonly timeMs?: number | undefined
}

export interface PublishOptions extends RecordOptions {
  /** Ends the wait, with the error `cancelled`. The record may still be stored. */
  readonly signal?: AbortSignal | undefined
}

export interface NewRecord<Value> extends RecordOptions {
  readonly value: Value
}

/** Where a record is stored. */
export interface Published {
  readonly partition: number
  readonly offset: number
}

/** A topic with values of one type. */
export interface Topic<Value> {
  readonly name: string
  /**
   * Creates the topic, and resolves when it can be used. Returns false if it already exists, and leaves it as it is. That can
   * also happen if this call has created it and the response was lost.
   */
  create(options?: CreateTopicOptions): Promise<boolean>
  /**
   * Resolves when the record is durable. It is stored once, and behind those of earlier calls in its partition, awaited or not.
   * After the error `outcome-unknown` it may be in the topic; after `timeout`, `overloaded` and refusals it is not.
   */
  publish(value: Value, options?: PublishOptions): Promise<Published>
  /**
   * Publishes any number of records, and takes the next ones only as fast as the cluster stores them. It stops at the first
   * error, and then rejects when all that it has taken have an outcome.
   */
  publishAll(
    records: Iterable<NewRecord<Value>> | AsyncIterable<NewRecord<Value>>,
    options?: Pick<PublishOptions, 'signal'>,
  ): Promise<void>
  /** Publishes a record without a value, which deletes the key from a compacted topic. */
  publishTombstone(key: string | Uint8Array, options?: Omit<PublishOptions, 'key'>): Promise<Published>
  /** Encodes a key by `keySchema`, for any call that takes a key. The bytes contain the schema id, so they differ by version. */
  encodeKey(key: unknown): Promise<Uint8Array>
  /** The key of a consumed record by `keySchema`. Undefined if it has none. */
  decodeKey<Key = unknown>(
    record: Pick<ConsumedRecord<unknown>, 'key' | 'keyBytes' | 'headers'>,
  ): Promise<Key | undefined>
  /** Returns the records for a `for await` loop. The consumer starts with that loop. */
  consume(options?: ConsumeOptions & { readonly tombstones?: false | undefined }): TopicConsumer<Value>
  consume(options: ConsumeOptions): TopicConsumer<Value | undefined>
}

/** Collects records. They are sent when the function of the transaction has ended. */
export interface TopicTransaction {
  publish<Value>(topic: Topic<Value>, value: Value, options?: RecordOptions): void
  publishTombstone<Value>(
    topic: Topic<Value>,
    key: string | Uint8Array,
    options?: Omit<RecordOptions, 'key'>,
  ): void
}

export interface TopicTransactionOptions {
  /** A consumer whose progress is committed too, with the record or batch in hand. Await the transaction in its loop body. */
  readonly consumer?: TopicConsumer<unknown> | undefined
  /**
   * The name of a writer that must exist only once. Its first transaction fences earlier clients with this id: theirs fail with
   * `session-expired`. A consumer needs none. Default: a random one that begins with "quorate-".
   */
  readonly id?: string | undefined
}
