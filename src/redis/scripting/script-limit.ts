import { aborted, type LimitError } from '../lua/index.ts'
import type { MemoryUse } from './script-memory.ts'

export interface Gauges {
  readonly monotonicMs: () => number
  /** The CPU time of this process so far, in milliseconds. */
  readonly cpuMs: () => number
  /** The memory of this process, with its garbage. */
  readonly memoryUse: () => MemoryUse
  /** Returns the most memory that one script may add to the current use. */
  readonly scriptBytesMax: (use: MemoryUse) => number
  /** The Raft election timeout. */
  readonly electionMs: number
}

interface Work {
  steps: number
  ms: number
}

/** Every script may do this many steps, however busy the machine is: about half a second of CPU time. */
const stepsMax = 400_000_000
const stepsPerMs = 1_000_000
/**
 * A script may run for this share of the election timeout. When it begins, the last heartbeat can be a fifth of that timeout old.
 */
const electionShare = 0.75
/**
 * The time limit under any election timeout.
 * Counting steps slows a script by up to 40 %, so this allows 1 s of work and its undo.
 */
export const limitMsMax = 2_000
/**
 * The least time limit on a single node. It has no elections, but must keep its leases: the shortest lasts 2 s, and clients renew
 * it after a third of that.
 */
const aloneMs = 1_250
/** A single node reserves at most this much for the undo, so a script always gets a full second. */
const aloneReservedMsMax = 250
/** Undoing a write takes up to this multiple of its steps. */
const undoFactor = 2
/** The gauges cost more than a check, so they are read at this interval. Most scripts end before the first reading. */
const readingIntervalMs = 1
/** The shortest attempt. It outlasts a time slice, so that the node reads requests after it. */
const attemptMsMin = 5
const repeatedAttemptMsMax = 500

/** The most work of the first, plain run of a script. The second run repeats only Lua's own part of it, not the commands. */
const plain = { stepsMax: 5_000_000, msMax: 50 }
/** A resumable script offers a pause after this much work. */
const betweenPauses = { stepsMax: 100_000, msMax: 0.5 }
/** The longest total running time of a script that pauses. Other Redis clients wait meanwhile. */
const totalMsMax = 60_000
/**
 * The longest running time without a command.
 * It is below the default of `busy-reply-threshold`, so a stuck loop gives no other client an error.
 */
const withoutCommandMsMax = 4_000

/** Thrown to end the first run of a script. No script can catch it. */
export const needsPause: Error = new Error('the script needs a pause')

/**
 * Returns the length of each attempt: after that time, the script is undone and begun again. A final attempt has the whole limit.
 */
export function attemptTimes(thresholdMs: number): readonly number[] {
  const firstMs = Math.max(thresholdMs, attemptMsMin)
  return 2 * firstMs > repeatedAttemptMsMax ? [firstMs] : [firstMs, ...attemptTimes(2 * firstMs)]
}

/**
 * Decides when a script pauses, and when it is aborted. Nothing else runs on its node until it pauses, so that must happen before
 * heartbeats are missed. The limit of steps and time begins anew after each pause.
 *
 * A script is aborted when it has used both its steps and its time. So a busy machine aborts no short script, and a quiet one
 * does as much as it can. Steps only estimate work, and V8 runs some code many times slower than other code. So a script is also
 * aborted once its CPU time exceeds the time limit.
 */
export class ScriptLimit {
  /** Whether the script was aborted only because its attempt was over. */
  isInterrupted = false
  /** The memory that the script had taken, if it was aborted for using too much. */
  garbageBytes = 0
  readonly #attemptMs: number
  readonly #gauges: Gauges
  readonly #isAlone: boolean
  /** When the last pause ended. The next four fields count from then. */
  #startMs: number
  #steps = 0
  /** The steps that undoing the writes would take. */
  #reservedSteps = 0
  /** The CPU time at the first reading of the gauges. */
  #firstCpuMs: number | undefined
  #hasCalled = false
  /** The work up to the last pause: in total, and since the last command. */
  readonly #total: Work = { steps: 0, ms: 0 }
  #withoutCommand: Work = { steps: 0, ms: 0 }
  #pauses: 'forbidden' | 'thrown' | 'allowed' = 'forbidden'
  /** The steps of compiling, which a second run does not repeat. */
  #stepsBeforeRun = 0
  #readMs: number
  /** The lowest reading of the memory, and the use at which the script is aborted. */
  #memory = { lowestBytes: Number.POSITIVE_INFINITY, bytesMax: 0 }
  #error: LimitError | undefined

  /** `isAlone`: the cluster has no other node. */
  constructor(gauges: Gauges, isAlone: boolean, attemptMs: number = Number.POSITIVE_INFINITY) {
    this.#attemptMs = attemptMs
    this.#gauges = gauges
    this.#isAlone = isAlone
    this.#startMs = gauges.monotonicMs()
    this.#readMs = this.#startMs
  }

  /** Reserves time to store or undo writes that took `writeSteps`, which happens in the same turn as the script. */
  noteCommand(writeSteps: number): void {
    this.#reservedSteps += undoFactor * writeSteps
    this.#hasCalled = true
  }

  /** The `Check` for the meter. It throws a `LimitError`, and then again at each later call, or `needsPause`. */
  check(steps: number, aheadSteps: number): boolean {
    this.add(steps)
    const nowMs = this.#gauges.monotonicMs()
    this.#error ??= this.#verdict(nowMs, aheadSteps)
    if (this.#error !== undefined) throw this.#error
    const ms = nowMs - this.#startMs
    if (
      this.#pauses === 'thrown' &&
      (this.#steps - this.#stepsBeforeRun > plain.stepsMax || ms > plain.msMax)
    )
      throw needsPause
    return this.#pauses === 'allowed' && (this.#steps > betweenPauses.stepsMax || ms > betweenPauses.msMax)
  }

  add(steps: number): void {
    this.#steps += steps
  }

  /** Call it before each script. Errors: `LimitError`, if earlier scripts have used up a limit that they share. */
  resume(): void {
    if (this.#steps > 0) this.check(0, 0)
  }

  /**
   * Makes `check` throw `needsPause` when the script gets long. It is for a first run, which cannot pause but can be repeated.
   */
  throwAtPause(): void {
    this.#pauses = 'thrown'
    this.#stepsBeforeRun = this.#steps
  }

  forbidPauses(): void {
    this.#pauses = 'forbidden'
  }

  allowPauses(): void {
    this.#pauses = 'allowed'
  }

  /** Returns the time since the last pause. Errors: `LimitError`. */
  beginPause(): number {
    const steps = this.#steps
    // A simulated clock stands still while code runs, so the time is then estimated from the steps.
    const ms = this.#gauges.monotonicMs() - this.#startMs || steps / stepsPerMs
    if (this.#hasCalled) this.#withoutCommand = { steps: 0, ms: 0 }
    for (const work of [this.#total, this.#withoutCommand]) {
      work.steps += steps
      work.ms += ms
    }
    if (exceeds(this.#total, totalMsMax) || exceeds(this.#withoutCommand, withoutCommandMsMax))
      throw aborted('it ran too long')
    return ms
  }

  endPause(): void {
    this.#startMs = this.#gauges.monotonicMs()
    this.#steps = 0
    this.#reservedSteps = 0
    this.#firstCpuMs = undefined
    this.#hasCalled = false
  }

  #verdict(nowMs: number, aheadSteps: number): LimitError | undefined {
    const { cpuMs, electionMs } = this.#gauges
    const isAlone = this.#isAlone
    const reservedMs = Math.min(this.#reservedSteps / stepsPerMs, isAlone ? aloneReservedMsMax : limitMsMax)
    const comingMs = aheadSteps / stepsPerMs + reservedMs
    const msMax = Math.max(isAlone ? aloneMs : 0, Math.min(limitMsMax, electionShare * electionMs))
    const steps = this.#steps + (isAlone ? 0 : this.#reservedSteps)
    // A simulated clock stands still while code runs. The time then counts as over, so that only the steps decide.
    const isTimeOver = nowMs === this.#startMs || nowMs - this.#startMs + comingMs > msMax
    if (isTimeOver && !(steps <= stepsMax)) return aborted('it ran too long')
    this.isInterrupted = nowMs - this.#startMs >= this.#attemptMs
    if (this.isInterrupted) return aborted('its attempt was over')
    if (nowMs - this.#readMs < readingIntervalMs) return undefined
    this.#readMs = nowMs
    if (this.#usesTooMuchMemory()) return aborted('it used too much memory')
    this.#firstCpuMs ??= cpuMs()
    return isTimeOver && cpuMs() - this.#firstCpuMs + comingMs > msMax
      ? aborted('it ran too long')
      : undefined
  }

  /**
   * Whether the script has taken too much memory. Growth counts from the lowest reading; otherwise the garbage of the previous
   * script, once collected, would become extra room.
   */
  #usesTooMuchMemory(): boolean {
    const use = this.#gauges.memoryUse()
    const { usedBytes } = use
    if (usedBytes < this.#memory.lowestBytes)
      this.#memory = { lowestBytes: usedBytes, bytesMax: usedBytes + this.#gauges.scriptBytesMax(use) }
    if (usedBytes > this.#memory.bytesMax) this.garbageBytes = usedBytes - this.#memory.lowestBytes
    return usedBytes > this.#memory.bytesMax
  }
}

function exceeds({ steps, ms }: Work, msMax: number): boolean {
  return steps > stepsMax && ms > msMax
}
