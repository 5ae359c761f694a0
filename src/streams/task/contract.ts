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
  /** Of the input topic of each stage at the program's first start. They stay the same for as long as the state exists. */
  readonly partitionCountOf: (topic: string) => number
  /** The present count of this stage's input, if that is a source which has gained partitions since. */
  readonly grownCount: number | undefined
  /** The program has gained or lost stages since the last commit of this task. */
  readonly mayHaveOtherReceivers?: boolean | undefined
  readonly schemas: Schemas
  /** The task only reads it. */
  readonly store: Store
  /** A batch job has no watermark before its end, fires no timers of the clock, and emits only the final values of tables. */
  readonly isBatch: boolean
}

/** Only records for a shuffle topic name their partition. */
export interface OutputRecord extends OutgoingRecord {
  readonly topic: string
}

/** To be committed in one transaction with the offset behind the last record that was fed. */
export interface TaskOutput {
  readonly records: readonly OutputRecord[]
  /** At most one for each key. The store must show them before the next call of the task. */
  readonly changes: readonly StateChange[]
  /** It must not be committed if the source has more partitions by now than the task was told. */
  readonly reliesOnCount?: boolean
}

/** Since the task was created. */
export interface TaskCounts {
  late: number
  deadLetters: number
}

/**
 * One partition of a stage. Calls must not overlap. After a call has failed, or if its output cannot be committed, drop the task
 * and create another on the committed state. An error that is not `retriable` should stop the job. `nowMs` is the wall clock.
 */
export interface Task {
  /** Processes the next committed record of its partition. A promise only if a handler waits. Output may share its memory. */
  feed(record: KafkaRecord, nowMs: number): Promise<void> | undefined
  /**
   * Does a bounded part of what time has made due: windows, timers, ordered records, the final values of tables. True: more is
   * due, so call it again before `feed`, with a `drain` in between if much is pending. Call it before each `drain`, also while no
   * records come. `isAtEnd`: a recent fetch has shown that the partition has nothing beyond what was fed.
   */
  advance(nowMs: number, isAtEnd: boolean): Promise<boolean>
  /** For a source of a batch job: all input was fed. Other stages learn of the end through their shuffle topic. */
  end(): void
  /** Takes all that has happened since the last call. Both lists are empty if there is nothing to commit. */
  drain(): Promise<TaskOutput>
  /** The last call has left work undone, so `advance` has to come before `feed`. A `drain` may come in between. */
  readonly hasRest: boolean
  /** About the memory of what `drain` would return. */
  readonly pendingBytes: number
  /** Grows with each record or timer that is begun, so a call that is slow can be told from one that hangs. */
  readonly stepCount: number
  /** The input has ended, and `drain` has returned the last output. It stays true after a restore. */
  readonly isFinished: boolean
  /** When the next timer of the clock fires. Infinity: never. */
  readonly clockTimerMs: number
  /** -Infinity before the first one. */
  readonly watermarkMs: number
  readonly counts: Readonly<TaskCounts>
}
