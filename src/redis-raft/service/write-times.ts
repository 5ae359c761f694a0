import { stallMsMin } from '../../base/outages/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import type { Call } from './call.ts'

/** This many keys are tracked after each pause in the writes. Steady traffic then costs no hashing. */
const trackedCountMax = 4_096

/**
 * Records when the writes of one term have run. A delayed write whose client has closed can undo only the writes that have run
 * since it was sent, and only if they share a key with it.
 *
 * The times may be too late, but are never too early: the keys of a slot share one time, and a write that is not tracked counts
 * for all keys.
 */
export class WriteTimes {
  readonly #bySlot = new Map<number, number>()
  #lastMs: number
  #untrackedMs: number
  #trackedCount = 0

  /** Other leaders may have written until `beganMs`. */
  constructor(beganMs: number) {
    this.#lastMs = beganMs
    this.#untrackedMs = beganMs
  }

  /** Records that a call which may write runs at `nowMs`. */
  note(call: Pick<Call, 'batches'>, nowMs: number): void {
    // Tracking starts again after a pause, such as a stall or a long script, because delayed writes arrive after one.
    if (nowMs - this.#lastMs >= stallMsMin) this.#trackedCount = 0
    this.#lastMs = nowMs
    const keys = this.#trackedCount < trackedCountMax ? keysOf(call) : undefined
    this.#trackedCount += keys?.length ?? 1
    if (keys === undefined || this.#trackedCount > trackedCountMax) this.#untrackedMs = nowMs
    else for (const key of keys) this.#bySlot.set(slotOf(key), nowMs)
  }

  /** Whether a write that has run since `sentMs` may have used a key of the call. */
  mayUndo(call: Pick<Call, 'batches'>, sentMs: number): boolean {
    if (this.#lastMs < sentMs) return false
    const keys = this.#untrackedMs < sentMs ? keysOf(call) : undefined
    if (keys === undefined || keys.length > trackedCountMax) return true
    return keys.some((key) => (this.#bySlot.get(slotOf(key)) ?? Number.NEGATIVE_INFINITY) >= sentMs)
  }
}

/** Returns the keys of the call's writes, or undefined if it can use any key, as a script or FLUSHALL can. */
function keysOf({ batches }: Pick<Call, 'batches'>): readonly string[] | undefined {
  const all: string[] = []
  for (const { requests } of batches)
    for (const request of requests) {
      if (request.command.access === 'read') continue
      const keys = request.command.kind === 'script' ? undefined : request.keys
      if (keys === undefined) return undefined
      for (const key of keys) all.push(key)
    }
  return all
}
