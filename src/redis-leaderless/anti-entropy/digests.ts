import type { Time } from '../../base/io/index.ts'
import { type CrdtMap, digestOfRegister } from '../../redis/crdt/index.ts'

/** `count` consecutive ranges of `size` slots. */
export interface SlotRanges {
  readonly firstSlot: number
  readonly count: number
  readonly size: number
}

type TurnTime = Pick<Time, 'monotonicMs' | 'yieldTurn'>

const turnMsMax = 5
/** The number of slots between two reads of the clock. */
const slotsPerCheck = 16
/** The number of registers between two reads of the clock. */
export const registersPerCheck = 256

/** Splits long work into turns of the event loop. */
export class LongTask {
  readonly #time: TurnTime
  #beganMs: number

  constructor(time: TurnTime) {
    this.#time = time
    this.#beganMs = time.monotonicMs()
  }

  /** Call it often. It yields once the task has used up its turn. */
  async yieldIfDue(): Promise<void> {
    if (this.#time.monotonicMs() - this.#beganMs <= turnMsMax) return
    await this.#time.yieldTurn()
    this.#beganMs = this.#time.monotonicMs()
  }
}

/**
 * The digest of each range: the XOR of its slots' digests, below 2^53, and 0 without data. It skips the slots that `counts`
 * rejects.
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

/** The digests of the first `countMax` registers in these slots. */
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
