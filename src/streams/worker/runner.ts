import type { Time } from '../../base/io/index.ts'
import { assert, utf8Encode } from '../../base/util/index.ts'
import {
  type CommittedPosition,
  costOf,
  type ReceivedBatch,
  type ReceivedRecord,
} from '../../kafka/client/index.ts'
import type { StateStore } from '../state/index.ts'
import { createTask, type StateChange, type Task, type TaskOutput } from '../task/index.ts'
import {
  type Checkpoint,
  checkpointIn,
  checkpointKey,
  commitOf,
  nextOwners,
  writeCheckpoint,
} from './checkpoint.ts'
import type { WorkerSettings } from './contract.ts'
import { firstCountOf, type Layout, lostChangelog, type TaskPlace, topicIn } from './layout.ts'
import type { Restored } from './local-state.ts'
import { Uncommitted } from './uncommitted.ts'

/** What the runners of a worker have in common. */
export interface RunnerHost {
  readonly settings: WorkerSettings
  readonly layout: Layout
  readonly workerId: string
  readonly backlog: {
    /** Counts output that no transaction has taken yet. */
    addWaiting(bytes: number): void
    /** True while so much output waits that runners must pause. `Runner.wake` tells them when that is over. */
    readonly isFull: boolean
  }
  /** Called when the runner has finished a batch of its queue. */
  progressed(runner: Runner): void
  /** Called when the runner's task has counted late records. */
  sawLate(place: TaskPlace): void
}

/** What one task adds to a transaction. */
export interface Contribution {
  readonly runner: Runner
  readonly outputs: readonly TaskOutput[]
  readonly checkpoint: StateChange
  readonly position: CommittedPosition
}

/** A runner lets other work run after this time. */
const sliceMs = 4
/** The clock is read once for this many records. */
const clockRecords = 8
/** The memory of a queued batch besides its bytes. */
const batchCostBytes = 600
/** An end offset of a partition counts as current for this long. */
const endAgeMsMax = 2_000

/**
 * Runs one task: feeds it the records of its queue, and drains it between two of them when a commit asks for that. Runners do not
 * wait for each other, so a slow handler holds up only its own partition. After any failure the runner is dropped.
 */
export class Runner {
  readonly place: TaskPlace
  readonly store: StateStore
  /** The memory of the queue. */
  queuedBytes = 0
  /** The promise of the task's call that is being awaited. It is a new object for each call. */
  call: Promise<unknown> | undefined
  /** The offset after the last record that was fed. */
  offset: number
  readonly #host: RunnerHost
  readonly #time: Time
  readonly #state: Uncommitted
  readonly #task: Task
  readonly #grownCount: number | undefined
  readonly #first: Checkpoint | undefined
  #last: Checkpoint | undefined
  /** The end offset of a batch job's input, and otherwise Infinity. */
  readonly #bound: number
  readonly #keeps: ((record: ReceivedRecord) => boolean) | undefined
  #hasEnded = false
  /** True if the task must commit even without input, so that the group has its current checkpoint. */
  #owesCommit: boolean
  readonly #queue: ReceivedBatch[] = []
  /** All records before this offset have been queued. */
  #readOffset: number
  #end = { offset: Number.POSITIVE_INFINITY, atMs: 0 }
  /** True if `advance` has to come before the next record. */
  #isDue = true
  #sliceEndMs = 0
  /** The task's pending bytes, as the host knows them. */
  #countedBytes = 0
  #drained: { outputs: TaskOutput[]; bytes: number; checkpoint: Checkpoint } | undefined
  #drainWanted: PromiseWithResolvers<void> | undefined
  #onWake: (() => void) | undefined
  #onBlocked: (() => void) | undefined
  #phase: 'running' | 'ending' | 'ended' | 'dropped' = 'running'

  constructor(host: RunnerHost, { place, store, checkpoint, offset, isInGroup }: Restored) {
    const { plan, link, bounds } = host.settings
    const { stage, topic, partition } = place
    const sourceBounds = stage.kind === 'source' ? bounds : undefined
    const count = host.layout.tasks.filter((each) => each.stage === stage).length
    this.place = place
    this.store = store
    this.offset = this.#readOffset = offset
    this.#host = host
    this.#grownCount = count > firstCountOf(host.layout, stage.topic) ? count : undefined
    const isOfEarlierVersion = checkpoint !== undefined && checkpoint.program !== host.layout.fingerprint
    this.#owesCommit = !isInGroup || isOfEarlierVersion || checkpoint?.grownCount !== this.#grownCount
    this.#time = link.time
    this.#first = this.#last = checkpoint
    this.#bound = sourceBounds?.rangeOf(topic, partition).end ?? Number.POSITIVE_INFINITY
    this.#keeps = sourceBounds && ((record) => sourceBounds.keeps(record))
    this.#state = new Uncommitted(store)
    this.#task = createTask({
      plan,
      stage,
      partition,
      store: this.#state,
      schemas: link.schemas,
      isBatch: bounds !== undefined,
      partitionCountOf: (name) => firstCountOf(host.layout, name),
      grownCount: this.#grownCount,
      mayHaveOtherReceivers: isOfEarlierVersion,
    })
  }

  /** The task's `stepCount`, which grows while one call of the task runs many handlers. */
  get stepCount(): number {
    return this.#task.stepCount
  }

  get isDropped(): boolean {
    return this.#phase === 'dropped'
  }

  /** Whether the runner has fed all records up to the last end offset that it has seen. */
  get isIdle(): boolean {
    return (
      this.#queue.length === 0 &&
      this.#readOffset >= this.#end.offset &&
      this.call === undefined &&
      !this.#task.hasRest
    )
  }

  /** Whether the runner has got all input of its batch job, and needs no more records. */
  get hasAllInput(): boolean {
    return this.#readOffset >= this.#bound
  }

  /** Runs the task until the last drain or `drop`. Errors: those of the task. */
  async run(): Promise<void> {
    const task = this.#task
    while (this.#phase === 'running' || this.#phase === 'ending') {
      if (this.#drainWanted !== undefined) await this.#drain(this.#drainWanted)
      else if (this.#phase === 'ending') this.#phase = 'ended'
      else if (this.#host.backlog.isFull) await this.#sleep()
      else if (this.#time.monotonicMs() > this.#sliceEndMs) {
        await this.#time.yieldBulkTurn()
        this.#sliceEndMs = this.#time.monotonicMs() + sliceMs
      } else if (this.#isDue || task.hasRest) await this.#advance()
      else if (this.#queue.length > 0) {
        const waiting = this.#feed()
        if (waiting !== undefined) await this.#wait(waiting)
      } else if (this.hasAllInput && !this.#hasEnded) {
        task.end()
        this.#hasEnded = this.#isDue = true
      } else {
        this.#unblock()
        await this.#sleep()
      }
    }
  }

  /** Queues a batch. The result resolves when the runner has fed it or waits for a handler. */
  push(batch: ReceivedBatch): Promise<void> | undefined {
    this.#queue.push(batch)
    this.queuedBytes += batch.bytes + batchCostBytes
    this.wake()
    if (this.call !== undefined || this.#phase !== 'running') return undefined
    return new Promise((resolve) => {
      this.#onBlocked = resolve
    })
  }

  /**
   * Notes that all records before this offset were pushed. The records alone do not show that: markers and aborted transactions
   * leave gaps.
   */
  readUpTo(offset: number): void {
    this.#readOffset = Math.max(this.#readOffset, Math.min(offset, this.#bound))
    if (this.hasAllInput) this.wake()
  }

  /** Notes the end offset of the partition, which was read at some moment after `atMs`. */
  sawEnd(offset: number, atMs: number): void {
    this.#end = { offset, atMs }
  }

  /** Resolves when `take` has all that was fed. After the last drain, the runner does nothing more. */
  drain(isLast: boolean): Promise<void> {
    if (this.#phase === 'ended') return Promise.resolve()
    if (isLast && this.#phase === 'running') this.#phase = 'ending'
    this.#drainWanted ??= Promise.withResolvers()
    this.wake()
    return this.#drainWanted.promise
  }

  /** Returns what was drained since the last call. It must be committed before the next call, or the runner dropped. */
  take(): Contribution | undefined {
    if (this.#drained === undefined) return undefined
    const { outputs, bytes, checkpoint } = this.#drained
    const { topic, partition } = this.place
    const metadata = writeCheckpoint(checkpoint)
    assert(checkpoint.offset >= (this.#last?.offset ?? 0), 'a task never commits a record of its input twice')
    assert(
      commitOf(checkpoint) === commitOf(checkpointIn(this.store)) + 1,
      'a commit follows the last one in the store',
    )
    this.#drained = undefined
    this.#last = checkpoint
    this.#host.backlog.addWaiting(-bytes)
    return {
      runner: this,
      outputs,
      checkpoint: { key: checkpointKey, value: utf8Encode(metadata) },
      position: { topic, partition, offset: checkpoint.offset, metadata },
    }
  }

  /**
   * Applies a committed contribution to the store. `changelogOffset` is the offset after its last record. Error `data-damaged`.
   */
  committed({ outputs, checkpoint }: Contribution, changelogOffset: number): void {
    // The changelog has been cut short, so the next restore from it would lack changes that this store has.
    if (changelogOffset <= this.store.offset) throw lostChangelog(this.#host.settings.plan, this.place)
    this.store.apply([...outputs.flatMap(({ changes }) => changes), checkpoint], changelogOffset)
    for (const { changes } of outputs) this.#state.committed(changes)
  }

  wake(): void {
    this.#onWake?.()
    this.#onWake = undefined
  }

  /** Ends the runner, and discards what no transaction has taken. */
  drop(): void {
    if (this.isDropped) return
    this.#phase = 'dropped'
    this.#host.backlog.addWaiting(-this.#countedBytes - (this.#drained?.bytes ?? 0))
    this.#drained = undefined
    this.#drainWanted?.resolve()
    this.#state.close()
    this.#queue.length = 0
    this.wake()
    this.#unblock()
  }

  /** Feeds records of the first batch until something else has to be done. Returns the promise of a handler. */
  #feed(): Promise<void> | undefined {
    const batch = this.#queue[0]
    if (batch === undefined) return undefined
    const nowMs = this.#time.wallMs()
    for (let count = 1; ; count++) {
      const record = batch.next()
      if (record === undefined || record.offset >= this.#bound) break
      const waiting = this.#keeps?.(record) === false ? undefined : this.#task.feed(record, nowMs)
      this.offset = record.offset + 1
      if (waiting !== undefined) return waiting
      this.#count()
      if (this.#host.backlog.isFull || this.#task.hasRest) return undefined
      if (count % clockRecords === 0 && this.#time.monotonicMs() > this.#sliceEndMs) return undefined
    }
    this.#queue.shift()
    this.queuedBytes -= batch.bytes + batchCostBytes
    this.#host.progressed(this)
    return undefined
  }

  async #advance(): Promise<void> {
    if (this.#queue.length === 0) this.offset = Math.max(this.offset, this.#readOffset)
    const isAtEnd = this.offset >= this.#end.offset && this.#time.monotonicMs() - this.#end.atMs < endAgeMsMax
    this.#isDue = await this.#wait(this.#task.advance(this.#time.wallMs(), isAtEnd))
  }

  async #drain(wanted: PromiseWithResolvers<void>): Promise<void> {
    const task = this.#task
    await this.#advance()
    if (this.isDropped) return
    const output = await this.#wait(task.drain())
    if (this.isDropped) return
    if (task.counts.late > 0) this.#host.sawLate(this.place)
    const { layout, workerId } = this.#host
    const before = this.#drained?.checkpoint ?? this.#last
    const hasMoved = before?.offset !== this.offset || before.isFinished !== task.isFinished
    if (this.#owesCommit || hasMoved || output.records.length > 0 || output.changes.length > 0) {
      const checkpoint = {
        program: layout.fingerprint,
        input: topicIn(layout, this.place.topic).id,
        grownCount: this.#grownCount,
        offset: this.offset,
        owners: nextOwners(this.#last, workerId),
        atMs: Math.floor(this.#time.wallMs()),
        watermarkMs: Number.isFinite(task.watermarkMs) ? task.watermarkMs : undefined,
        isFinished: task.isFinished,
        late: (this.#first?.late ?? 0) + task.counts.late,
        deadLetters: (this.#first?.deadLetters ?? 0) + task.counts.deadLetters,
      }
      const { outputs = [], bytes = 0 } = this.#drained ?? {}
      let added = 0
      for (const record of output.records) added += costOf(record)
      for (const change of output.changes) added += costOf(change)
      this.#owesCommit = false
      this.#state.add(output.changes)
      this.#drained = { outputs: [...outputs, output], bytes: bytes + added, checkpoint }
      this.#host.backlog.addWaiting(added)
    }
    this.#drainWanted = undefined
    wanted.resolve()
  }

  /** Awaits a call of the task, and lets the reader go on meanwhile. Waiting for a handler would starve the other partitions. */
  async #wait<Result>(call: Promise<Result>): Promise<Result> {
    this.call = call
    this.#unblock()
    const result = await call
    this.call = undefined
    if (!this.isDropped) this.#count()
    return result
  }

  #count(): void {
    const bytes = this.#task.pendingBytes
    this.#host.backlog.addWaiting(bytes - this.#countedBytes)
    this.#countedBytes = bytes
  }

  #sleep(): Promise<void> {
    return new Promise((resolve) => {
      this.#onWake = resolve
    })
  }

  #unblock(): void {
    this.#onBlocked?.()
    this.#onBlocked = undefined
  }
}
