import { slotCount, slotOf } from '../structures/index.ts'

/** The keys and the memory in each slot of Redis Cluster, for a shard. */
export class SlotSizes {
  readonly #keys = new Uint32Array(slotCount)
  readonly #bytes = new Float64Array(slotCount)
  /** The slots that have keys. */
  usedCount = 0

  add(key: string, keys: number, bytes: number): void {
    if (keys === 0 && bytes === 0) return
    const slot = slotOf(key)
    const before = this.#keys[slot] as number
    this.#keys[slot] = before + keys
    this.#bytes[slot] = (this.#bytes[slot] as number) + bytes
    this.usedCount += Math.sign(before + keys) - Math.sign(before)
  }

  countIn(slot: number): number {
    return this.#keys[slot] as number
  }

  /** The slot within a range that parts its bytes most evenly, and then its slots. The range has at least two slots. */
  middleOf(first: number, end: number): number {
    let balance = -this.#bytes.subarray(first, end).reduce((sum, bytes) => sum + bytes, 0)
    let best = { slot: first + 1, gap: Number.POSITIVE_INFINITY }
    for (let slot = first + 1; slot < end; slot++) {
      balance += 2 * (this.#bytes[slot - 1] as number)
      const gap = Math.abs(balance)
      if (gap < best.gap || (gap === best.gap && 2 * slot <= first + end)) best = { slot, gap }
    }
    return best.slot
  }
}
