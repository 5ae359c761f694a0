import { slotCount, slotOf } from '../structures/index.ts'

const pageSlots = 128
/** The offsets of a slot's totals within a page, and how many numbers a slot has. */
const [countAt, expiringAt, bytesAt, sumAt, width] = [0, 1, 2, 3, 4]

/** The totals that `Database` keeps under the same names. */
interface Totals {
  count: number
  expiringCount: number
  bytes: number
  sum: number
}

/** The totals of a shard in each slot of Redis Cluster. */
export class SlotSizes {
  /** A page is allocated only when one of its slots gets a key, because every flush creates a new `SlotSizes`. */
  readonly #pages: (Float64Array | undefined)[] = new Array(slotCount / pageSlots).fill(undefined)
  /** The number of slots that have keys. */
  usedCount = 0
  /** Caches the slot of the last key, because one change of a key causes several calls. */
  #lastKey = ''
  #lastSlot = slotOf('')

  addKeys(key: string, count: number, expiringCount: number): void {
    const slot = this.#slotOf(key)
    const before = this.countIn(slot)
    this.#set(slot, countAt, before + count)
    this.#set(slot, expiringAt, this.#get(slot, expiringAt) + expiringCount)
    this.usedCount += Math.sign(before + count) - Math.sign(before)
  }

  addContent(key: string, bytes: number, sum: number): void {
    const slot = this.#slotOf(key)
    this.#set(slot, bytesAt, this.#get(slot, bytesAt) + bytes)
    this.#set(slot, sumAt, (this.#get(slot, sumAt) + sum) | 0)
  }

  countIn(slot: number): number {
    return this.#get(slot, countAt)
  }

  totals(): Totals {
    const totals = { count: 0, expiringCount: 0, bytes: 0, sum: 0 }
    for (const page of this.#pages) {
      for (let at = 0; page !== undefined && at < page.length; at += width) {
        totals.count += page[at + countAt] as number
        totals.expiringCount += page[at + expiringAt] as number
        totals.bytes += page[at + bytesAt] as number
        totals.sum = (totals.sum + (page[at + sumAt] as number)) | 0
      }
    }
    return totals
  }

  /** Moves the slots from `first` on into new sizes. */
  split(first: number): SlotSizes {
    const upper = new SlotSizes()
    for (const [number, page] of this.#pages.entries()) {
      const start = width * Math.max(0, first - number * pageSlots)
      if (page === undefined || start >= page.length) continue
      for (let at = start; at < page.length; at += width) if (page[at + countAt] !== 0) upper.usedCount++
      upper.#pages[number] = page.slice().fill(0, 0, start)
      this.#pages[number] = start === 0 ? undefined : page.fill(0, start)
    }
    this.usedCount -= upper.usedCount
    return upper
  }

  /**
   * Returns the slot that splits [first, end) into halves with the most equal bytes. A tie goes to the more equal number of
   * slots. The range must have at least two slots.
   */
  middleOf(first: number, end: number): number {
    let balance = 0
    for (let slot = first; slot < end; slot++) balance -= this.#get(slot, bytesAt)
    let best = { slot: first + 1, gap: Number.POSITIVE_INFINITY }
    for (let slot = first + 1; slot < end; slot++) {
      balance += 2 * this.#get(slot - 1, bytesAt)
      const gap = Math.abs(balance)
      if (gap < best.gap || (gap === best.gap && 2 * slot <= first + end)) best = { slot, gap }
    }
    return best.slot
  }

  #slotOf(key: string): number {
    if (key !== this.#lastKey) this.#lastSlot = slotOf(key)
    this.#lastKey = key
    return this.#lastSlot
  }

  #get(slot: number, position: number): number {
    return this.#pages[Math.floor(slot / pageSlots)]?.[width * (slot % pageSlots) + position] ?? 0
  }

  #set(slot: number, position: number, value: number): void {
    const number = Math.floor(slot / pageSlots)
    this.#pages[number] ??= new Float64Array(width * pageSlots)
    this.#pages[number][width * (slot % pageSlots) + position] = value
  }
}
