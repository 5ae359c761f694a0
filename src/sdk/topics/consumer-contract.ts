export interface BatchOptions {
  /** The most records in a batch. Default: 1,000. */
  readonly maxRecords?: number | undefined
  /** A batch ends with the record that brings its encoded values to this size. Default: 256 KiB. */
  readonly maxBytes?: number | undefined
}

export interface ConsumeOptions {
  /** Consumers of a group share the partitions, and continue where the group has committed. Without one, nothing is committed. */
  readonly group?: string | undefined
  /** Where to begin in a partition without a commit: `start`, `end`, an offset or a time. Default: `start`. */
  readonly from?: 'start' | 'end' | number | Date | undefined
  /** Reads only this partition. Not with a group. */
  readonly partition?: number | undefined
  /** Ends the loop, like `stop`. */
  readonly signal?: AbortSignal | undefined
  /**
   * Whether the loop gets records without a value, which delete their key in a compacted topic. Default: it throws at one, unless
   * there is an `onSkip`.
   */
  readonly tombstones?: boolean | undefined
  /**
   * Awaited for all records that the loop does not get. If it throws, so does the loop, and the group stays before them.
   * Default: the loop throws at a record that it cannot deliver, and at records that the topic has lost.
   */
  readonly onSkip?: ((skipped: SkippedRecords) => unknown) | undefined
  /** Default: `committed`, which leaves out aborted transactions and waits for open ones. */
  readonly isolation?: 'committed' | 'uncommitted' | undefined
  /** The limit for fetched records that the loop has not reached. A single larger batch is still fetched. Default: 8 MiB. */
  readonly prefetchBytes?: number | undefined
  /** After this time without a heartbeat, others get the partitions. A slow loop does not matter. Default: 10,000. */
  readonly sessionTimeoutMs?: number | undefined
  /** When the group rebalances, it waits this long for the loop body to end. Default: 300,000. */
  readonly rebalanceTimeoutMs?: number | undefined
}

export interface ConsumedRecord<Value> {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The timestamp, in milliseconds since 1970. */
  readonly timeMs: number
  readonly key: string | undefined
  /** Only for a key that is not UTF-8. `key` then has U+FFFD in place of some bytes. */
  readonly keyBytes?: Uint8Array
  readonly value: Value
  /** Values that are not UTF-8 stay bytes. Of headers with the same name, the last one is here. */
  readonly headers: Readonly<Record<string, string | Uint8Array | undefined>>
}

export interface SkippedRecords {
  /**
   * `undecodable`: the format or the schema refuses a value. `deleted`: retention was faster than the consumer. `unreadable`: a
   * producer has written a malformed batch. `truncated`: the partition has lost its end, and is read again from its start.
   */
  readonly reason: 'undecodable' | 'tombstone' | 'deleted' | 'unreadable' | 'truncated'
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Where the consumer continues. */
  readonly nextOffset: number
  readonly message: string
  /** The skipped record with its raw value, if the reason is `undecodable` or `tombstone`. */
  readonly record?: ConsumedRecord<Uint8Array | undefined>
}

/**
 * The records of a topic for one `for await` loop, in the order of each partition. A record is finished when the loop asks for
 * the next one, and only finished records are committed. So the record in hand comes again after `break`, `return`, an exception
 * or a crash. The loop throws only errors that a retry cannot cure: `topic-not-found`, `permission-denied`, `auth-failed`,
 * `data-damaged`
 * (also for a value that it cannot decode), `invalid-argument` for a tombstone that it does not expect, `offset-out-of-range`
 * (also for records that were deleted before it has read them), a refusal of the schema registry, and at its start the failure
 * to reach the cluster.
 */
export interface TopicConsumer<Value> extends AsyncIterable<ConsumedRecord<Value>> {
  /** Yields the records that have arrived together as one array. They are finished together. */
  batches(options?: BatchOptions): AsyncIterable<ConsumedRecord<Value>[]>
  /** Starts the consumer before its loop, and resolves when it knows its offsets. `from: 'end'` then misses no later record. */
  ready(): Promise<void>
  /** Commits now, the record or batch in hand included. Error `session-expired`: the group has given its partition to another. */
  commit(): Promise<void>
  /** Runs `work` in a span of OpenTelemetry that continues the trace of the record. Without OpenTelemetry, it only runs it. */
  traced<Result>(record: ConsumedRecord<Value>, work: () => Result | PromiseLike<Result>): Promise<Result>
  /** Ends the loop after its body has finished. When the loop is over, its records are committed and the group is left. */
  stop(): void
}
