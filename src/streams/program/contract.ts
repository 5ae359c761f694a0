import type { TopicOptions } from '../../sdk/topics/index.ts'
import type { Awaitable, Processor, RecordInfo } from '../plan/index.ts'

/**
 * A function that gets each record. It may change the value, because each branch has its own copy. Only instances of the
 * program's classes are shared.
 */
export type Handler<Value, Result> = (value: Value, record: RecordInfo) => Awaitable<Result>

/** The key of a record. A number stands for its digits. */
export type Key = string | number | bigint

export interface ProgramOptions {
  /**
   * What happens to a record that cannot be decoded, has no valid time, or makes a handler throw. The default, `stop`, stops the
   * program before that record. `dead-letter` sends it to the topic `NAME.dead` and goes on.
   */
  readonly onError?: 'stop' | 'dead-letter' | undefined
  /**
   * If true, a keyed operator without a name is an error. No change of the program's text can then give one the state of another.
   */
  readonly requireNames?: boolean | undefined
}

export interface FormatOptions<Value> {
  /** The format of the values, as for a topic. Default: JSON. */
  readonly format?: TopicOptions<Value>['format']
  readonly schema?: TopicOptions<Value>['schema']
}

export interface SourceOptions<Value> extends FormatOptions<Value> {
  /** The event time: milliseconds since 1970, a date, or an ISO text with a zone. Default: the timestamp of the record. */
  readonly time?: Handler<Value, number | bigint | Date | string> | undefined
  /** The watermark of a partition is its greatest event time minus this. Default: 5,000. */
  readonly delayMs?: number | undefined
  /** A partition that is read to its end and silent for this long no longer holds the watermark back. Default: 10,000. */
  readonly idleMs?: number | undefined
  /**
   * If true, the watermark moves at the speed of the clock while all input is idle, so the last window closes without another
   * record.
   * Records that end such a pause can be late. Default: only records move the watermark.
   */
  readonly closeByClock?: boolean | undefined
  /** A record whose time is further ahead of the clock than this is an error. Default: 600,000. */
  readonly aheadMsMax?: number | undefined
}

export type StreamOptions<Value> = SourceOptions<Value>

export interface SinkOptions<Value> extends FormatOptions<Value> {
  /** Returns the key to publish. Default: the key that the record has. */
  readonly key?: Handler<Value, Key> | undefined
}

export interface NameOptions {
  /**
   * Names the operator in its topics, in errors and in queries, and keeps its state with it wherever it stands in the program.
   * Default: its kind and a number, such as `count-1`.
   */
  readonly name?: string | undefined
}

export interface WindowOptions {
  readonly sizeMs: number
  /** A window begins this often. Default: `sizeMs`, so that they do not overlap. */
  readonly stepMs?: number | undefined
  /** Shifts the windows from multiples of `stepMs` since 1970, for example into a time zone. */
  readonly offsetMs?: number | undefined
}

/** The result for one key and the times in [startMs, endMs). */
export interface WindowResult<Value> {
  readonly key: string
  readonly startMs: number
  readonly endMs: number
  readonly value: Value
}

export interface Aggregation<Value, Total> extends NameOptions {
  initial(): Total
  /**
   * Returns the total with one more value, and may change `total` in place. Records of one partition come in their order, and
   * those of different partitions in any order.
   */
  add(total: Total, value: Value, record: RecordInfo): Awaitable<Total>
  /**
   * Combines two totals. With it, records are combined before the shuffle, which is much faster. It must give what `add` would,
   * however the records are divided. It is not used if merging two initial values gives another value, because each part would
   * count the initial value again.
   */
  readonly merge?: ((earlier: Total, later: Total) => Awaitable<Total>) | undefined
}

/** A graph of operators. Building it runs nothing. */
export interface Program {
  readonly name: string
  /** The records of a topic, without tombstones. */
  stream<Value>(topic: string, options?: StreamOptions<Value>): Stream<Value>
  /** The last value of each key of a topic. A tombstone deletes the key. The name defaults to that of the topic. */
  table<Value>(topic: string, options?: SourceOptions<Value> & NameOptions): StoredTable<Value>
}

export interface Stream<Value> {
  map<Result>(change: Handler<Value, Result>): Stream<Result>
  filter<Kept extends Value>(test: (value: Value, record: RecordInfo) => value is Kept): Stream<Kept>
  filter(test: Handler<Value, unknown>): Stream<Value>
  flatMap<Result>(expand: Handler<Value, Iterable<Result>>): Stream<Result>
  /** A record goes to the stream of the first test that it passes, or else to `rest`. */
  branch<Name extends string>(
    tests: Record<Name, Handler<Value, unknown>>,
  ): Record<Name | 'rest', Stream<Value>>
  merge<Other>(other: Stream<Other>, ...more: Stream<Other>[]): Stream<Value | Other>
  /**
   * Groups the records by `key`, or by their own key. A record without a key is an error, except in a join that keeps unmatched
   * records.
   */
  groupBy(key?: Handler<Value, Key | null | undefined>): Grouped<Value>
  /** Publishes each record with its event time. The value undefined is a tombstone. */
  to(topic: string, options?: SinkOptions<Value>): void
}

/** The results of an operator that waits for the watermark. */
export interface TimedStream<Value, Late> extends Stream<Value> {
  /** Returns the late records that the operator has rejected. Unless this stream is used, they go to the topic `NAME.late`. */
  late(): Stream<Late>
}

export interface Grouped<Value> {
  count(options?: NameOptions): StoredTable<number>
  sum(amount: Handler<Value, number>, options?: NameOptions): StoredTable<number>
  reduce(combine: (total: Value, value: Value) => Awaitable<Value>, options?: NameOptions): StoredTable<Value>
  aggregate<Total>(aggregation: Aggregation<Value, Total>): StoredTable<Total>
  /** Keeps the last value of each key. The value undefined deletes the key. */
  latest(options?: NameOptions): StoredTable<Exclude<Value, undefined>>
  /** Tumbling or hopping windows. */
  window(options: WindowOptions): Windowed<Value>
  /** Groups the records into sessions. A session ends `gapMs` after its last record. */
  session(options: { readonly gapMs: number }): Windowed<Value>
  /** Runs a processor that has state and timers for each key. */
  process<State, Out>(processor: Processor<Value, State, Out> & NameOptions): TimedStream<Out, Value>
  /** Joins each record with the row that its key had at its event time. */
  join<Row, Result>(
    table: Table<Row>,
    join: (value: Value, row: Row, key: string) => Awaitable<Result>,
    options?: NameOptions,
  ): TimedStream<Result, Value>
  /**
   * Like `join`, but also emits the records without a row, when the watermark has passed them. A record that may have missed its
   * row is late instead. A record without a key has no row, and `join` gets the empty string as its key.
   */
  leftJoin<Row, Result>(
    table: Table<Row>,
    join: (value: Value, row: Row | undefined, key: string) => Awaitable<Result>,
    options?: NameOptions,
  ): TimedStream<Result, Value>
  /** Begins a join with the records of another stream that are at most this far away in event time. */
  within(distanceMs: number): Within<Value>
}

/** Aggregations over windows. Each window has one result, when the watermark has reached its end. */
export interface Windowed<Value> {
  count(options?: NameOptions): TimedStream<WindowResult<number>, Value>
  sum(amount: Handler<Value, number>, options?: NameOptions): TimedStream<WindowResult<number>, Value>
  reduce(
    combine: (total: Value, value: Value) => Awaitable<Value>,
    options?: NameOptions,
  ): TimedStream<WindowResult<Value>, Value>
  aggregate<Total>(aggregation: Aggregation<Value, Total>): TimedStream<WindowResult<Total>, Value>
}

/**
 * Joins of two streams. A left or outer join emits a record without a partner, with the record's own time, when the watermark is
 * `distanceMs` beyond it.
 */
export interface Within<Left> {
  join<Right, Result>(
    other: Grouped<Right>,
    join: (left: Left, right: Right, key: string) => Awaitable<Result>,
    options?: NameOptions,
  ): TimedStream<Result, Left | Right>
  leftJoin<Right, Result>(
    other: Grouped<Right>,
    join: (left: Left, right: Right | undefined, key: string) => Awaitable<Result>,
    options?: NameOptions,
  ): TimedStream<Result, Left | Right>
  outerJoin<Right, Result>(
    other: Grouped<Right>,
    join: (left: Left | undefined, right: Right | undefined, key: string) => Awaitable<Result>,
    options?: NameOptions,
  ): TimedStream<Result, Left | Right>
}

/** A value for each key. */
export interface Table<Value> {
  map<Result>(change: (value: Value, key: string) => Awaitable<Result>): Table<Result>
  /** Keeps the rows that pass the test. A row that stops passing is deleted. */
  filter(test: (value: Value, key: string) => unknown): Table<Value>
  join<Right, Result>(
    other: Table<Right>,
    join: (left: Value, right: Right, key: string) => Awaitable<Result>,
    options?: NameOptions,
  ): Table<Result>
  leftJoin<Right, Result>(
    other: Table<Right>,
    join: (left: Value, right: Right | undefined, key: string) => Awaitable<Result>,
    options?: NameOptions,
  ): Table<Result>
  outerJoin<Right, Result>(
    other: Table<Right>,
    join: (left: Value | undefined, right: Right | undefined, key: string) => Awaitable<Result>,
    options?: NameOptions,
  ): Table<Result>
  /** Groups the current rows. A row that changes or is deleted leaves its old group. */
  groupBy(key: (value: Value, key: string) => Awaitable<Key>): GroupedTable<Value>
  /** Keeps the rows, so that they can be queried. */
  store(options?: NameOptions): StoredTable<Value>
  /**
   * Returns a stream of the new values, with undefined for a deleted key. Of several changes in quick succession, only the last
   * may appear.
   */
  changes(): Stream<Value | undefined>
  /** Publishes the changes, with a tombstone for a deleted key. */
  to(topic: string, options?: FormatOptions<Value>): void
}

/** Aggregations over the rows of a table. A group without rows is deleted. */
export interface GroupedTable<Value> {
  count(options?: NameOptions): Table<number>
  sum(amount: (value: Value, key: string) => Awaitable<number>, options?: NameOptions): Table<number>
}

/** A table that can be queried by key. */
export interface StoredTable<Value> extends Table<Value> {
  readonly name: string
}
