import { AsyncLocalStorage } from 'node:async_hooks'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type JobChild,
  type JobOperation,
  type JobRun,
  type JobStep,
  type JobWait,
  type RecordStep,
  stepKind,
} from '../../etcd/codec/index.ts'
import { growthOfJob, jobLimits } from '../../etcd/jobs/index.ts'
import { booleanValue, invalid, optional, readFields } from '../arguments/index.ts'
import { traceSend } from '../tracing/index.ts'
import type { ChildOutcome, TransactionKeys } from './contract.ts'
import { errorOfRecord, recordOfError } from './errors.ts'
import { type CheckedJob, checkedJobs, type Queue, queues, traced } from './new-jobs.ts'
import { callable, delay, jsonOf, shortText, timeout } from './options.ts'
import { parsed, resultOf, stateNames } from './shown.ts'
import { type CallState, StepOrder } from './step-order.ts'

/** Limits the children that one operation adds. */
const childBatch = { countMax: 250, bytesMax: 512 * 1024 } as const
const kindWords = ['a step', 'a sleep', 'an event', 'children']
/** The steps of the run whose step is executing. */
const insideStep = new AsyncLocalStorage<Steps>()

/** What the steps need of their run. */
export interface StepHost {
  readonly queue: Queue
  readonly message: JobRun
  /** Whether the worker has given up the run, because it stops. */
  readonly isAbandoned: boolean
  /** Throws if the run is over, or its job is. */
  requireLock(): void
  /** Runs `work` as a transaction that also has the operation for its result. */
  transact<Result>(
    work: (keys: TransactionKeys) => Promise<Result>,
    operationOf: (result: Result) => JobOperation,
  ): Promise<Result>
  /** Writes an operation that carries the lock of the run. */
  write(operation: JobOperation): Promise<void>
  /** Resolves with a page of the children of a step, from the index `first` on. */
  readChildren(step: string, first: number): Promise<readonly JobChild[]>
  /** Whether the cluster has failed one of these calls with this error. False for what the handler's own work has thrown. */
  isClusterError(error: unknown): boolean
  /** Ends the run. The job sleeps until one of these is done, and its handler then runs again from its start. */
  suspend(waits: readonly JobWait[]): void
  /** Ends the run as if its handler had thrown. */
  fail(error: unknown): void
}

/** The steps of one run. A recorded step has its outcome without running. A wait that is not done ends the run. */
export class Steps {
  readonly order: StepOrder
  readonly #host: StepHost
  readonly #recorded: ReadonlyMap<string, JobStep>
  readonly #usedNames = new Set<string>()
  /** The errors that a retry would get again, each with the name of its step. */
  readonly #permanentErrors = new Map<unknown, string>()
  /** What the work of a step has thrown, by the copy that the handler has got. */
  readonly #thrown = new Map<unknown, unknown>()
  /** The failed steps that the handler has been told of, and that are not recorded. */
  readonly #failed: { readonly name: string; readonly error: unknown }[] = []
  #recordingFailures: Promise<unknown> | undefined

  constructor(host: StepHost) {
    this.#host = host
    this.#recorded = new Map(host.message.steps.map((step) => [step.name, step]))
    this.order = new StepOrder(host.queue.client.link.time, (waits) => this.#suspend(waits))
  }

  /** Returns what is behind an error that has left the handler. With `step`, a retry would fail in the same way. */
  causeOf(error: unknown): { readonly error: unknown; readonly step: string | undefined } {
    const step = this.#permanentErrors.get(error)
    if (!this.#thrown.has(error)) return { error, step }
    const cause = this.causeOf(this.#thrown.get(error))
    return { error: cause.error, step: step ?? cause.step }
  }

  step(name: string, work: () => unknown): Promise<unknown> {
    return this.#step('step', name, work, async () => {
      const step = this.#recordOf(name, await insideStep.run(this, work))
      await this.#orEndRun(this.#host.write({ kind: 'step', step }))
      return step
    })
  }

  commitStep(name: string, work: (keys: TransactionKeys) => Promise<unknown>): Promise<unknown> {
    const recordOf = async (keys: TransactionKeys): Promise<RecordStep> =>
      this.#recordOf(name, await insideStep.run(this, work, keys))
    return this.#step('commitStep', name, work, () =>
      this.#orEndRun(this.#host.transact(recordOf, (step) => ({ kind: 'step', step }))),
    )
  }

  /**
   * Runs a step unless it is recorded. The first run gets the same copy of its value or error as the later ones, so that all take
   * the same path.
   */
  #step(call: string, name: string, work: unknown, record: () => Promise<RecordStep>): Promise<unknown> {
    const progress = async (): Promise<CallState<unknown>> => {
      callable(work, `${call}: the function`)
      const recorded = this.#claim(call, name, stepKind.value)
      if (recorded !== undefined) return { recorded, outcome: () => this.#outcomeOf(recorded) }
      if (this.#recordingFailures !== undefined) await this.#recordingFailures
      try {
        const { value } = await record()
        return { outcome: () => parsed(value) }
      } catch (thrown) {
        const error = errorOfRecord(recordOfError(thrown))
        this.#thrown.set(error, thrown)
        throw error
      }
    }
    return this.order.add(progress, (error) => {
      if (this.#thrown.has(error)) this.#failed.push({ name, error })
    })
  }

  /**
   * Ends the run if the cluster fails this call, and then never settles. A handler that caught such an error would compensate a
   * step that may have happened. The next run learns whether it has.
   */
  #orEndRun<Result>(call: Promise<Result>): Promise<Result> {
    return call.catch((error: unknown) => {
      if (!this.#host.isClusterError(error)) throw error
      this.#host.fail(error)
      return new Promise<never>(() => undefined)
    })
  }

  #outcomeOf({ name, value, isFailed }: JobStep): unknown {
    if (!isFailed) return parsed(value)
    const error = errorOfRecord(value ?? '{}')
    this.#permanentErrors.set(error, name)
    throw error
  }

  #recordOf(name: string, given: unknown): RecordStep {
    try {
      const value = jsonOf(given, `the value of the step ${name}`, jobLimits.valueBytes)
      return { run: this.#host.message.run, name, value, isFailed: false }
    } catch (error) {
      // A retry would repeat the work, and end in the same way.
      this.#permanentErrors.set(error, '')
      throw error
    }
  }

  /** Records the errors of steps that the handler has caught. It has acted on them, so later runs must get them too. */
  #recordFailures(): void {
    for (const { name, error } of this.#failed.splice(0)) {
      this.#permanentErrors.set(error, name)
      const step = { run: this.#host.message.run, name, value: recordOfError(error), isFailed: true }
      const writing = this.#orEndRun(this.#host.write({ kind: 'step', step }))
      const all = Promise.all([this.#recordingFailures, writing])
      this.#recordingFailures = all
      // The run fails if the record does.
      void this.order.add(() => all.then(() => ({ outcome: () => undefined })))
    }
  }

  #suspend(waits: readonly JobWait[]): void {
    if (this.#failed.length > 0 && !this.#host.isAbandoned) this.#recordFailures()
    // A job that slept without these records would take another path afterwards.
    else if (this.#recordingFailures === undefined) this.#host.suspend(waits)
    else
      this.#recordingFailures.then(
        () => this.#host.suspend(waits),
        (error: unknown) => this.#host.fail(error),
      )
  }

  sleep(name: string, givenMs: number): Promise<unknown> {
    return this.order.add(async () =>
      this.#wait('sleep', { name, kind: stepKind.sleep, delayMs: delay(givenMs, 'sleep: the time') }),
    )
  }

  waitForEvent(name: string, options: unknown): Promise<unknown> {
    return this.order.add(async () => {
      const { timeoutMs } = readFields('waitForEvent', options, { timeoutMs: optional(timeout) })
      const delayMs = timeoutMs === Number.POSITIVE_INFINITY ? undefined : timeoutMs && Math.ceil(timeoutMs)
      return this.#wait('waitForEvent', { name, kind: stepKind.event, delayMs })
    })
  }

  #wait(call: string, wait: JobWait): CallState<unknown> {
    const recorded = this.#claim(call, wait.name, wait.kind)
    return recorded?.isDone ? { recorded, outcome: () => parsed(recorded.value) } : { wait }
  }

  children(name: string, given: object, jobs: unknown, options: unknown): Promise<unknown[]> {
    return this.order.add(async (): Promise<CallState<unknown[]>> => {
      const { settled } = readFields('children', options, { settled: booleanValue })
      const queue = queues.get(given)
      if (queue?.client !== this.#host.queue.client)
        throw invalid('children needs a result of jobs() of the same node or client as its second argument')
      const recorded = this.#claim('children', name, stepKind.children)
      if (recorded === undefined || recorded.added < recorded.total) {
        const checked = checkedJobs(queue, 'children', jobs)
        if (this.#recordingFailures !== undefined) await this.#recordingFailures
        await this.#orEndRun(this.#addChildren(name, queue, checked, recorded?.added ?? 0))
        if (checked.length === 0) return { outcome: () => [] }
      }
      if (recorded?.isDone !== true) return { wait: { name, kind: stepKind.children, delayMs: undefined } }
      const outcome = async (): Promise<unknown[]> => {
        const children = await this.#orEndRun(this.#readChildren(recorded))
        try {
          return children.map((child) => (settled ? outcomeOf(child) : resultOf(child, queue.keepsResults)))
        } catch (error) {
          if (isQuorateError(error)) this.#permanentErrors.set(error, name)
          throw error
        }
      }
      return { recorded, outcome }
    })
  }

  /** Adds the children from `addedCount` on, in several operations. A run that ends in between leaves the rest to the next. */
  #addChildren(
    name: string,
    queue: Queue,
    checked: readonly CheckedJob[],
    addedCount: number,
  ): Promise<void> {
    const total = checked.length
    const { run } = this.#host.message
    const add: Parameters<typeof traceSend<void>>[1] = async (sending) => {
      let first = addedCount
      do {
        let bytes = 0
        const some = checked.slice(first, first + childBatch.countMax).map(({ job }) => traced(job, sending))
        const jobs = some.filter((job, at) => {
          bytes += growthOfJob(job)
          return at === 0 || bytes <= childBatch.bytesMax
        })
        await this.#host.write({
          kind: 'children',
          children: { run, name, queue: queue.name, total, first, jobs },
        })
        first += jobs.length
      } while (first < total)
    }
    return traceSend(queue.destination, add, () => ({ 'batch.message_count': total }))
  }

  async #readChildren({ name, total }: JobStep): Promise<JobChild[]> {
    const children: JobChild[] = []
    while (children.length < total) children.push(...(await this.#host.readChildren(name, children.length)))
    return children
  }

  /** Reserves a name for a step of this run, and returns what earlier runs have recorded under it. Error `invalid-argument`. */
  #claim(call: string, given: unknown, kind: number): JobStep | undefined {
    const name = shortText(given, `${call}: the name`)
    this.#host.requireLock()
    if (kind !== stepKind.value && insideStep.getStore() === this)
      throw invalid(`${call} cannot be called within a step, which would never end`)
    if (this.#usedNames.has(name)) throw invalid(`${call}: two steps of this job have the name ${name}`)
    const recorded = this.#recorded.get(name)
    if (recorded !== undefined && recorded.kind !== kind)
      throw invalid(
        `${call}: this job has ${kindWords[recorded.kind]} with the name ${name}; give the new step another`,
      )
    if (recorded === undefined && this.#usedNames.size >= jobLimits.steps)
      throw new QuorateError('request-too-large', `a job can have ${jobLimits.steps} steps`)
    this.#usedNames.add(name)
    this.#recordFailures()
    return recorded
  }
}

function outcomeOf({ id, state, result, error }: JobChild): ChildOutcome<unknown> {
  return {
    id,
    state: stateNames[state],
    ...(result && { result: parsed(result) }),
    ...(error && { error }),
  } as ChildOutcome<unknown>
}
