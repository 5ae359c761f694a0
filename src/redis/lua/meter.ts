/** A script has exceeded a limit. It cannot catch this. */
export class LimitError extends Error {}

/**
 * Called periodically while a script runs, and throws a `LimitError` to abort it. `steps` is the work since the last call.
 * `aheadSteps` of them are not done yet, and cannot be interrupted once they begin. Returns true to ask for a pause.
 */
export type Check = (steps: number, aheadSteps: number) => boolean

/** The cost of work in steps. A step takes about a nanosecond. */
export const costs = {
  /** Lua's own operations: a field access, a call, `..`, and a new table or function. */
  field: 10,
  call: 8,
  concatenation: 25,
  allocation: 40,
  /** A call of a library function, and each value or item that one handles. */
  libraryCall: 40,
  item: 20,
  /** A conversion between a number and a string. */
  conversion: 150,
  /** A byte that JavaScript copies or compares by itself, and one that our code looks at. */
  copiedByte: 0.25,
  scannedByte: 4,
  /** Building and catching an error. */
  error: 2_000,
} as const

/** The usual steps between two checks, which take well below a millisecond. */
const stepsBetweenChecks = 131_072
/**
 * The limit for the steps between two checks times the size of the longest string. So no more than 64 MiB are copied or compared
 * between checks without being counted.
 */
const hiddenWorkMax = 2 ** 29

/** Counts the work of a script. */
export class Meter {
  /** If true, resumable code pauses at its next call or the next pass of a loop. The code that handles the pause clears this. */
  isPauseDue = false
  readonly #check: Check
  #interval = stepsBetweenChecks
  /** The steps that are left until the next check, and how many were left right after the last one. */
  #left = stepsBetweenChecks
  #granted = stepsBetweenChecks

  constructor(check: Check) {
    this.#check = check
  }

  /** Call it after a script. Returns the steps since the last check. */
  reset(): number {
    const steps = this.#granted - this.#left
    this.isPauseDue = false
    this.#interval = stepsBetweenChecks
    this.#left = stepsBetweenChecks
    this.#granted = stepsBetweenChecks
    return steps
  }

  /** Counts work before it is done. `steps` is an integer. */
  spend(steps: number): void {
    // NaN leads to a check, too. The counter stays a small integer, which V8 does not box.
    if (steps <= this.#left) this.#left = (this.#left - steps) | 0
    else this.#report(steps)
  }

  /** Counts copying or comparing `size` bytes. */
  copy(size: number): void {
    this.spend(Math.ceil(size * costs.copiedByte))
  }

  /**
   * Makes the checks more frequent, because any later operation may handle `size` bytes uncounted: V8 flattens a concatenated
   * string when it is first read.
   */
  expect(size: number): void {
    if (size * this.#interval <= hiddenWorkMax) return
    this.#interval = 1 << Math.max(0, Math.floor(Math.log2(hiddenWorkMax / size)))
    this.#report(0)
  }

  checkNow(): void {
    this.#report(0)
  }

  #report(aheadSteps: number): void {
    const steps = this.#granted - this.#left + aheadSteps
    this.#left = this.#interval
    this.#granted = this.#interval
    this.isPauseDue = this.#check(steps, aheadSteps)
  }
}

/** Returns the error that ends a script at a limit. Its message is the reply. */
export function aborted(reason: string): LimitError {
  return new LimitError(`ERR The script was ended because ${reason}. Nothing was changed.`)
}
