import { slotCount, slotOf } from '../structures/index.ts'

const pageSlots = 128

/** The keys and the memory in each slot of Redis Cluster, for a shard. */
export class SlotSizes {
  /** Keys and bytes by turns. A page is allocated by its first key, because every flush begins with new sizes. */
  readonly #pages: (Float64Array | undefined)[] = new Array(slotCount / pageSlots).fill(undefined)
  /** The slots that have keys. */
  usedCount = 0

  add(key: string, keys: number, bytes: number): void {
    if (keys === 0 && bytes === 0) return
    const slot = slotOf(key)
    const number = Math.floor(slot / pageSlots)
    const page = this.#pages[number] ?? new Float64Array(2 * pageSlots)
    this.#pages[number] = page
    const at = 2 * (slot % pageSlots)
    const before = page[at] as number
    page[at] = before + keys
    page[at + 1] = (page[at + 1] as number) + bytes
    this.usedCount += Math.sign(before + keys) - Math.sign(before)
  }

  countIn(slot: number): number {
    return this.#pages[Math.floor(slot / pageSlots)]?.[2 * (slot % pageSlots)] ?? 0
  }

  #bytesIn(slot: number): number {
    return this.#pages[Math.floor(slot / pageSlots)]?.[2 * (slot % pageSlots) + 1] ?? 0
  }

  /** The slot within a range that parts its bytes most evenly, and then its slots. The range has at least two slots. */
  middleOf(first: number, end: number): number {
    let balance = 0
    for (let slot = first; slot < end; slot++) balance -= this.#bytesIn(slot)
    let best = { slot: first + 1, gap: Number.POSITIVE_INFINITY }
    for (let slot = first + 1; slot < end; slot++) {
      balance += 2 * this.#bytesIn(slot - 1)
      const gap = Math.abs(balance)
      if (gap < best.gap || (gap === best.gap && 2 * slot <= first + end)) best = { slot, gap }
    }
    return best.slot
  }
}
