// The limits of documents and paths, and the error that ends a command which passes one. docs/use/redis-json.md lists them.
import { ErrorWithoutStack, type Steps } from '../../base/util/index.ts'

/** The most arrays and objects around a value. */
export const depthMax = 128
/** The most bytes of a document's text. A document that takes more memory than this cannot grow, so its text stays shorter. */
export const documentBytesMax: number = 64 * 1024 * 1024
/** The most bytes of a string with its escapes. A string is copied and searched without a pause. */
export const stringBytesMax: number = 16 * 1024 * 1024
/** The most bytes of a member's name, and of a path. */
export const nameBytesMax: number = 64 * 1024
/** The most bytes of a reply. No client could receive a larger one. */
export const replyBytesMax: number = 128 * 1024 * 1024
/** The most matches of a path, and the most steps for the changes and the reply in one document. This bounds their memory. */
export const heldCountMax = 10_000_000
/** Each command gets `baseCount` steps, and one for each byte. Each of the first `earlyBytes` gives it `earlyCount` instead. */
const allowance = { baseCount: 200_000, earlyBytes: 1024 * 1024, earlyCount: 10 }
const stepsPerPause = 1_024
/** Reading this many bytes counts as a step. */
const bytesPerStep = 16

export interface Refusal {
  readonly error: string
}

/** Ends the work of a command before it has changed anything. Its message is the reply, and it never leaves this module. */
export class Refused extends ErrorWithoutStack {}

export function tooLarge(): Refused {
  return new Refused('ERR A document can have at most 64 MiB')
}

export function tooDeep(): Refused {
  return new Refused(`ERR A document can have at most ${depthMax} levels`)
}

/** Returns the result of the steps, or the refusal that they throw. */
export function* orRefusal<Result>(steps: Steps<Result>): Steps<Result | Refusal> {
  try {
    return yield* steps
  } catch (error) {
    if (error instanceof Refused) return { error: error.message }
    throw error
  }
}

export function tooMuchWork(): Refused {
  return new Refused(
    'ERR The paths need too many steps for the size of their documents. Ask for less at a time.',
  )
}

/** Limits the steps of all paths of one command, in proportion to its input. A step is about the visit of one value. */
export class Budget {
  #leftCount = allowance.baseCount
  #earlyBytesLeft = allowance.earlyBytes
  readonly #onSpend: ((stepCount: number) => void) | undefined

  /** `onSpend` lets the caller count the steps towards a limit of its own. */
  constructor(onSpend?: (stepCount: number) => void) {
    this.#onSpend = onSpend
  }

  /** Adds the steps for this many bytes of the request or of a document. */
  allow(bytes: number): void {
    const earlyBytes = Math.min(bytes, this.#earlyBytesLeft)
    this.#earlyBytesLeft -= earlyBytes
    this.#leftCount += allowance.earlyCount * earlyBytes + (bytes - earlyBytes)
  }

  /** Throws `Refused` at the limit. */
  spend(stepCount: number): void {
    this.#leftCount -= stepCount
    if (this.#leftCount < 0) throw tooMuchWork()
    this.#onSpend?.(stepCount)
  }
}

/** Counts the work on one document: all of it to know when to pause, and that of paths to limit it. */
export class Work {
  #sincePause = 0
  #heldCount = 0
  readonly #budget: Budget | undefined

  constructor(budget?: Budget) {
    this.#budget = budget
  }

  /** Counts work that the size of the document or of the reply bounds. */
  pace(bytes: number, stepCount = 1): void {
    this.#sincePause += stepCount + bytes / bytesPerStep
  }

  /** Counts the search for matches, which a path can multiply. Throws `Refused` at the limit. */
  visit(stepCount: number, bytes = 0): void {
    const count = stepCount + bytes / bytesPerStep
    this.#sincePause += count
    this.#budget?.spend(count)
  }

  /** Like `visit`, for other work that a path can multiply. Such work can hold memory, so it also has a fixed limit. */
  spend(stepCount: number, bytes = 0): void {
    this.visit(stepCount, bytes)
    this.#heldCount += stepCount + bytes / bytesPerStep
    if (this.#heldCount > heldCountMax)
      throw new Refused('ERR The path needs more than 10 million steps. Ask for less at a time.')
  }

  /** Returns whether the caller should yield now. */
  takePause(): boolean {
    if (this.#sincePause < stepsPerPause) return false
    this.#sincePause = 0
    return true
  }
}
