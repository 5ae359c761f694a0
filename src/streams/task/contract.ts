import type { OutgoingRecord } from '../../kafka/client/index.ts'
import type { KafkaRecord } from '../../kafka/codec/index.ts'
import type { Plan, Stage } from '../plan/index.ts'
import type { Schemas } from './codecs.ts'

/** The state of one task, as of its last `drain`. A key has at most 1,100 bytes, and begins with a letter. */
export interface Store {
  get(key: Uint8Array): Uint8Array | undefined
  /** The first `countMax` entries with keys in [first, end), in the order of their bytes. */
  range(first: Uint8Array, end: Uint8Array, countMax: number): readonly StoreEntry[]
}

export interface StoreEntry {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** A record of the changelog. Without a value it is a tombstone. */
export interface StateChange {
  readonly key: Uint8Array
  readonly value: Uint8Array | undefined
}

export interface TaskOptions {
  readonly plan: Plan
  readonly stage: Stage
  readonly partition: number
  /**
   * Returns the partition count that a stage's input topic had at the program's first start. It stays the same as long as the
   * state exists.
   */
  readonly partitionCountOf: (topic: string) => number
  /** The present partition count of this stage's input, if that is a source which has gained partitions since the first start. */
  readonly grownCount: number | undefined
  /** True if the program has gained or lost stages since the last commit of this task. */
  readonly mayHaveOtherReceivers?: boolean | undefined
  readonly schemas: Schemas
  /** The state of the task, which the task only reads. Its changes leave through `drain`. */
  readonly store: Store
  /**
   * True in a batch job, which has no watermark before its end, fires no timers of the clock, and emits only the final values of
   * tables.
   */
  readonly isBatch: boolean
}

/** A record to publish. Only records for a shuffle topic name their partition. */
export interface OutputRecord extends OutgoingRecord {
  readonly topic: string
}

/** The output of a task, to be committed in one transaction with the offset after the last record that was fed. */
export interface TaskOutput {
  readonly records: readonly OutputRecord[]
  /** The changes of the state, at most one for each key. The store must show them before the next call of the task. */
  readonly changes: readonly StateChange[]
  /** True if the output must not be committed when the source has more partitions by now than the task was told. */
  readonly reliesOnCount?: boolean
}

/** The numbers of late and failed records since the task was created. */
export interface TaskCounts {
  late: number
  deadLetters: number
}

/**
 * One partition of a stage. Calls must not overlap. After a call has failed, or if its output cannot be committed, drop the task
 * and create another on the committed state. An error that is not `retriable` should stop the job. `nowMs` is the wall clock.
 */
export interface Task {
  /**
   * Processes the next committed record of the partition. Returns a promise only if a handler waits. The output may share the
   * record's memory.
   */
  feed(record: KafkaRecord, nowMs: number): Promise<void> | undefined
  /**
   * Does a bounded part of what time has made due: windows, timers, ordered records, the final values of tables. Resolves with
   * true if more is due: then call it again before `feed`, with a `drain` in between if much is pending. Call it before each
   * `drain`, also while no records come. `isAtEnd`: a recent fetch has shown that the partition has nothing beyond what was fed.
   */
  advance(nowMs: number, isAtEnd: boolean): Promise<boolean>
  /** Tells the source task of a batch job that all input was fed. Other stages learn of the end through their shuffle topic. */
  end(): void
  /** Takes all that has happened since the last call. Both lists are empty if there is nothing to commit. */
  drain(): Promise<TaskOutput>
  /** True if the last call has left work undone, so that `advance` has to come before `feed`. A `drain` may come in between. */
  readonly hasRest: boolean
  /** An estimate of the memory of what `drain` would return. */
  readonly pendingBytes: number
  /** Grows with each record or timer that is begun, so a call that is slow can be told from one that hangs. */
  readonly stepCount: number
  /** True once the input has ended and `drain` has returned the last output. It stays true after a restore. */
  readonly isFinished: boolean
  /** When the next timer of the clock fires, or Infinity if there is none. */
  readonly clockTimerMs: number
  /** The task's watermark, or -Infinity before it has one. */
  readonly watermarkMs: number
  readonly counts: Readonly<TaskCounts>
}
