import type { CodecSettings } from '../../schemas/client/index.ts'
import type { SchemaRecord } from '../../schemas/values/index.ts'
import type { Windows } from './windows.ts'

export type Awaitable<Value> = Value | PromiseLike<Value>

/** What a handler knows of a record besides its value. */
export interface RecordInfo {
  /** The key as text. Reading it throws if the key is not UTF-8. */
  readonly key: string | undefined
  readonly keyBytes: Uint8Array | undefined
  /** The event time, in milliseconds since 1970. */
  readonly timeMs: number
  /** The headers, which are empty after a keyed operator. Values that are not UTF-8 stay bytes. */
  readonly headers: Readonly<Record<string, string | Uint8Array | undefined>>
}

export interface TimerOptions {
  /**
   * If true, the timer fires by the wall clock, and never in a batch job. By default it fires when the watermark has passed it.
   */
  readonly clock?: boolean | undefined
}

/**
 * The context of a handler, which is valid until the handler has ended. If the handler throws, nothing that it did here has an
 * effect.
 */
export interface KeyContext<State, Out> {
  readonly key: string
  /** The time of the record or of the timer. */
  readonly timeMs: number
  /** The wall clock, or that of the test driver. */
  readonly nowMs: number
  /** In `onTimer`, whether the timer is one of the wall clock. */
  readonly isClockTimer: boolean
  /** True when a batch job has read all input, and is firing the remaining timers. A timer that repeats must stop then. */
  readonly isInputOver: boolean
  /** The state of the key. Assign it or change it in place. Undefined deletes it. */
  state: State | undefined
  emit(value: Out): void
  /** Sets a timer. A key has at most one timer of each kind for a time. */
  setTimer(timeMs: number, options?: TimerOptions): void
  clearTimer(timeMs: number, options?: TimerOptions): void
}

export interface Processor<Value, State, Out> {
  onRecord(value: Value, context: KeyContext<State, Out>): unknown
  onTimer?: ((context: KeyContext<State, Out>) => unknown) | undefined
  /** The order of records. The default, `time`, holds a record until the watermark has passed it. `arrival` does not wait. */
  readonly order?: 'time' | 'arrival' | undefined
}

export interface ValueCodec {
  encode(value: unknown): Awaitable<Uint8Array | string>
  /** Decodes a value. `record` is given because one of its headers may name the schema. */
  decode(bytes: Uint8Array, record?: SchemaRecord): unknown
}

/** How the values of a source or sink are encoded. A schema takes the place of the codec. */
export interface Encoding {
  readonly codec: ValueCodec
  readonly schema?: CodecSettings | undefined
}

/** A function of the program that gets each record. It may return a promise. */
export type Handler = (value: unknown, record: RecordInfo) => unknown

/** A function of a graph. If the library has made it, `wrapped` has the functions of the program that it calls. */
export type Wrapper = ((...values: never[]) => unknown) & { readonly wrapped?: readonly Wrapper[] }

/** The steps that follow a source, an operator or another step. Each of them gets every record. */
export type Outlet = Step[]

/** What happens to a record without state. The changes of a table are records too, with the value undefined for a tombstone. */
export type Step =
  | { readonly kind: 'map' | 'filter' | 'flatMap' | 'key'; readonly handler: Handler; readonly next: Outlet }
  | { readonly kind: 'merge'; readonly next: Outlet }
  | {
      readonly kind: 'branch'
      readonly name: string
      readonly test: Handler
      readonly next: Outlet
      readonly rest: Outlet
    }
  | (Encoding & { readonly kind: 'sink'; readonly topic: string; readonly isTable: boolean })
  /** Sends the record to a keyed operator. `port` tells the two inputs of a join apart. */
  | { readonly kind: 'send'; readonly to: KeyedNode; readonly port: 0 | 1 }

export interface Fold {
  readonly name: 'count' | 'sum' | 'reduce' | 'aggregate'
  initial(): unknown
  add(total: unknown, value: unknown, record: RecordInfo): unknown
  readonly merge: ((earlier: unknown, later: unknown) => unknown) | undefined
  /** Returns what the program sees of a total. Default: the total itself. */
  result?(total: unknown): unknown
  /** Whether a total is empty, which deletes its row. */
  isEmpty?(total: unknown): boolean
}

export type JoinKind = 'inner' | 'left' | 'outer'

/** A join emits pairs `[left, right]`. The function of the program is the first step behind it. */
export type Operator =
  | { readonly kind: 'table' }
  | { readonly kind: 'aggregate'; readonly fold: Fold }
  | { readonly kind: 'window'; readonly fold: Fold; readonly windows: Windows }
  | { readonly kind: 'session'; readonly fold: Fold; readonly gapMs: number }
  | { readonly kind: 'process'; readonly processor: Processor<unknown, unknown, unknown> }
  /** Joins a stream with a table. The table is port 0, so that a record sees the changes of its own millisecond. */
  | { readonly kind: 'lookup'; readonly join: JoinKind }
  | { readonly kind: 'table-join'; readonly join: JoinKind }
  | { readonly kind: 'stream-join'; readonly join: JoinKind; readonly withinMs: number }

export interface KeyedNode {
  readonly name: string
  /** True if the program has named the operator. Otherwise its name has a number, which depends on its place in the program. */
  readonly isNamed: boolean
  readonly operator: Operator
  /**
   * True if the operator takes its records in the order of their times, when the watermark has passed them. A table does so if a
   * stream looks it up, and then emits every change.
   */
  isOrdered: boolean
  readonly next: Outlet
  /** The steps for late records. If there are none, late records go to the default topic. */
  readonly late: Outlet
}

export interface SourceNode extends Encoding {
  readonly topic: string
  /** True if the source is read as a table: its tombstones are records, and a batch job reads it from its start. */
  readonly isTable: boolean
  /** True if the values are JSON without a schema. */
  readonly isJson: boolean
  /** Returns the event time of a record. Default: the timestamp of the record. */
  readonly time: Handler | undefined
  readonly delayMs: number
  readonly idleMs: number
  /** If true, the watermark of an idle partition moves at the speed of the clock. */
  readonly closeByClock: boolean
  readonly aheadMsMax: number
  readonly next: Outlet
}

export interface Graph {
  readonly name: string
  readonly onError: 'stop' | 'dead-letter'
  readonly sources: SourceNode[]
  /** The keyed operators, each after those that send to it. */
  readonly keyed: KeyedNode[]
}
