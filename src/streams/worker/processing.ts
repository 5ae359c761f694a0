import { sleep, type Timer } from '../../base/io/index.ts'
import { isQuorateError, QuorateError, shareClass } from '../../base/util/index.ts'
import {
  committedOffsets,
  findOffsets,
  type KafkaClient,
  keyOf,
  offsetAt,
  type Position,
  RecordReader,
  type TopicPartition,
} from '../../kafka/client/index.ts'
import type { StateStore } from '../state/index.ts'
import { checkpointIn, isSameCommit, readCheckpoint } from './checkpoint.ts'
import { Committer, type CommitterParts } from './committer.ts'
import type { Layout, TaskPlace } from './layout.ts'
import { isMissing, isSame, type LocalState, type Restored } from './local-state.ts'
import { followsDirectly, type Membership, type Tenure } from './membership.ts'
import { Runner, type RunnerHost } from './runner.ts'

/** The parts that last as long as the worker. */
export interface WorkerParts extends CommitterParts {
  /** The current layout. It changes only between one `Processing` and the next. */
  layout: Layout
  readonly workerId: string
  /** The client for general requests, from which parts that need their own connections fork theirs. */
  readonly client: KafkaClient
  readonly state: LocalState
  warn(text: string): void
  sawLate(place: TaskPlace): void
  /** Called with the tasks that the worker runs or restores from now on. */
  assigned(places: readonly TaskPlace[]): void
}

/** A handler has not ended in time. `call` settles if it ever does. */
export class Stall extends QuorateError {
  call: Promise<unknown> | undefined
}
shareClass(Stall, 'Stall')

export const handlerTimeoutMsDefault = 60_000
/** The time that the running handler of a task gets before the task moves. Its record comes again after that. */
const releaseMs = 1_000
const watchIntervalMs = 500
const prefetchBytes = 2 * 1024 * 1024
/** The longest wait of a fetch. It is short, because a partition that is resumed waits for the fetch that is under way. */
const fetchWaitMs = 200
/** The limit for the records that wait for handlers, in all tasks together. Each task may exceed its share by one batch. */
const queuedBytesMax = 16 * 1024 * 1024

/**
 * Runs the tasks of a worker: restores them, reads their input, and commits. A task runs through all rebalances that leave it
 * here. A `Processing` ends at the first failure of any part, and the next one begins from what is committed.
 */
export class Processing {
  /** The tasks that are running or being restored. */
  places: readonly TaskPlace[] = []
  readonly #parts: WorkerParts
  readonly #membership: Membership
  readonly #client: KafkaClient
  /**
   * The client of the current restore, whose fetches must not wait behind the long polls of the input. Closing it ends the
   * restore.
   */
  #restoreClient: KafkaClient | undefined
  /** The chain of restores, which run one after the other because they open and close stores. It never rejects. */
  #restoring: Promise<void> = Promise.resolve()
  /** The runners, by the `keyOf` of their input partition. */
  readonly #runners = new Map<string, Runner>()
  readonly #committer: Committer
  readonly #host: RunnerHost
  readonly #reader: RecordReader
  /** The runners whose input is paused because their queues are full. */
  readonly #paused = new Set<Runner>()
  readonly #timers = new Set<Timer>()
  #failure: { readonly error: unknown } | undefined
  readonly #closed = Promise.withResolvers<void>()
  #isFinishing = false
  #isOver = false

  constructor(parts: WorkerParts, membership: Membership) {
    const { settings, client } = parts
    const { decompress } = settings.link.compression
    this.#parts = parts
    this.#membership = membership
    this.#client = client.fork()
    this.#committer = new Committer(parts, this.#runners)
    this.#host = { ...parts, backlog: this.#committer, progressed: (runner) => this.#resumeIfDue(runner) }
    this.#reader = new RecordReader(this.#client, [], { decompress, prefetchBytes, waitMs: fetchWaitMs })
  }

  /** Resolves after `finish` and the last commit. Errors: all of tasks, stores and Kafka; `Stall`. */
  async run(): Promise<void> {
    void this.#guard(this.#followGroup())
    void this.#guard(this.#read())
    this.#every(watchIntervalMs, () => this.#findEnds())
    this.#every(watchIntervalMs, this.#stallWatch())
    await this.#guard(this.#committer.run())
    this.#close()
    await this.#restoring
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Commits what is done, after at most `handlersMs` for the handlers that are running. */
  finish(handlersMs: number): void {
    this.#isFinishing = true
    this.#committer.finish(handlersMs)
  }

  fail(error: unknown): void {
    if (this.#isOver) return
    this.#failure = { error }
    this.#committer.abandon()
    this.#close()
  }

  isRunning(place: TopicPartition): boolean {
    return !this.#isOver && this.#runners.has(keyOf(place))
  }

  /**
   * Serves a test clock. If each task has fed all its input, it commits and resolves with the end offsets of the sources.
   * Otherwise it resolves with undefined.
   */
  async catchUp(): Promise<readonly number[] | undefined> {
    const hasTasks = this.#restoreClient !== undefined && this.places.every((place) => this.isRunning(place))
    if (!hasTasks) return undefined
    await this.#findEnds()
    const runners = [...this.#runners.values()]
    if (!runners.every(({ isIdle }) => isIdle)) return undefined
    await Promise.race([this.#committer.flush(), this.#closed.promise])
    if (this.#isOver || runners.some(({ call }) => call !== undefined)) return undefined
    return runners.filter(({ place }) => place.stage.kind === 'source').map(({ offset }) => offset)
  }

  /** Calls `read` with the store of a running task, once that has every commit that this worker has begun. */
  async readStore<Result>(
    place: TaskPlace,
    read: (store: StateStore) => Result,
  ): Promise<Result | undefined> {
    const isCommitted = await this.#committer.settled().then(
      () => true,
      () => false,
    )
    const runner = this.#runners.get(keyOf(place))
    return isCommitted && !this.#isOver && runner !== undefined ? read(runner.store) : undefined
  }

  /**
   * Takes up each new generation of the group. Tasks run and commit while the worker joins. Only their commits wait while it
   * changes to the new generation.
   */
  async #followGroup(): Promise<void> {
    for (let last: Tenure | undefined; !this.#isOver; await last.ended) {
      const tenure = await this.#membership.current()
      this.#restoreClient?.close()
      await this.#committer.suspend()
      this.#dropAllBut(tenure.places)
      if (last !== undefined && !followsDirectly(last, tenure)) this.#dropAllBut(await this.#untouched())
      if (this.#isOver) return
      last = tenure
      this.#committer.resume(tenure)
      this.places = tenure.places.filter((place) => !tenure.leaving.includes(place))
      this.#parts.assigned(this.places)
      const client = this.#client.fork()
      this.#restoreClient = client
      this.#restoring = this.#guard(this.#restoring.then(() => this.#restore(client, tenure)))
      if (tenure.leaving.length === 0) continue
      const leaving = tenure.leaving.flatMap((place) => this.#runners.get(keyOf(place)) ?? [])
      await this.#committer.release(leaving, releaseMs)
      this.#dropAllBut(this.places)
      tenure.end()
    }
  }

  /** Returns the running tasks for which no other worker has committed since this one did. No other worker can from now on. */
  async #untouched(): Promise<TaskPlace[]> {
    const { client, settings } = this.#parts
    const runners = [...this.#runners.values()]
    if (runners.length === 0) return []
    const places = runners.map(({ place }) => place)
    const offsets = await committedOffsets(client, settings.plan.name, places)
    return runners.flatMap(({ place, store, isDropped }) => {
      const inGroup = readCheckpoint(offsets.find((each) => isSame(each, place))?.metadata)
      return !isDropped && isSameCommit(checkpointIn(store), inGroup) ? place : []
    })
  }

  #dropAllBut(places: readonly TaskPlace[]): void {
    const kept = new Set(places.map(keyOf))
    for (const [key, runner] of this.#runners) {
      if (kept.has(key)) continue
      this.#runners.delete(key)
      this.#paused.delete(runner)
      this.#reader.remove(runner.place)
      runner.drop()
    }
  }

  /** Starts the tasks that do not run yet. */
  async #restore(client: KafkaClient, tenure: Tenure): Promise<void> {
    const { state, warn } = this.#parts
    await state.keepOnly(tenure.places)
    while (!client.isClosed) {
      const missing = this.places.filter((place) => !this.isRunning(place))
      try {
        return await state.restore(client, missing, (task) => client.isClosed || this.#start(task))
      } catch (error) {
        if (client.isClosed) return
        // The transaction of a dead worker can stay open for long, and the running tasks need not suffer from that.
        if (!isQuorateError(error, 'overloaded')) throw error
        warn(`its new tasks wait: ${error.message}`)
        await sleep(client.time, watchIntervalMs)
      }
    }
  }

  #start(restored: Restored): void {
    if (this.#isFinishing) return
    const runner = new Runner(this.#host, restored)
    const { topic, partition } = runner.place
    this.#runners.set(keyOf(runner.place), runner)
    this.#reader.add({ topic, partition, offset: runner.offset })
    this.#reader.setPaused(runner.place, runner.hasAllInput)
    runner.run().catch((error: unknown) => runner.isDropped || this.fail(error))
  }

  async #read(): Promise<void> {
    const reader = this.#reader
    for await (const event of reader.undecodedEvents()) {
      if (event.kind === 'unreadable') throw event.error
      if (event.kind === 'out-of-range') await this.#checkInput(event.position)
      else if (event.kind === 'fetched') {
        for (const position of reader.positions) {
          const runner = this.#runners.get(keyOf(position))
          if (runner === undefined || runner.hasAllInput) continue
          runner.readUpTo(position.offset)
          if (runner.hasAllInput) reader.setPaused(position, true)
        }
      } else {
        const runner = this.#runners.get(keyOf(event.records))
        await runner?.push(event.records)
        if (runner === undefined || runner.isDropped) continue
        if (runner.queuedBytes < this.#queueBytesMax()) continue
        this.#paused.add(runner)
        reader.setPaused(runner.place, true)
      }
    }
  }

  /**
   * Handles an input offset that is out of range. The records were either deleted too early, or processed by another worker that
   * has got the task.
   */
  async #checkInput(position: Position): Promise<void> {
    if (!(await isMissing(this.#client, position))) return
    const offsets = await committedOffsets(this.#client, this.#parts.settings.plan.name)
    if (offsets.some((each) => isSame(each, position) && each.offset > position.offset))
      throw new QuorateError('session-expired', 'another worker has taken over a task')
    throw deletedInput(position)
  }

  #queueBytesMax(): number {
    return queuedBytesMax / Math.max(this.places.length, this.#runners.size)
  }

  #resumeIfDue(runner: Runner): void {
    if (runner.queuedBytes < this.#queueBytesMax() / 2 && this.#paused.delete(runner))
      this.#reader.setPaused(runner.place, runner.hasAllInput)
  }

  /**
   * Tells each runner the end of its input. The end counts open transactions, so a partition is not idle while one holds records
   * back.
   */
  async #findEnds(): Promise<void> {
    const runners = [...this.#runners.values()]
    const atMs = this.#client.time.monotonicMs()
    const places = runners.map(({ place }) => place)
    const ends = await findOffsets(this.#client, places, offsetAt.end)
    for (const [i, end] of ends.entries()) runners[i]?.sawEnd(end, atMs)
  }

  /**
   * Returns the periodic check for a handler that hangs. It counts intervals, not time: a handler is not to blame if the whole
   * process was paused.
   */
  #stallWatch(): () => Promise<void> {
    const { handlerTimeoutMs = handlerTimeoutMsDefault } = this.#parts.settings
    const seen = new WeakMap<Runner, { readonly call: unknown; readonly stepCount: number; count: number }>()
    return async () => {
      for (const runner of this.#runners.values()) {
        const { call, stepCount, place, offset } = runner
        const last = seen.get(runner)
        if (call === undefined || last?.call !== call || last.stepCount !== stepCount)
          seen.set(runner, { call, stepCount, count: 0 })
        else if (++last.count * watchIntervalMs >= handlerTimeoutMs) {
          const where = `before offset ${offset} in partition ${place.partition} of ${place.topic}`
          this.fail(
            Object.assign(new Stall('timeout', `a handler has taken ${handlerTimeoutMs} ms, ${where}`), {
              call,
            }),
          )
        }
      }
    }
  }

  /**
   * Runs a chore periodically, and warns if it fails. That is the only sign of an outage of some leaders, during which the reader
   * goes on silently.
   */
  #every(intervalMs: number, chore: () => Promise<void>): void {
    const timer = this.#client.time.startTimer(intervalMs, async () => {
      this.#timers.delete(timer)
      await chore().catch((error: unknown) => {
        if (!isQuorateError(error)) this.fail(error)
        else if (!this.#isOver) this.#parts.warn(`it cannot reach its input: ${error.message}`)
      })
      if (!this.#isOver) this.#every(intervalMs, chore)
    })
    this.#timers.add(timer)
  }

  #guard(work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => this.fail(error))
  }

  #close(): void {
    this.#isOver = true
    this.#closed.resolve()
    this.#reader.stop()
    for (const runner of this.#runners.values()) runner.drop()
    for (const timer of this.#timers) timer.cancel()
    this.#client.close()
    this.#restoreClient?.close()
  }
}

function deletedInput({ topic, partition, offset }: Position): QuorateError {
  const text = `partition ${partition} of ${topic} has no offset ${offset}: records were deleted before they were processed`
  return new QuorateError(
    'offset-out-of-range',
    `${text}, or a restore has shortened it; to go on without them, move the offset of the group forward, or reset the program`,
  )
}
