import { LimitError } from '../lua/index.ts'

export interface Gauges {
  readonly monotonicMs: () => number
  /** The CPU time of this process so far, in milliseconds. */
  readonly cpuMs: () => number
  /** Bytes of memory that this process can still use. */
  readonly freeBytes: () => number
  /** The most memory that one script may take. */
  readonly scriptBytesMax: () => number
  /** The Raft election timeout. */
  readonly electionMs: number
}

/** Every script may do this many steps, however busy the machine is: about half a second of CPU time. */
const stepsMax = 400_000_000
const stepsPerMs = 1_000_000
/** A script may take this share of the election timeout. The last heartbeat can be a fifth of it old when it begins. */
const electionShare = 0.75
/**
 * The most time under any election timeout. Counting steps slows a script by up to 40 %, so this holds 1 s of work and its undo.
 */
export const limitMsMax = 2_000
/** A single node has no elections, but must keep its leases: the shortest lasts 2 s, and clients renew it after a third. */
const aloneMs = 1_250
/** A single node reserves at most this much for the undo, so a script always gets a full second. */
const aloneReservedMsMax = 250
/** Undoing a write takes up to this multiple of its steps. */
const undoFactor = 2
/** The gauges cost more than a check, so they are read at this interval. Most scripts end before the first reading. */
const readingIntervalMs = 1
/** An attempt outlasts a time slice, so the node reads requests after it. */
const attemptMsMin = 5
const repeatedAttemptMsMax = 500

/** The times after which a script is interrupted, undone and begun again. The attempt after these has the whole limit. */
export function attemptTimes(thresholdMs: number): readonly number[] {
  const firstMs = Math.max(thresholdMs, attemptMsMin)
  return 2 * firstMs > repeatedAttemptMsMax ? [firstMs] : [firstMs, ...attemptTimes(2 * firstMs)]
}

/**
 * Decides when to abort a script. Nothing else runs on its node meanwhile, so it must end before heartbeats are missed.
 *
 * A script is aborted when it has used both its steps and its time. So a busy machine aborts no short script, and a quiet one
 * does as much as it can. Steps only estimate work, and V8 runs some code many times slower than other code. So a script is also
 * aborted once its CPU time exceeds the time limit.
 */
export class ScriptLimit {
  /** The script was aborted only because its attempt was over. */
  isInterrupted = false
  readonly #attemptMs: number
  readonly #gauges: Gauges
  readonly #isAlone: boolean
  readonly #startMs: number
  #steps = 0
  #reservedSteps = 0
  #readMs: number
  #first: { readonly cpuMs: number; readonly freeBytesMin: number } | undefined
  #error: LimitError | undefined

  /** `isAlone`: the cluster has no other node. */
  constructor(gauges: Gauges, isAlone: boolean, attemptMs: number = Number.POSITIVE_INFINITY) {
    this.#attemptMs = attemptMs
    this.#gauges = gauges
    this.#isAlone = isAlone
    this.#startMs = gauges.monotonicMs()
    this.#readMs = this.#startMs
  }

  /** Reserves time to store or undo writes that took `steps`, which happens in the same turn as the script. */
  reserve(steps: number): void {
    this.#reservedSteps += undoFactor * steps
  }

  /** A `Check` for the meter. Errors: `LimitError`, and from then on always. */
  check(steps: number, aheadSteps: number): void {
    this.add(steps)
    this.#error ??= this.#verdict(aheadSteps)
    if (this.#error !== undefined) throw this.#error
  }

  add(steps: number): void {
    this.#steps += steps
  }

  /** Before each script. Errors: `LimitError`, if earlier ones have used up the limit. */
  resume(): void {
    if (this.#steps > 0) this.check(0, 0)
  }

  #verdict(aheadSteps: number): LimitError | undefined {
    const { monotonicMs, cpuMs, freeBytes, scriptBytesMax, electionMs } = this.#gauges
    const nowMs = monotonicMs()
    const isAlone = this.#isAlone
    const reservedMs = Math.min(this.#reservedSteps / stepsPerMs, isAlone ? aloneReservedMsMax : limitMsMax)
    const comingMs = aheadSteps / stepsPerMs + reservedMs
    const msMax = Math.max(isAlone ? aloneMs : 0, Math.min(limitMsMax, electionShare * electionMs))
    const steps = this.#steps + (isAlone ? 0 : this.#reservedSteps)
    // A simulated clock stands still while code runs, and so grants nothing.
    const isTimeOver = nowMs === this.#startMs || nowMs - this.#startMs + comingMs > msMax
    if (isTimeOver && !(steps <= stepsMax)) return aborted('it ran too long')
    this.isInterrupted = nowMs - this.#startMs >= this.#attemptMs
    if (this.isInterrupted) return aborted('its attempt was over')
    if (nowMs - this.#readMs < readingIntervalMs) return undefined
    this.#readMs = nowMs
    const free = freeBytes()
    // At most half of what is left: the rest of the process needs memory, too.
    this.#first ??= { cpuMs: cpuMs(), freeBytesMin: free - Math.min(free / 2, scriptBytesMax()) }
    if (free < this.#first.freeBytesMin) return aborted('it used too much memory')
    return isTimeOver && cpuMs() - this.#first.cpuMs + comingMs > msMax
      ? aborted('it ran too long')
      : undefined
  }
}

export function aborted(reason: string): LimitError {
  return new LimitError(`ERR The script was ended because ${reason}. Nothing was changed.`)
}
