// Turns the rows of one queue in a backup into the entries of its restore. Only two numbers for each job stay in memory.
import { present, QuorateError } from '../../../base/util/index.ts'
import { JobChunkWriter, jobChangesIn, withoutDeleted } from '../../../etcd/backup/index.ts'
import {
  decodeChildRow,
  decodeDataRow,
  decodeJobRow,
  decodeNextRow,
  decodeNotesRow,
  decodePositionsRow,
  decodeQueueRow,
  decodeScheduleRow,
  decodeStepRow,
  type JobChild,
  type JobRow,
  type JobSchedule,
  jobState,
  type QueueRow,
  type RestoredEntry,
  type RestoredPart,
  type StepRow,
  type TopicPosition,
} from '../../../etcd/codec/index.ts'
import { chores, isOver, rowKinds, rowParts } from '../../../etcd/jobs/index.ts'
import type { JobTableRow } from '../../../etcd/mvcc/index.ts'
import { jobSeries, type Spool } from '../increments/index.ts'

export interface SavedQueue {
  readonly row: QueueRow
  readonly scheduleCount: number
  /** How far the records of its topic were copied. */
  readonly positions: readonly TopicPosition[]
  /** The number of jobs, by the state in which they were saved. */
  readonly jobCounts: readonly number[]
  /** The number of unfinished children in other queues. */
  readonly cutChildCount: number
  /** The number of unfinished jobs whose parents are in other queues. */
  readonly orphanCount: number
  /** Yields the entries to restore, the same in each call. `target` is the new name of the queue. */
  entries(target: string): Iterable<RestoredEntry>
}

const [jobsSeries, partsSeries] = [`${jobSeries}/queue/jobs`, `${jobSeries}/queue/parts`]
const noPart = { next: undefined, step: undefined, child: undefined, endsRun: false } as const

/**
 * Returns the queue `name`, or the names of all queues if it is missing. `rows` come in the order of their keys. Errors: those of
 * rows and spool.
 */
export function savedQueueIn(
  rows: Iterable<JobTableRow>,
  name: string,
  spool: Spool,
): SavedQueue | readonly string[] {
  const names: string[] = []
  let reader: QueueReader | undefined
  for (const row of rows) {
    if (row.key[0] === rowKinds.queue) {
      const queue = decodeQueueRow(row.value)
      if (queue.isObliterated || queue.restore?.isRunning === true) continue
      names.push(queue.name)
      if (queue.name === name) reader = new QueueReader(queue, spool)
    } else if (reader !== undefined) reader.add(row)
    else if (row.key[0] !== rowKinds.head) break
  }
  return reader?.finish() ?? names
}

class QueueReader implements SavedQueue {
  readonly row: QueueRow
  readonly jobCounts: number[] = Object.values(jobState).map(() => 0)
  scheduleCount = 0
  positions: readonly TopicPosition[] = []
  cutChildCount = 0
  orphanCount = 0
  readonly #spool: Spool
  readonly #writers = new Map([jobsSeries, partsSeries].map((name) => [name, new JobChunkWriter()]))
  readonly #schedules: JobSchedule[] = []
  /** The saved numbers and orders of the jobs, ascending after `finish`. A job's new number and order are its ranks in them. */
  readonly #numbers: number[] = []
  readonly #orders: number[] = []
  /** Jobs that are left out, and were about to cancel their children. */
  readonly #cancelling = new Set<number>()

  constructor(row: QueueRow, spool: Spool) {
    this.row = row
    this.#spool = spool
  }

  add(row: JobTableRow): void {
    const [kind] = row.key
    if (kind === rowKinds.job) this.#addJob(row)
    else if (kind === rowKinds.part) this.#addPart(row)
    else if (kind === rowKinds.schedule) {
      const { queue, schedule } = decodeScheduleRow(row.value)
      if (queue === this.row.number && schedule !== undefined)
        this.scheduleCount = this.#schedules.push(schedule)
    }
  }

  #addJob(row: JobTableRow): void {
    const job = decodeJobRow(row.value)
    if (job.queue !== this.row.number || job.isRemoved) {
      if (job.chore === chores.cancelChildren) this.#cancelling.add(job.number)
      return
    }
    this.#numbers.push(job.number)
    this.#orders.push(job.order)
    this.jobCounts[job.state] = (this.jobCounts[job.state] ?? 0) + 1
    // A parent is older than its children, so it has come before.
    if (!isOver(job) && job.parent !== 0 && rankIn(this.#numbers, job.parent) === 0) this.orphanCount++
    this.#keep(jobsSeries, row)
  }

  #addPart(row: JobTableRow): void {
    const { owner, part } = placeOf(row)
    if (owner === this.row.number && part === rowParts.positions)
      this.positions = decodePositionsRow(row.value).positions
    if (rankIn(this.#numbers, owner) === 0) return
    if (part === rowParts.child && this.#isCut(childIn(row))) this.cutChildCount++
    this.#keep(partsSeries, row)
  }

  #isCut(child: JobChild): boolean {
    return !isOver(child) && rankIn(this.#numbers, child.number) === 0
  }

  #keep(series: string, row: JobTableRow): void {
    const chunk = this.#writers.get(series)?.add(row)
    if (chunk !== undefined) this.#spool.append(series, chunk)
  }

  finish(): SavedQueue {
    for (const [series, writer] of this.#writers) {
      const chunk = writer.take()
      if (chunk !== undefined) this.#spool.append(series, chunk)
    }
    this.#orders.sort((one, other) => one - other)
    return this
  }

  *entries(target: string): Iterable<RestoredEntry> {
    for (const schedule of this.#schedules) yield { kind: 'schedule', schedule }
    const read = (series: string): Generator<JobTableRow, void, void> =>
      withoutDeleted(jobChangesIn(this.#spool.read(series)))
    const parts = read(partsSeries)
    let next = parts.next().value
    /** Yields the rows of one part of a job. Jobs and parts must be asked for in the order of their keys. */
    function* take(job: JobRow, wanted: number): Generator<JobTableRow, void, void> {
      for (; next !== undefined; next = parts.next().value) {
        const { owner, part } = placeOf(next)
        if (owner !== job.number || part !== wanted) return
        yield next
      }
    }
    try {
      for (const { value } of read(jobsSeries)) {
        const job = decodeJobRow(value)
        yield* this.#entriesOf(job, (part) => take(job, part), target)
      }
      if (next !== undefined)
        throw new QuorateError('data-damaged', 'a job in the backup has a part of an unknown kind')
    } finally {
      parts.return()
    }
  }

  *#entriesOf(
    job: JobRow,
    take: (part: number) => Iterable<JobTableRow>,
    target: string,
  ): Iterable<RestoredEntry> {
    const decoded = <Row>(part: number, decode: (bytes: Uint8Array) => Row): Row[] =>
      Array.from(take(part), ({ value }) => decode(value))
    const isCancelled = !isOver(job) && this.#cancelling.has(job.parent)
    const row = {
      ...job,
      number: rankIn(this.#numbers, job.number),
      order: rankIn(this.#orders, job.order),
      parent: rankIn(this.#numbers, job.parent),
      ...(job.state === jobState.running && { state: jobState.waiting }),
      ...(isCancelled && { state: jobState.cancelled, chore: chores.cancelChildren }),
    }
    const partOf = (fields: Partial<RestoredPart>): RestoredEntry => ({
      kind: 'part',
      part: { ...noPart, job: row.number, ...fields },
    })
    const [[data], [notes]] = [decoded(rowParts.data, decodeDataRow), decoded(rowParts.notes, decodeNotesRow)]
    yield { kind: 'job', job: { row, data, notes } }
    for (const next of decoded(rowParts.next, decodeNextRow)) if (!isCancelled) yield partOf({ next })
    const steps = decoded(rowParts.step, decodeStepRow).sort((one, other) => one.firstSlot - other.firstSlot)
    for (const { step } of steps) yield partOf({ step })
    for (const each of take(rowParts.child))
      yield partOf({
        child: { step: stepOfSlot(steps, each), child: this.#restoredChild(childIn(each), target) },
      })
    if (job.lock !== 0 || isCancelled) yield partOf({ endsRun: true })
  }

  #restoredChild(child: JobChild, target: string): JobChild {
    return {
      ...child,
      queue: child.queue === this.row.name ? target : child.queue,
      number: rankIn(this.#numbers, child.number),
      state: this.#isCut(child) ? jobState.cancelled : child.state,
    }
  }
}

function placeOf({ key }: JobTableRow): { readonly owner: number; readonly part: number | undefined } {
  return { owner: numberIn(key.subarray(1, 7)), part: key[7] }
}

function numberIn(bytes: Uint8Array): number {
  return bytes.reduce((number, byte) => number * 256 + byte, 0)
}

function childIn({ value }: JobTableRow): JobChild {
  return present(decodeChildRow(value).child, 'the row of a child has it')
}

function stepOfSlot(steps: readonly StepRow[], { key }: JobTableRow): string {
  const slot = numberIn(key.subarray(8))
  const row = steps.find(({ firstSlot, step }) => slot >= firstSlot && slot < firstSlot + (step?.total ?? 0))
  return present(row?.step, 'each child belongs to a step').name
}

/** Returns the place of a value among ascending ones, from 1 on, or 0 if it is not there. */
function rankIn(values: readonly number[], value: number): number {
  let [low, high] = [0, values.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((values[middle] as number) < value) low = middle + 1
    else high = middle
  }
  return values[low] === value ? low + 1 : 0
}
