import type { Timer } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  findOffsets,
  type Generation,
  type KafkaClient,
  keyOf,
  offsetAt,
  type Position,
  RecordReader,
  type TopicPartition,
} from '../../kafka/client/index.ts'
import type { StateStore } from '../state/index.ts'
import { Committer, type CommitterParts } from './committer.ts'
import type { Layout, TaskPlace } from './layout.ts'
import { isMissing, type LocalState, type Restored } from './local-state.ts'
import { Runner, type RunnerHost } from './runner.ts'

/** What lasts as long as the worker. */
export interface WorkerParts extends CommitterParts {
  readonly layout: Layout
  readonly workerId: string
  /** To be forked. */
  readonly client: KafkaClient
  readonly state: LocalState
  warn(text: string): void
  sawLate(place: TaskPlace): void
}

/** A handler has not ended in time. `call` settles if it ever does. */
export class Stall extends QuorateError {
  call: Promise<unknown> | undefined
}

export const handlerTimeoutMsDefault = 60_000
const watchIntervalMs = 500
const prefetchBytes = 2 * 1024 * 1024
/** A partition that is resumed waits for the fetch that is under way. */
const fetchWaitMs = 200
/** The records that wait for handlers, in all tasks. Each task may exceed its share by one batch. */
const queuedBytesMax = 16 * 1024 * 1024

/**
 * Runs the tasks of one generation: restores them, reads their input, and commits. It ends at the first failure of any part, and
 * the next one begins from what is committed.
 */
export class Processing {
  readonly places: readonly TaskPlace[]
  readonly #parts: WorkerParts
  readonly #client: KafkaClient
  /** Its fetches must not wait behind the long polls of the input. */
  readonly #restoreClient: KafkaClient
  /** By the key of their input. */
  readonly #runners = new Map<string, Runner>()
  readonly #committer: Committer
  readonly #host: RunnerHost
  readonly #reader: RecordReader
  /** Their queues are full. */
  readonly #paused = new Set<Runner>()
  readonly #timers = new Set<Timer>()
  #failure: { readonly error: unknown } | undefined
  #isOver = false

  constructor(parts: WorkerParts, generation: Generation, places: readonly TaskPlace[]) {
    const { settings, client } = parts
    const { decompress } = settings.link.compression
    this.places = places
    this.#parts = parts
    this.#client = client.fork()
    this.#restoreClient = client.fork()
    this.#committer = new Committer(parts, generation, this.#runners)
    this.#host = { ...parts, backlog: this.#committer, progressed: (runner) => this.#resumeIfDue(runner) }
    const positions = places.map(({ topic, partition }) => ({ topic, partition, offset: 0 }))
    this.#reader = new RecordReader(this.#client, positions, {
      decompress,
      prefetchBytes,
      waitMs: fetchWaitMs,
    })
    for (const place of places) this.#reader.setPaused(place, true)
  }

  /** Resolves after `finish` and the last commit. Errors: all of tasks, stores and Kafka; `Stall`. */
  async run(): Promise<void> {
    const restoring = this.#guard(
      this.#parts.state.restore(this.#restoreClient, this.places, (task) => this.#start(task)),
    )
    void this.#guard(this.#read())
    this.#every(watchIntervalMs, () => this.#findEnds())
    this.#every(watchIntervalMs, this.#stallWatch())
    await this.#guard(this.#committer.run())
    this.#close()
    await restoring
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Commits what is done, after at most `handlersMs` for the handlers that are running. */
  finish(handlersMs: number): void {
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

  #start(restored: Restored): void {
    if (this.#isOver) return
    const runner = new Runner(this.#host, restored)
    const { topic, partition } = runner.place
    this.#runners.set(keyOf(runner.place), runner)
    this.#reader.seek({ topic, partition, offset: runner.offset })
    this.#reader.setPaused(runner.place, runner.hasAllInput)
    void this.#guard(runner.run())
  }

  async #read(): Promise<void> {
    const reader = this.#reader
    for await (const event of reader.undecodedEvents()) {
      if (event.kind === 'unreadable') throw event.error
      if (event.kind === 'out-of-range') {
        if (await isMissing(this.#client, event.position)) throw deletedInput(event.position)
      } else if (event.kind === 'fetched') {
        for (const position of reader.positions) {
          const runner = this.#runners.get(keyOf(position))
          if (runner === undefined || runner.hasAllInput) continue
          runner.readUpTo(position.offset)
          if (runner.hasAllInput) reader.setPaused(position, true)
        }
      } else {
        const runner = this.#runners.get(keyOf(event.records))
        await runner?.push(event.records)
        if (runner === undefined || runner.queuedBytes < queuedBytesMax / this.places.length) continue
        this.#paused.add(runner)
        reader.setPaused(runner.place, true)
      }
    }
  }

  #resumeIfDue(runner: Runner): void {
    if (runner.queuedBytes < queuedBytesMax / this.places.length / 2 && this.#paused.delete(runner))
      this.#reader.setPaused(runner.place, runner.hasAllInput)
  }

  /** The end counts open transactions, so a partition is not idle while one holds records back. */
  async #findEnds(): Promise<void> {
    const runners = [...this.#runners.values()]
    const atMs = this.#client.time.monotonicMs()
    const places = runners.map(({ place }) => place)
    const ends = await findOffsets(this.#client, places, offsetAt.end)
    for (const [i, end] of ends.entries()) runners[i]?.sawEnd(end, atMs)
  }

  /** Counts intervals, not time: a handler is not to blame if the whole process was paused. */
  #stallWatch(): () => Promise<void> {
    const { handlerTimeoutMs = handlerTimeoutMsDefault } = this.#parts.settings
    const seen = new Map<Runner, { readonly call: unknown; readonly stepCount: number; count: number }>()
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

  /** The reader goes on silently while only some leaders fail, so the failure of a chore is told. */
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
    this.#reader.stop()
    for (const runner of this.#runners.values()) runner.drop()
    for (const timer of this.#timers) timer.cancel()
    this.#client.close()
    this.#restoreClient.close()
  }
}

function deletedInput({ topic, partition, offset }: Position): QuorateError {
  const text = `partition ${partition} of ${topic} has no offset ${offset}: records were deleted before they were processed`
  return new QuorateError(
    'offset-out-of-range',
    `${text}; to go on without them, move the offset of the group forward`,
  )
}
