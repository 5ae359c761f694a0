import { LimitError } from '../lua/index.ts'

/** What a node can tell about itself. */
export interface Gauges {
  /** Milliseconds of a clock that never goes back. */
  readonly monotonicMs: () => number
  /** The CPU time of this process so far, in milliseconds. */
  readonly cpuMs: () => number
  /** Bytes of memory that this process can still use. */
  readonly freeBytes: () => number
  /** The most that one script may take of them. */
  readonly scriptBytesMax: () => number
  /** Followers start an election after so long without a heartbeat. */
  readonly electionMs: number
}

/** What every script may do, however long a busy machine needs for it: about half a second of CPU time. */
const stepsMax = 400_000_000
const stepsPerMs = 1_000_000
/** A script may take this share of the election timeout. The last heartbeat can be a fifth of it old when it begins. */
const electionShare = 0.75
/** The time limit under any election timeout. Counting steps slows a script by up to 40 %, so this holds 1 s of pure work. */
const limitMsMax = 2_000
/** A single node has no elections, but must keep its leases: the shortest lasts 2 s, and clients renew it after a third. */
const aloneMs = 1_250
/** A single node reserves at most this much for the undo, so a script always gets a full second. */
const aloneReservedMsMax = 250
/** Undoing a write takes up to so many times its steps. */
const undoFactor = 2
/** The gauges cost more than a check, so they are read this seldom. Most scripts end before. */
const readingIntervalMs = 1

/**
 * Decides when a script is ended. Nothing else runs on its node meanwhile, so it must end before heartbeats are missed.
 *
 * A script is ended when it has used its steps and its time is over. So a busy machine ends no short script, and a quiet one does
 * as much as it can. Steps only estimate work, and V8 runs some code many times slower than other. So a script whose time is over
 * is also ended if it really had the CPU for that long.
 */
export class ScriptLimit {
  readonly #gauges: Gauges
  readonly #isAlone: boolean
  readonly #startMs: number
  #steps = 0
  #reservedSteps = 0
  #readMs: number
  #first: { readonly cpuMs: number; readonly freeBytesMin: number } | undefined
  #error: LimitError | undefined

  /** `isAlone`: no other member waits for this one. */
  constructor(gauges: Gauges, isAlone: boolean) {
    this.#gauges = gauges
    this.#isAlone = isAlone
    this.#startMs = gauges.monotonicMs()
    this.#readMs = this.#startMs
  }

  /** Keeps time for what follows the script in the same turn: its writes, which took `steps`, are stored or undone. */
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
