import { encodeEventCommand } from './command-codec.ts'

/** The clock advances by at most this between two commands. */
const stepMsMax = 10 * 60 * 1_000
/** The leader proposes a command if there was none for this time, so that the clock does not stand still. */
const quietMsMax = 5 * 60 * 1_000

export interface ClockState {
  readonly clockMs: number
  /** Wall clock of the leader that proposed the last command. */
  readonly lastTimeMs: number
}

/**
 * The _group clock_: how long the group has been in use. It tells what is old enough to be deleted. It is the sum of the times
 * between commands, and a longer step than `stepMsMax` does not count as a whole. So a wall clock that jumps deletes nothing, and
 * the time without a leader does not count.
 */
export function advanceClock({ clockMs, lastTimeMs }: ClockState, timeMs: number): ClockState {
  const stepMs = Math.min(Math.max(timeMs - lastTimeMs, 0), stepMsMax)
  return { clockMs: clockMs + stepMs, lastTimeMs: timeMs }
}

/**
 * Returns the timestamps for a series of commands that advance the clock by the whole time from `startMs` to `endMs`, whatever
 * the timestamp of the command before them.
 */
export function clockSteps(startMs: number, endMs: number): number[] {
  const count = Math.ceil((endMs - startMs) / stepMsMax)
  return Array.from({ length: count + 1 }, (_, i) => Math.min(startMs + i * stepMsMax, endMs))
}

/** The leader tasks that `replication` runs: in a quiet group they propose an empty command, which advances the group clock. */
export class ClockTasks {
  readonly #appliedCommands: () => number
  /** `appliedCommands` when it last changed, and the monotonic clock at that time. Undefined: this node does not lead. */
  #last: { commands: number; sinceMs: number } | undefined

  constructor(appliedCommands: () => number) {
    this.#appliedCommands = appliedCommands
  }

  start(nowMs: number): void {
    this.#last = { commands: this.#appliedCommands(), sinceMs: nowMs }
  }

  stop(): void {
    this.#last = undefined
  }

  /** Does nothing after a stall of the leader: no lease depends on these tasks, so a stall counts like any other time. */
  postpone(): void {}

  tick(nowMs: number): readonly Uint8Array[] {
    if (this.#last === undefined) return []
    const commands = this.#appliedCommands()
    const isDue = commands === this.#last.commands && nowMs - this.#last.sinceMs >= quietMsMax
    if (isDue || commands !== this.#last.commands) this.#last = { commands, sinceMs: nowMs }
    return isDue ? [encodeEventCommand({ kind: 'trim', trims: [] })] : []
  }

  /** Notes that the command was not proposed, so that the next tick returns it again. */
  refused(): void {
    if (this.#last !== undefined) this.#last.sinceMs = Number.NEGATIVE_INFINITY
  }
}
