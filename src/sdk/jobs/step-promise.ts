/**
 * The callbacks of `Promise.race` and its like that have been called. A race gives the same callbacks to all its promises, so a
 * promise that finds one of its own here has lost.
 */
const decided = new WeakSet<object>()

type Callback<Given, Result> = ((given: Given) => Result | PromiseLike<Result>) | null | undefined

/** One call of `then`. */
interface Follower {
  /** The callbacks, if `Promise.race`, `all` or `any` has passed them. */
  readonly shared: readonly object[]
  readonly next: StepPromise<unknown>
}

/**
 * The promise of a step, which knows whether the handler waits for it. A run must end when its handler waits for a sleep, and
 * must go on when that sleep has only lost a race.
 *
 * ECMAScript lets a promise tell these apart. `await` reads its `constructor` (PromiseResolve) and calls nothing. `Promise.race`
 * and its like read `constructor` too, and then call `then` with callbacks that all their promises share.
 */
export class StepPromise<Value> extends Promise<Value> {
  readonly #observed: () => void
  readonly #followers: Follower[] = []
  #awaitCount = 0

  /** `observed` is called whenever the handler begins to wait for this promise, or for one that `then` has made of it. */
  constructor(outcome: Promise<Value>, observed: () => void) {
    super((resolve, reject) => void outcome.then(resolve, reject))
    this.#observed = observed
  }

  // biome-ignore lint/complexity/useLiteralKeys: a getter with this name can only be written so
  override get ['constructor'](): PromiseConstructor {
    this.#awaitCount++
    this.#observed()
    return Promise
  }

  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  override then<Result = Value, Handled = never>(
    onValue?: Callback<Value, Result>,
    onError?: Callback<unknown, Handled>,
  ): Promise<Result | Handled> {
    const shared = this.#awaitCount > 0 && onValue && onError ? [onValue, onError] : []
    const awaitCount = this.#awaitCount - Math.sign(shared.length)
    const noting = <Given, Out>(callback: Callback<Given, Out>): Callback<Given, Out> =>
      shared.length === 0 || !callback
        ? callback
        : (given) => {
            decided.add(callback)
            return callback(given)
          }
    const next = new StepPromise(super.then(noting(onValue), noting(onError)), this.#observed)
    // The call above has read `constructor` too.
    this.#awaitCount = awaitCount
    this.#followers.push({ shared, next })
    return next
  }

  /** Whether the handler has ever looked for the outcome. */
  get isObserved(): boolean {
    return this.#awaitCount > 0 || this.#followers.length > 0
  }

  /** Whether the outcome can still move the handler on. */
  get isNeeded(): boolean {
    const needs = ({ shared, next }: Follower): boolean =>
      !shared.some((callback) => decided.has(callback)) && (next.isNeeded || !next.isObserved)
    return this.#awaitCount > 0 || this.#followers.some(needs)
  }
}
