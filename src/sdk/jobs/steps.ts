import { AsyncLocalStorage } from 'node:async_hooks'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  type JobChild,
  type JobOperation,
  type JobRun,
  type JobStep,
  type JobWait,
  stepKind,
} from '../../etcd/codec/index.ts'
import { growthOfJob, jobLimits } from '../../etcd/jobs/index.ts'
import { booleanValue, invalid, optional, readFields } from '../arguments/index.ts'
import { traceSend } from '../tracing/index.ts'
import type { ChildOutcome, TransactionKeys } from './contract.ts'
import { type CheckedJob, checkedJobs, type Queue, queues, traced } from './new-jobs.ts'
import { callable, delay, jsonOf, shortText, timeout } from './options.ts'
import { parsed, resultOf, stateNames } from './shown.ts'

/** The children of one operation. */
const childBatch = { countMax: 250, bytesMax: 512 * 1024 } as const
const kindWords = ['a step', 'a sleep', 'an event', 'children']
/** The steps of the run whose step is executing. */
const insideStep = new AsyncLocalStorage<Steps>()

/** What the steps need of their run. */
export interface StepHost {
  readonly queue: Queue
  readonly message: JobRun
  /** Throws if the run is over, or its job is. */
  requireLock(): void
  /** Runs `work` as a transaction that also has the operation for its result. */
  transact<Result>(
    work: (keys: TransactionKeys) => Promise<Result>,
    operationOf: (result: Result) => JobOperation,
  ): Promise<Result>
  /** Writes an operation that speaks for the run. */
  write(operation: JobOperation): Promise<void>
  /** Ends the run. The job sleeps until one of these is done, and its handler then runs again from its start. */
  suspend(waits: readonly JobWait[]): void
}

/** A recorded step that the handler has asked for. */
interface Replay {
  readonly step: JobStep
  /** Resolves when the outcomes of its children have arrived, or cannot be read. */
  readonly loading: Promise<unknown> | undefined
  resolve(): void
}

/**
 * The steps of one run. A recorded step returns its value without running. A wait that is not done never settles: when no step is
 * running any more, the run ends, and the job holds no slot.
 */
export class Steps {
  /** The error that a step with failed children has thrown. A retry would get the same one. */
  failure: { readonly error: unknown; readonly step: string } | undefined
  readonly #host: StepHost
  readonly #recorded: ReadonlyMap<string, JobStep>
  readonly #usedNames = new Set<string>()
  readonly #waits: JobWait[] = []
  #replayed: Replay[] = []
  #runningCount = 0

  constructor(host: StepHost) {
    this.#host = host
    this.#recorded = new Map(host.message.steps.map((step) => [step.name, step]))
  }

  async step(name: string, work: () => unknown): Promise<unknown> {
    callable(work, 'step: the function')
    const recorded = this.#claim('step', name, stepKind.value)
    if (recorded !== undefined) return await this.#replay(recorded)
    return await this.#during(async () => {
      const step = this.#recordOf(name, await insideStep.run(this, work))
      await this.#host.write({ kind: 'step', step })
      return parsed(step.value)
    })
  }

  async commitStep(name: string, work: (keys: TransactionKeys) => Promise<unknown>): Promise<unknown> {
    callable(work, 'commitStep: the function')
    const recorded = this.#claim('commitStep', name, stepKind.value)
    if (recorded !== undefined) return await this.#replay(recorded)
    const recordOf = async (keys: TransactionKeys) =>
      this.#recordOf(name, await insideStep.run(this, work, keys))
    const { value } = await this.#during(() =>
      this.#host.transact(recordOf, (step) => ({ kind: 'step', step })),
    )
    return parsed(value)
  }

  #recordOf(name: string, value: unknown): Extract<JobOperation, { kind: 'step' }>['step'] {
    return {
      run: this.#host.message.run,
      name,
      value: jsonOf(value, `the value of the step ${name}`, jobLimits.valueBytes),
    }
  }

  async sleep(name: string, givenMs: number): Promise<void> {
    const delayMs = delay(givenMs, 'sleep: the time')
    const recorded = this.#claim('sleep', name, stepKind.sleep)
    await (recorded?.isDone ? this.#replay(recorded) : this.#wait({ name, kind: stepKind.sleep, delayMs }))
  }

  async waitForEvent(name: string, options: unknown): Promise<unknown> {
    const { timeoutMs } = readFields('waitForEvent', options, { timeoutMs: optional(timeout) })
    const recorded = this.#claim('waitForEvent', name, stepKind.event)
    const delayMs = timeoutMs === Number.POSITIVE_INFINITY ? undefined : timeoutMs && Math.ceil(timeoutMs)
    return await (recorded?.isDone
      ? this.#replay(recorded)
      : this.#wait({ name, kind: stepKind.event, delayMs }))
  }

  async children(name: string, given: object, jobs: unknown, options: unknown): Promise<unknown[]> {
    const { settled } = readFields('children', options, { settled: booleanValue })
    const queue = queues.get(given)
    if (queue?.client !== this.#host.queue.client)
      throw invalid('children needs a result of jobs() of the same node or client as its second argument')
    const recorded = this.#claim('children', name, stepKind.children)
    if (recorded === undefined || recorded.added < recorded.total) {
      const checked = checkedJobs(queue, 'children', jobs)
      await this.#during(() => this.#addChildren(name, queue, checked, recorded?.added ?? 0))
      if (checked.length === 0) return []
    }
    if (recorded?.isDone !== true)
      return await this.#wait({ name, kind: stepKind.children, delayMs: undefined })
    let children: JobChild[] | undefined
    const reading = this.#during(async () => {
      children = await this.#readChildren(recorded)
    })
    await this.#replay(recorded, Promise.allSettled([reading]))
    // One more `await` on the way to the result would let a later step win a race.
    if (children === undefined) await reading
    try {
      return (children ?? []).map((child) =>
        settled ? outcomeOf(child) : resultOf(child, queue.keepsResults),
      )
    } catch (error) {
      if (isQuorateError(error)) this.failure = { error, step: name }
      throw error
    }
  }

  /** A run that ends in between leaves the rest to the next. */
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

  async #readChildren({ name: step, total }: JobStep): Promise<JobChild[]> {
    const { queue, message } = this.#host
    const children: JobChild[] = []
    while (children.length < total) {
      const request = { queue: queue.name, number: message.number, step, first: children.length, limit: 0 }
      children.push(...(await queue.client.read('children', request)).children)
    }
    return children
  }

  /** Returns what earlier runs have recorded under a name. Error `invalid-argument`. */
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
    return recorded
  }

  /** Steps that are asked for together resolve in the order in which they were done, so a race keeps its winner. */
  async #replay(step: JobStep, loading?: Promise<unknown>): Promise<unknown> {
    await new Promise<void>((resolve) => {
      if (this.#replayed.push({ step, loading, resolve }) === 1) queueMicrotask(() => void this.#endReplays())
    })
    return parsed(step.value)
  }

  async #endReplays(): Promise<void> {
    const replayed = this.#replayed.sort((one, other) => one.step.timeMs - other.step.timeMs)
    this.#replayed = []
    await Promise.all(replayed.map(({ loading }) => loading))
    for (const { resolve } of replayed) resolve()
  }

  async #during<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#runningCount++
    try {
      return await work()
    } finally {
      this.#runningCount--
      void this.suspendIfIdle()
    }
  }

  #wait(wait: JobWait): Promise<never> {
    this.#waits.push(wait)
    void this.suspendIfIdle()
    return new Promise(() => undefined)
  }

  /** The handler first gets a turn, in which it may begin further steps or end. */
  async suspendIfIdle(): Promise<void> {
    if (this.#waits.length === 0) return
    await this.#host.queue.client.link.time.yieldTurn()
    if (this.#runningCount === 0) this.#host.suspend(this.#waits)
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
