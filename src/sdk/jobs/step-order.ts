import type { Time } from '../../base/io/index.ts'
import type { JobStep, JobWait } from '../../etcd/codec/index.ts'
import { StepPromise } from './step-promise.ts'

/** How a call of the handler stands when its work is over: it has to wait, or it has an outcome. */
export type CallState<Value> =
  | { readonly wait: JobWait }
  | {
      /** The record of an earlier run. Without one, the call has ended just now. */
      readonly recorded?: JobStep
      /** Returns the value or throws the error. It is called when it is this call's turn. */
      outcome(): Value | Promise<Value>
    }

/** A call whose outcome the handler has not got yet. Outcomes are sorted by `rankMs`, and then by `order`. */
interface Ended {
  readonly promise: StepPromise<unknown>
  readonly rankMs: number
  readonly order: number
  deliver(): Promise<unknown>
  /** Set if the call has failed in this run. */
  readonly failure?: { readonly error: unknown }
}

/**
 * Gives a handler the outcomes of its steps, one in each turn and in the order in which they were done. So each run takes the
 * path of the runs before it, also through races. An outcome stays here until the handler waits for it.
 */
export class StepOrder {
  readonly #time: Pick<Time, 'yieldTurn'>
  readonly #blocked: (waits: readonly JobWait[]) => void
  readonly #ended = new Set<Ended>()
  readonly #waits: { readonly promise: StepPromise<unknown>; readonly wait: JobWait }[] = []
  #runningCount = 0
  #callCount = 0
  #isDelivering = false
  #idle: (() => void) | undefined

  /** `blocked` is called when no call is running, and the handler needs one of these waits. */
  constructor(time: Pick<Time, 'yieldTurn'>, blocked: (waits: readonly JobWait[]) => void) {
    this.#time = time
    this.#blocked = blocked
  }

  /**
   * Starts a call, and returns its promise for the handler. The promise of an open wait never settles. `failed` is called when
   * the handler gets an error that `call` has thrown.
   */
  add<Value>(call: () => Promise<CallState<Value>>, failed?: (error: unknown) => void): Promise<Value> {
    const { promise: outcome, resolve, reject } = Promise.withResolvers<Value>()
    const promise = new StepPromise(outcome, () => void this.#deliver())
    const end = (recorded: JobStep | undefined, rest: Pick<Ended, 'deliver' | 'failure'>): void => {
      const rankMs = recorded === undefined ? Number.MAX_SAFE_INTEGER : recorded.rankMs || recorded.timeMs
      this.#ended.add({ promise, rankMs, order: recorded?.order ?? ++this.#callCount, ...rest })
    }
    const progressed = (progress: CallState<Value>): void => {
      if ('wait' in progress) this.#waits.push({ promise, wait: progress.wait })
      else end(progress.recorded, { deliver: () => Promise.try(progress.outcome).then(resolve, reject) })
    }
    const threw = (error: unknown): void => {
      const deliver = async (): Promise<void> => {
        failed?.(error)
        reject(error)
      }
      end(undefined, { deliver, failure: { error } })
    }
    this.#runningCount++
    void call()
      .then(progressed, threw)
      .then(() => {
        this.#runningCount--
        return this.#deliver()
      })
    return promise
  }

  /**
   * Resolves when no call is running any more, after the handler has returned. Rejects with the error of a call that the handler
   * has not awaited.
   */
  async finish(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#idle = resolve
      void this.#deliver()
    })
    for (const { promise, failure } of this.#ended) if (failure && !promise.isObserved) throw failure.error
  }

  async #deliver(): Promise<void> {
    if (this.#isDelivering) return
    this.#isDelivering = true
    for (;;) {
      // In this turn, the handler goes as far as it can without another outcome.
      await this.#time.yieldTurn()
      const next = this.#next()
      if (next === undefined) break
      this.#ended.delete(next)
      await next.deliver()
    }
    this.#isDelivering = false
    if (this.#runningCount > 0) return
    if (this.#idle !== undefined) this.#idle()
    else if (this.#waits.some(({ promise }) => promise.isNeeded))
      this.#blocked(this.#waits.map(({ wait }) => wait))
  }

  #next(): Ended | undefined {
    let first: Ended | undefined
    for (const each of this.#ended) {
      const isEarlier = first === undefined || (each.rankMs - first.rankMs || each.order - first.order) < 0
      if (isEarlier && each.promise.isNeeded) first = each
    }
    return first
  }
}
