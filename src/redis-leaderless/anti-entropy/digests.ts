import type { Time } from '../../base/io/index.ts'
import { type CrdtMap, digestOfRegister } from '../../redis/crdt/index.ts'

/** Consecutive ranges of as many slots each. */
export interface SlotRanges {
  readonly firstSlot: number
  readonly count: number
  readonly size: number
}

type TurnTime = Pick<Time, 'monotonicMs' | 'yieldTurn'>

const turnMsMax = 5
/** Slots between two looks at the clock. */
const slotsPerCheck = 16
/** Places between two looks at the clock. */
export const registersPerCheck = 256

/** A long task that lets other work have its turn. */
export class LongTask {
  readonly #time: TurnTime
  #beganMs: number

  constructor(time: TurnTime) {
    this.#time = time
    this.#beganMs = time.monotonicMs()
  }

  /** Call it often. It waits when the task has taken its turn. */
  async yieldIfDue(): Promise<void> {
    if (this.#time.monotonicMs() - this.#beganMs <= turnMsMax) return
    await this.#time.yieldTurn()
    this.#beganMs = this.#time.monotonicMs()
  }
}

/**
 * A digest for each range: a number below 2^53 that is equal if the data is, and 0 without data. Slots for which `counts` returns
 * false are left out. The digests of a slot are made when somebody asks for them first.
 */
export async function digestsOf(
  data: CrdtMap,
  { firstSlot, count, size }: SlotRanges,
  time: TurnTime,
  counts: (slot: number) => boolean,
): Promise<readonly number[]> {
  const task = new LongTask(time)
  const digests: number[] = []
  let filled = 0
  for (let range = 0; range < count; range++) {
    let [low, high] = [0, 0]
    for (let slot = firstSlot + range * size; slot < firstSlot + (range + 1) * size; slot++) {
      const digest = data.digestOf(slot)
      if (digest === 0) continue
      if (counts(slot)) {
        low ^= digest >>> 0
        high ^= digest / 0x1_0000_0000
      }
      if (++filled % slotsPerCheck === 0) await task.yieldIfDue()
    }
    digests.push(high * 0x1_0000_0000 + (low >>> 0))
  }
  return digests
}

/** The digests of the first `countMax` places in these slots. */
export async function digestsOfRegisters(
  data: CrdtMap,
  slots: readonly number[],
  countMax: number,
  time: TurnTime,
): Promise<readonly number[]> {
  const task = new LongTask(time)
  const digests: number[] = []
  for (const slot of slots) {
    for (const update of data.updatesOf(slot)) {
      if (digests.push(digestOfRegister(update)) === countMax) return digests
      if (digests.length % registersPerCheck === 0) await task.yieldIfDue()
    }
  }
  return digests
}
