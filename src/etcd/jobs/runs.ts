// Who runs what: a job is handed to a worker under a lock, and the run ends with an outcome or with its worker.
import { backoffMs } from '../../base/io/index.ts'
import { emptyBytes, present, type Steps } from '../../base/util/index.ts'
import { decodeWorkerRow, type FailRun, jobState, type RetryRules, type WorkRequest } from '../codec/index.ts'
import { conclude, setDue, tidyJob, timeAfter } from './life.ts'
import { changeJob, firstOf, limitsOf, placeLine } from './lines.ts'
import { noteFailure } from './notes.ts'
import { listOf, neverMs, ofQueue } from './places.ts'
import { nextStartMs, recentStarts, withStart } from './rates.ts'
import type { Job, JobState, JobWorker, Line, Queue } from './state.ts'

/** A job has its worker to itself for this many runs before its interruptions make it a dead letter. */
const runsAlone = 2
/** A backoff gets up to a quarter more, so that jobs which have failed together do not return together. */
const jitter = { min: 1, max: 1.25 } as const

/** Registers a worker, or gives it a new stream. Returns the number of that stream. */
export function attachWorker(state: JobState, request: WorkRequest): number {
  const queue = state.openQueue(request.queue)
  const worker =
    state.workerOf(queue, request.worker) ??
    state.workers.create({
      ...decodeWorkerRow(emptyBytes),
      number: state.next(),
      queue: queue.number,
      lease: request.worker,
    })
  worker.slots = request.slots
  worker.retries = request.retries
  worker.stream = state.next()
  saveWorker(state, worker)
  return worker.stream
}

export function saveWorker(state: JobState, worker: JobWorker): void {
  state.touch(worker.queue)
  state.eventsOf(worker.number)
  state.workers.save(worker)
}

/** Ends all runs of a worker. Unless it has left by itself, they count as interrupted. */
export function* removeWorker(state: JobState, worker: JobWorker, hasLeft: boolean): Steps<void> {
  const warnings: string[] = []
  for (const { member } of state.index.from(listOf(worker.number))) {
    const job = state.jobs.get(member)
    if (!hasLeft && job.state === jobState.running && ++job.interruptions >= rulesOf(worker).interruptions) {
      const error = `its worker died or lost the lock ${job.interruptions} times`
      noteFailure(state, job, error, '')
      job.failedStep = ''
      conclude(state, job, jobState.dead)
      warnings.push(`job ${job.id} is a dead letter: ${error}`)
    }
    releaseRun(state, job)
    yield
  }
  saveWorker(state, worker)
  state.workers.delete(worker)
  const heir = state.index.first(listOf(worker.queue, ofQueue.workers))
  if (heir !== undefined) state.eventsOf(heir.member).warnings.push(...warnings)
}

function rulesOf({ retries }: JobWorker): RetryRules {
  return present(retries, 'a worker has rules for retries')
}

/**
 * Hands out one job if it can, and then returns 0. Otherwise it returns the time at which the rate limit allows the next start,
 * or `neverMs` if that needs another command.
 */
export function startNext(state: JobState, queue: Queue): number {
  if (queue.isPaused || (queue.concurrency !== 0 && queue.runCount >= queue.concurrency)) return neverMs
  const free = state.index.first(listOf(queue.number, ofQueue.freeWorkers))
  const turn = free && state.index.first(listOf(queue.number, ofQueue.turns))
  if (free === undefined || turn === undefined) return neverMs
  queue.starts = recentStarts(queue.starts, queue.rate, state.nowMs)
  const startMs = nextStartMs(queue.starts, queue.rate)
  if (startMs !== 0) return startMs
  const line = state.lines.get(turn.member)
  // The limits for keys have changed, and this line may have its turn by the old ones.
  if (queue.lineCursor !== 0) placeLine(state, queue, line)
  if (line.rank === turn.rank) start(state, queue, line, state.workers.get(free.member))
  return 0
}

function start(state: JobState, queue: Queue, line: Line, worker: JobWorker): void {
  const { nowMs } = state
  const limits = limitsOf(queue, line)
  const job = state.jobs.get(firstOf(state, line, limits).member)
  const lock = state.next()
  queue.starts = withStart(queue.starts, queue.rate, nowMs)
  queue.runCount++
  line.starts = withStart(line.starts, limits?.rate, nowMs)
  line.turn = lock
  changeJob(state, job, () => {
    job.state = jobState.running
    job.timeMs = nowMs
    job.startMs = Math.max(job.startMs + 1, nowMs)
    job.worker = worker.number
    job.lock = lock
    job.holdsKey ||= limits?.inOrder === true
    job.isSuspect = job.interruptions > 0 && job.interruptions >= rulesOf(worker).interruptions - runsAlone
  })
  worker.runCount++
  if (job.isSuspect) worker.suspectCount++
  saveWorker(state, worker)
}

/** Frees the slot and the lock of a run. `change` gives a job that is still running its next state. */
export function endRun(state: JobState, job: Job, change?: () => void): void {
  const worker = state.workers.get(job.worker)
  worker.runCount--
  if (job.isSuspect) worker.suspectCount--
  saveWorker(state, worker)
  state.touch(job.queue).runCount--
  changeJob(state, job, () => {
    job.worker = 0
    job.lock = 0
    job.isSuspect = false
    if (job.state === jobState.running) present(change, 'a job that loses its run gets another state')()
  })
  tidyJob(state, job)
}

/** Ends a run, and returns its job to its old place without using up an attempt. */
export function releaseRun(state: JobState, job: Job): void {
  endRun(state, job, () => {
    job.state = jobState.waiting
    job.timeMs = state.nowMs
  })
}

/**
 * Finishes a job, even a cancelled one, because its handler has done the work. A parent has then been told of the cancellation
 * already, and keeps that outcome.
 */
export function finishJob(state: JobState, job: Job, result: string | undefined): void {
  if (job.state === jobState.finished) return
  if (job.state === jobState.cancelled) job.parent = 0
  job.result = result
  conclude(state, job, jobState.finished)
}

/** Ends a run that has failed, with a retry or a dead letter. Returns the state of the job afterwards. */
export function failRun(state: JobState, job: Job, failure: FailRun): number {
  const rules = rulesOf(state.workers.get(job.worker))
  const dueMs = timeAfter(state, failure.delayMs ?? retryDelayMs(job, rules))
  if (job.state === jobState.running) {
    noteFailure(state, job, failure.error || 'the handler has thrown', failure.stack)
    if (!failure.keepsAttempt) job.failures++
    const isLast =
      !failure.keepsAttempt && job.failures - job.forgivenFailures >= (job.attempts || rules.attempts)
    if (isLast || failure.isPermanent) {
      job.failedStep = failure.step
      conclude(state, job, jobState.dead)
    }
  }
  endRun(state, job, () => setDue(state, job, dueMs))
  return job.isRemoved && job.state === jobState.dead ? jobState.cancelled : job.state
}

/** Returns the wait before a retry, which doubles with each failure. Its jitter comes from the lock, which all replicas know. */
function retryDelayMs(job: Job, rules: RetryRules): number {
  const firstMs = job.backoffMs ?? rules.backoffMs
  const maxMs = job.backoffMsMax ?? Math.max(rules.backoffMsMax, job.backoffMs ?? 0)
  const random = (Math.imul(job.lock, 0x9e3779b1) >>> 0) / 2 ** 32
  const delayMs = backoffMs({ firstMs, maxMs, jitter }, job.failures - job.forgivenFailures, random)
  return Math.ceil(Math.min(delayMs, maxMs))
}
