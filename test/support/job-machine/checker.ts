// What job queues promise, checked on their rows alone and by plain search. It shares no code with the state machine.
import assert from 'node:assert/strict'
import {
  type JobRate,
  type JobRow,
  jobState,
  type QueueRow,
  stepKind,
} from '../../../src/etcd/codec/index.ts'
import type { JobRows } from './rows.ts'

const isOver = ({ state }: { readonly state: number }): boolean => state >= jobState.finished
const urgencyOf = ({ priority }: JobRow): number => [1, 0, 2][priority] as number
const count = <Item>(items: Iterable<Item>, matches: (item: Item) => boolean): number =>
  [...items].filter(matches).length

/** Checks that the rows agree with each other. */
export function checkRows(rows: JobRows): void {
  const jobs = [...rows.jobs.values()]
  const runs = jobs.filter(({ lock }) => lock !== 0)
  assert.equal(new Set(runs.map(({ lock }) => lock)).size, runs.length, 'no two runs have one lock')
  for (const owner of rows.owners)
    assert.ok(rows.jobs.has(owner) || rows.queues.has(owner), 'each part has its owner')
  for (const job of jobs) {
    assert.ok(rows.queues.has(job.queue))
    assert.equal(job.lock !== 0, rows.workers.has(job.worker), 'each run has a worker')
    assert.ok(job.state === jobState.running ? job.lock !== 0 : job.lock === 0 || isOver(job))
    if (!job.isRemoved)
      assert.equal(
        job.stepCount,
        count(rows.steps, (step) => step.job === job.number),
      )
  }
  for (const queue of rows.queues.values()) {
    assert.equal(
      queue.runCount,
      count(runs, (job) => job.queue === queue.number),
    )
    const ids = rows.jobsOf(queue.number).flatMap((job) => (job.isUnlisted ? [] : job.id))
    assert.equal(new Set(ids).size, ids.length, 'an id names one job')
  }
  for (const worker of rows.workers.values())
    assert.equal(
      worker.runCount,
      count(runs, (job) => job.worker === worker.number),
    )
  for (const line of rows.lines.values()) {
    const ofLine = rows.jobsOf(line.queue).filter((job) => job.key === line.key)
    assert.equal(
      line.runCount,
      count(ofLine, (job) => job.lock !== 0),
    )
    assert.equal(
      line.waitingCount,
      count(ofLine, (job) => job.state === jobState.waiting),
    )
  }
  for (const { job, step, firstSlot } of rows.steps) {
    if (step.kind !== stepKind.children || rows.jobs.get(job)?.isRemoved) continue
    const children = rows.children.filter(
      ({ parent, slot }) => parent === job && slot >= firstSlot && slot < firstSlot + step.total,
    )
    assert.equal(children.length, step.added)
    assert.equal(
      count(children, ({ child }) => isOver(child)),
      step.ended,
    )
    assert.equal(step.isDone, step.ended === step.total)
    for (const { child } of children) {
      const row = rows.jobs.get(child.number)
      assert.ok(
        isOver(child) || (row !== undefined && !isOver(row) && !row.isRemoved),
        'a parent learns of each end',
      )
    }
  }
}

/** Follows the starts of jobs from one command to the next. */
export class StartChecker {
  /** The times of the starts under the present rate limit of a queue, or of a key. */
  readonly #starts = new Map<string, { readonly rate: string; readonly times: number[] }>()
  #lastLock = 0
  startCount = 0

  /** Checks the runs that a command has begun. */
  checkStarts(rows: JobRows, nowMs: number): void {
    for (const queue of rows.queues.values())
      for (const line of rows.lines.values()) if (line.queue === queue.number) this.#timesOf(queue, line.key)
    for (const queue of rows.queues.values()) this.#timesOf(queue, undefined)
    const started = [...rows.jobs.values()]
      .filter(({ lock }) => lock > this.#lastLock)
      .sort((one, other) => one.lock - other.lock)
    for (const job of started) {
      const queue = rows.queues.get(job.queue) as QueueRow
      const worker = rows.workers.get(job.worker)
      const others = rows.jobsOf(job.queue).filter((other) => other !== job)
      assert.ok(job.dueMs <= nowMs, 'no job starts before its time')
      assert.ok(
        worker !== undefined && worker.stream !== 0 && worker.runCount <= worker.slots,
        'its worker has a free slot',
      )
      assert.ok(
        !queue.isPaused && (queue.concurrency === 0 || queue.runCount <= queue.concurrency),
        'its queue has room',
      )
      assert.ok(this.#keyHasRoom(queue, job, others), 'its key has room')
      const isInOrder = queue.keys?.inOrder === true && job.key !== ''
      for (const other of others.filter(({ state, key }) => state === jobState.waiting && key === job.key)) {
        const lead = isInOrder ? 0 : urgencyOf(other) - urgencyOf(job)
        assert.ok((lead || other.order - job.order) > 0, 'it is the first of its key')
      }
      for (const key of [undefined, job.key]) {
        assert.ok(this.#rateHasRoom(queue, key, nowMs), 'its rate limit has room')
        this.#timesOf(queue, key).push(nowMs)
      }
      this.#lastLock = job.lock
      this.startCount++
    }
  }

  /** Checks a state in which no work is due: every job that could start has started, and every wait that is over has ended. */
  checkIdle(rows: JobRows, nowMs: number): void {
    for (const queue of rows.queues.values()) {
      const jobs = rows.jobsOf(queue.number)
      const hasWorker = rows.workers
        .values()
        .some(
          (one) =>
            one.queue === queue.number &&
            one.stream !== 0 &&
            one.runCount < one.slots &&
            one.suspectCount === 0,
        )
      const isOpen =
        hasWorker && !queue.isPaused && (queue.concurrency === 0 || queue.runCount < queue.concurrency)
      for (const job of jobs) {
        const isTimed = job.state === jobState.delayed || (job.state === jobState.sleeping && job.dueMs !== 0)
        assert.ok(!isTimed || job.dueMs > nowMs, 'no time has passed unnoticed')
        if (job.state !== jobState.waiting || !isOpen) continue
        // Starts under an earlier limit may still count, so only a window without any start must have room.
        const isLimited = [undefined, job.key].some(
          (key) => rateOf(queue, key) !== undefined && this.#isRecent(rows, queue, key, nowMs),
        )
        assert.ok(
          isLimited ||
            !this.#keyHasRoom(
              queue,
              job,
              jobs.filter((other) => other !== job),
            ),
          `job ${job.id} could start`,
        )
      }
    }
  }

  #keyHasRoom({ keys }: QueueRow, job: JobRow, others: readonly JobRow[]): boolean {
    if (keys === undefined || job.key === '') return true
    const ofKey = others.filter(({ key }) => key === job.key)
    const runCount = count(ofKey, ({ lock }) => lock !== 0)
    if (keys.inOrder)
      return runCount === 0 && !ofKey.some(({ holdsKey, state }) => holdsKey && state !== jobState.waiting)
    return keys.concurrency === 0 || runCount < keys.concurrency
  }

  #rateHasRoom(queue: QueueRow, key: string | undefined, nowMs: number): boolean {
    const rate = rateOf(queue, key)
    return (
      rate === undefined ||
      count(this.#timesOf(queue, key), (timeMs) => timeMs + rate.perMs > nowMs) < rate.count
    )
  }

  #isRecent(rows: JobRows, queue: QueueRow, key: string | undefined, nowMs: number): boolean {
    const { count: countMax, perMs } = rateOf(queue, key) as JobRate
    const { starts } =
      key === undefined
        ? queue
        : (rows.lines.values().find((line) => line.queue === queue.number && line.key === key) ?? {
            starts: [],
          })
    return (
      starts.reduce((sum, start) => sum + (start.timeMs + perMs > nowMs ? start.count : 0), 0) >= countMax
    )
  }

  /** An undefined key stands for the whole queue. */
  #timesOf(queue: QueueRow, key: string | undefined): number[] {
    const [name, rate] = [`${queue.number} ${key}`, JSON.stringify([rateOf(queue, key)])]
    if (this.#starts.get(name)?.rate !== rate) this.#starts.set(name, { rate, times: [] })
    return this.#starts.get(name)?.times ?? []
  }
}

function rateOf(queue: QueueRow, key: string | undefined): JobRate | undefined {
  if (key === undefined) return queue.rate
  return key === '' ? undefined : queue.keys?.rate
}
