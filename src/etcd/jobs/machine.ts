import { isSteps, type Steps } from '../../base/util/index.ts'
import type { JobError, JobResult, JobsCommand, JobTask } from '../codec/index.ts'
import { settle } from './background.ts'
import { continuesPositions, copyJob, movePositions } from './copies.ts'
import {
  checkNotRestoring,
  checkOperation,
  checkQueueCount,
  configure,
  growthOf,
  growthOfJob,
  isExpected,
  performOperation,
  unchanged,
} from './operations.ts'
import { JobReads } from './reads.ts'
import { refusal } from './refusal.ts'
import { checkRestore, growthOfEntry, restoreQueue } from './restores.ts'
import { type JobTable, rowKinds } from './rows.ts'
import { attachWorker, removeWorker, saveWorker } from './runs.ts'
import { addOccurrences, putSchedule } from './schedules.ts'
import { type JobEvents, JobState } from './state.ts'

const operationsPerStep = 32
const rowsPerSlice = 1_024

export interface JobMachineOptions {
  readonly table: JobTable
  /** Seeds the hashes of the index. It should be secret, and may differ between replicas. */
  readonly hashSeed: number
  hasLease(id: bigint): boolean
}

/** Runs the transaction of keys that belongs to a command. Returns whether its compares held, so that it has made its changes. */
export type KeysPart = () => Steps<boolean>

/** The state machine of all job queues. The state machine of the keys drives it, and lends it a table. */
export class JobMachine {
  readonly reads: JobReads
  /** Whether a command has run since the last `takeEvents`. */
  hasEvents = false
  readonly #state: JobState
  readonly #hasLease: (id: bigint) => boolean

  constructor({ table, hashSeed, hasLease }: JobMachineOptions) {
    this.#state = new JobState(table, hashSeed)
    this.#hasLease = hasLease
    this.reads = new JobReads(this.#state)
  }

  /**
   * Returns a result for each operation, and then one for the task. Without `keys`, each is refused or performed on its own. With
   * them, the command is a transaction: if that changes nothing, there is no result, or only that of the first refusal.
   */
  *apply(command: JobsCommand, timeMs: number, keys?: KeysPart): Steps<JobResult[]> {
    const state = this.#state
    state.begin(timeMs)
    const results = yield* keys === undefined ? this.#performEach(command) : this.#performAll(command, keys)
    yield* settle(state, command.operations.length === 0 && command.task === undefined)
    state.commit()
    this.hasEvents = true
    return results
  }

  /** Removes the workers of a lease that has ended. Their runs count as interrupted. */
  *endLease(lease: bigint, timeMs: number): Steps<void> {
    const state = this.#state
    const id = BigInt.asIntN(64, lease)
    if (state.workersOfLease(id).length === 0) return
    state.begin(timeMs)
    for (const worker of state.workersOfLease(id)) yield* removeWorker(state, worker, false)
    yield* settle(state, false)
    state.commit()
    this.hasEvents = true
  }

  /** Returns what the commands since the last call have changed. */
  takeEvents(): JobEvents {
    this.hasEvents = false
    return this.#state.takeEvents()
  }

  /** Rebuilds the index from the table, in slices. */
  *load(): Steps<void> {
    const state = this.#state
    state.clear()
    const end = Uint8Array.of(rowKinds.part)
    for (let first: Uint8Array | undefined = Uint8Array.of(rowKinds.head); first !== undefined;) {
      const range = { first, end }
      let left = rowsPerSlice
      first = undefined
      state.rows.table.scan(range, (key, value) => {
        if (left-- === 0) first = key.slice()
        else state.load(key, value)
        return first === undefined
      })
      if (first !== undefined) yield
    }
  }

  /** Forgets everything, before a snapshot replaces the table. */
  clear(): void {
    this.#state.clear()
  }

  /** Takes in a row of a snapshot, which the caller has stored. */
  restore(key: Uint8Array, value: Uint8Array): void {
    this.#state.load(key, value)
  }

  *#performEach({ operations, refusals, task, bytesMax }: JobsCommand): Steps<JobResult[]> {
    const state = this.#state
    const results: JobResult[] = []
    // Rows count when the command writes them, at its end.
    let roomBytes = bytesMax - state.rows.usedBytes
    let refusedCount = 0
    for (const operation of operations) {
      const bytes = growthOf(operation)
      const error =
        operation.kind === 'none'
          ? refusals[refusedCount++]
          : (checkOperation(state, operation, false) ?? checkRoom(bytes, roomBytes, bytesMax))
      if (error === undefined) roomBytes -= bytes
      const result = error === undefined ? performOperation(state, operation, false) : { ...unchanged, error }
      if (results.push(isSteps(result) ? yield* result : result) % operationsPerStep === 0) yield
    }
    if (task === undefined) return results
    const error = this.#checkTask(task, bytesMax)
    const isDue = error === undefined && (task.kind !== 'copy' || continuesPositions(state, task.copy))
    return [...results, isDue ? yield* this.#performTask(task) : { ...unchanged, error }]
  }

  *#performAll({ operations, task, bytesMax }: JobsCommand, keys: KeysPart): Steps<JobResult[]> {
    const state = this.#state
    const bytes = operations.reduce((sum, operation) => sum + growthOf(operation), 0)
    let error = checkRoom(bytes, bytesMax - state.rows.usedBytes, bytesMax) ?? this.#checkTask(task, bytesMax)
    for (const operation of operations) error ??= checkOperation(state, operation, true)
    if (error !== undefined) return [{ ...unchanged, error }]
    const holds =
      operations.every((operation) => isExpected(state, operation)) &&
      (task?.kind !== 'copy' || continuesPositions(state, task.copy))
    if (!holds || !(yield* keys())) return []
    const results: JobResult[] = []
    for (const operation of operations) {
      const result = performOperation(state, operation, true)
      if (results.push(isSteps(result) ? yield* result : result) % operationsPerStep === 0) yield
    }
    return task === undefined ? results : [...results, yield* this.#performTask(task)]
  }

  #checkTask(task: JobTask | undefined, bytesMax: number): JobError | undefined {
    const state = this.#state
    if (task?.kind === 'attach')
      return this.#hasLease(task.attach.worker)
        ? checkQueueCount(state, task.attach.queue)
        : refusal('lease-not-found', 'the lease of this worker does not exist')
    if (task?.kind === 'restore') {
      const bytes = task.restore.entries.reduce((sum, entry) => sum + growthOfEntry(entry), 0)
      return checkRestore(state, task.restore) ?? checkRoom(bytes, bytesMax - state.rows.usedBytes, bytesMax)
    }
    if (task?.kind !== 'copy') return undefined
    const bytes = task.copy.jobs.reduce((sum, { job }) => sum + growthOfJob(job), 0)
    return (
      checkNotRestoring(state.queueNamed(task.copy.queue)) ??
      checkRoom(bytes, bytesMax - state.rows.usedBytes, bytesMax)
    )
  }

  *#performTask(task: JobTask): Steps<JobResult> {
    const state = this.#state
    if (task.kind === 'attach')
      return { ...unchanged, changed: true, count: attachWorker(state, task.attach) }
    if (task.kind === 'restore') yield* restoreQueue(state, task.restore)
    if (task.kind === 'occur') addOccurrences(state, task.occur)
    if (task.kind === 'detach') {
      const { queue, worker: lease, lock: stream } = task.detach
      const worker = state.workerOf(state.queueNamed(queue), lease)
      if (worker?.stream !== stream) return unchanged
      worker.stream = 0
      saveWorker(state, worker)
    }
    if (task.kind === 'copy') {
      const { jobs, positions, settings, schedules, endsMigration } = task.copy
      const queue = state.openQueue(task.copy.queue)
      if (settings !== undefined) configure(queue, settings)
      for (const schedule of schedules) putSchedule(state, queue, schedule)
      for (const [at, job] of jobs.entries()) {
        copyJob(state, queue, job)
        if (at % operationsPerStep === 0) yield
      }
      movePositions(state, queue, positions)
      queue.isMigrated ||= endsMigration
    }
    return { ...unchanged, changed: true }
  }
}

/**
 * Refuses `bytes` that do not fit into the quota. `bytesMax` is 0 while the node that has taken the request is short of disk
 * space or memory.
 */
function checkRoom(bytes: number, roomBytes: number, bytesMax: number): JobError | undefined {
  if (bytes === 0 || bytes <= roomBytes) return undefined
  const cause =
    bytesMax === 0
      ? 'the cluster is short of disk space or memory'
      : `jobs have used up their quota of ${bytesMax} bytes (--jobs-quota-bytes)`
  return refusal('disk-full', `${cause}; run or drain jobs, or shorten their keepMs`)
}
