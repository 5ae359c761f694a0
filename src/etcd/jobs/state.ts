import { assert, emptyBytes } from '../../base/util/index.ts'
import {
  decodeHeadRow,
  decodeJobRow,
  decodeLineRow,
  decodeQueueRow,
  decodeScheduleRow,
  decodeWorkerRow,
  encodeHeadRow,
  encodeJobRow,
  encodeLineRow,
  encodeQueueRow,
  encodeScheduleRow,
  encodeWorkerRow,
  type JobName,
  type JobRow,
  jobState,
  type LineRow,
  type QueueRow,
  type RunId,
  type ScheduleRow,
  type WorkerRow,
} from '../codec/index.ts'
import { Entities, type Mutable } from './entities.ts'
import {
  counterEnd,
  type Hash,
  listOf,
  lists,
  ofQueue,
  placesOfJob,
  placesOfLine,
  placesOfQueue,
  placesOfSchedule,
  placesOfWorker,
  rankOfLease,
  seededHash,
} from './places.ts'
import { type JobTable, Rows, rowKey, rowKinds } from './rows.ts'
import { TupleSet } from './tuple-set.ts'

export type Queue = Mutable<QueueRow>
export type JobWorker = Mutable<WorkerRow>
export type Line = Mutable<LineRow>
export type Job = Mutable<JobRow>

/** What one command has changed, for the streams of clients. */
export interface JobEvents {
  /** Jobs whose status may have changed. */
  readonly jobs: JobName[]
  /** By the number of each worker that has changed: its runs that were cancelled, and what it should report. */
  readonly workers: Map<number, { readonly cancelled: RunId[]; readonly warnings: string[] }>
}

const headKey = rowKey(rowKinds.head, 0)

/** The rows of all queues with their index, and how to find one. The rules are in the other files. */
export class JobState {
  readonly index: TupleSet = new TupleSet()
  readonly rows: Rows
  readonly queues: Entities<QueueRow>
  readonly workers: Entities<WorkerRow>
  readonly lines: Entities<LineRow>
  readonly schedules: Entities<ScheduleRow>
  readonly jobs: Entities<JobRow>
  /** The time of the command that is applied. */
  nowMs = 0
  events: JobEvents = { jobs: [], workers: new Map() }
  /** The queues that the command has changed. It ends by handing out their jobs. */
  readonly touched: Set<Queue> = new Set()
  readonly #hash: Hash
  readonly #byKind: ReadonlyMap<number, Pick<Entities<never>, 'load' | 'begin' | 'commit' | 'abandon'>>
  /** Gives numbers to rows, and their order to jobs, turns, locks and streams. */
  #counter = 0
  #storedHead: { readonly counter: number; readonly usedBytes: number; readonly row?: Uint8Array } = {
    counter: 0,
    usedBytes: 0,
  }

  constructor(table: JobTable, hashSeed: number) {
    const hash = seededHash(hashSeed)
    this.#hash = hash
    this.rows = new Rows(table)
    const entities = <Row extends { readonly number: number }>(
      kind: number,
      decode: (bytes: Uint8Array) => Row,
      encode: (row: Row) => Uint8Array,
      placesOf: (row: Row, hash: Hash) => number[],
    ): Entities<Row> =>
      new Entities({ kind, decode, encode, placesOf: (row) => placesOf(row, hash) }, this.rows, this.index)
    this.queues = entities(rowKinds.queue, decodeQueueRow, encodeQueueRow, placesOfQueue)
    this.workers = entities(rowKinds.worker, decodeWorkerRow, encodeWorkerRow, placesOfWorker)
    this.lines = entities(rowKinds.line, decodeLineRow, encodeLineRow, placesOfLine)
    this.schedules = entities(rowKinds.schedule, decodeScheduleRow, encodeScheduleRow, placesOfSchedule)
    this.jobs = entities(rowKinds.job, decodeJobRow, encodeJobRow, placesOfJob)
    this.#byKind = new Map<number, Pick<Entities<never>, 'load' | 'begin' | 'commit' | 'abandon'>>([
      [rowKinds.queue, this.queues],
      [rowKinds.worker, this.workers],
      [rowKinds.line, this.lines],
      [rowKinds.schedule, this.schedules],
      [rowKinds.job, this.jobs],
    ])
  }

  // ---- commands and stored rows ---------------------------------------------------------------------------

  begin(nowMs: number): void {
    this.nowMs = Math.floor(nowMs)
    for (const entities of this.#byKind.values()) entities.begin()
  }

  commit(): void {
    for (const entities of this.#byKind.values()) entities.commit()
    this.touched.clear()
    const head = { counter: this.#counter, usedBytes: this.rows.usedBytes }
    const stored = this.#storedHead
    if (head.counter === stored.counter && head.usedBytes === stored.usedBytes) return
    const row = encodeHeadRow(head)
    this.rows.table.put(headKey, row, stored.row)
    this.#storedHead = { ...head, row }
  }

  takeEvents(): JobEvents {
    const { events } = this
    this.events = { jobs: [], workers: new Map() }
    return events
  }

  /** Takes in a row of the store or of a snapshot, in any order. The value is borrowed. */
  load(key: Uint8Array, value: Uint8Array): void {
    if (key[0] === rowKinds.head) {
      const head = decodeHeadRow(value)
      this.#storedHead = { ...head, row: encodeHeadRow(head) }
      this.#counter = head.counter
      this.rows.usedBytes = head.usedBytes
    } else this.#byKind.get(key[0] as number)?.load(value)
  }

  clear(): void {
    for (const entities of this.#byKind.values()) entities.abandon()
    this.index.clear()
    this.touched.clear()
    this.takeEvents()
    this.#storedHead = { counter: 0, usedBytes: 0 }
    this.#counter = 0
    this.rows.usedBytes = 0
  }

  next(): number {
    assert(this.#counter + 1 < counterEnd, 'the counter of jobs has room')
    return ++this.#counter
  }

  hasNumbers(count: number): boolean {
    return this.#counter + count < counterEnd
  }

  /** Takes `count` values of the counter, and returns the one before them. */
  reserve(count: number): number {
    assert(this.hasNumbers(count), 'the counter of jobs has room')
    this.#counter += count
    return this.#counter - count
  }

  /** Returns a queue that the command is about to change. */
  touch(number: number): Queue {
    const queue = this.queues.get(number)
    this.touched.add(queue)
    return queue
  }

  eventsOf(worker: number): { readonly cancelled: RunId[]; readonly warnings: string[] } {
    const events = this.events.workers.get(worker) ?? { cancelled: [], warnings: [] }
    this.events.workers.set(worker, events)
    return events
  }

  // ---- lookups --------------------------------------------------------------------------------------------

  queueNamed(name: string): Queue | undefined {
    return this.queues.lookUp(lists.queues, this.#hash(name), (queue) => queue.name === name)
  }

  /** Returns the queue of this name, and creates it if there is none. */
  openQueue(name: string): Queue {
    const found = this.queueNamed(name)
    if (found !== undefined) return this.touch(found.number)
    const queue = this.queues.create({ ...decodeQueueRow(emptyBytes), number: this.next(), name })
    this.queues.save(queue)
    return this.touch(queue.number)
  }

  /** Returns the job with this id, even if its status has expired. */
  jobWithId(queue: Queue | undefined, id: string): Job | undefined {
    return (
      queue && this.jobs.lookUp(listOf(queue.number, ofQueue.ids), this.#hash(id), (job) => job.id === id)
    )
  }

  jobNumbered(queue: Queue | undefined, number: number): Job | undefined {
    const job = number > 0 && number < counterEnd ? this.jobs.find(number) : undefined
    return job?.queue === queue?.number && job?.isRemoved === false ? job : undefined
  }

  workerOf(queue: Queue | undefined, lease: bigint): JobWorker | undefined {
    const list = listOf(queue?.number ?? 0, ofQueue.workers)
    return queue && this.workers.lookUp(list, rankOfLease(lease), (worker) => worker.lease === lease)
  }

  /** The workers that a lease keeps alive: one for each queue. */
  workersOfLease(lease: bigint): JobWorker[] {
    const workers: JobWorker[] = []
    for (const { rank, member } of this.index.from(lists.workers, rankOfLease(lease))) {
      if (rank !== rankOfLease(lease)) break
      workers.push(this.workers.get(member))
    }
    return workers.filter((worker) => worker.lease === lease)
  }

  /** Returns the job of a run that still has its lock. */
  jobOfRun(run: RunId | undefined): Job | undefined {
    const worker = run && this.workerOf(this.queueNamed(run.queue), run.worker)
    return run && worker && this.jobs.lookUp(listOf(worker.number), run.lock, () => true)
  }

  lineOf(queue: Queue, key: string): Line | undefined {
    return this.lines.lookUp(listOf(queue.number, ofQueue.keys), this.#hash(key), (line) => line.key === key)
  }

  scheduleNamed(queue: Queue | undefined, name: string): Mutable<ScheduleRow> | undefined {
    const list = listOf(queue?.number ?? 0, ofQueue.scheduleNames)
    return queue && this.schedules.lookUp(list, this.#hash(name), ({ schedule }) => schedule?.name === name)
  }
}

/** Whether a job has finished, was cancelled or is a dead letter. */
export function isOver({ state }: Pick<JobRow, 'state'>): boolean {
  return state >= jobState.finished
}

/** Returns the job unless its status has expired. Such a job counts as missing even before a command has removed it. */
export function unlessExpired(job: Job | undefined, nowMs: number): Job | undefined {
  const isKept = job === undefined || !isOver(job) || job.state === jobState.dead || job.hasNext
  return isKept || job.timeMs + job.keepMs > nowMs ? job : undefined
}
