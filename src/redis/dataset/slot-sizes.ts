import { slotCount, slotOf } from '../structures/index.ts'

const pageSlots = 128
/** The numbers of a slot, by their position. */
const [countAt, expiringAt, bytesAt, sumAt, width] = [0, 1, 2, 3, 4]

/** As in `Database`. */
interface Totals {
  count: number
  expiringCount: number
  bytes: number
  sum: number
}

/** The totals of a shard in each slot of Redis Cluster. */
export class SlotSizes {
  /** A page is allocated by its first key, because every flush begins with new sizes. */
  readonly #pages: (Float64Array | undefined)[] = new Array(slotCount / pageSlots).fill(undefined)
  /** The slots that have keys. */
  usedCount = 0
  /** A change of a key comes in several calls. */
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

  /** The slot within a range that parts its bytes most evenly, and then its slots. The range has at least two slots. */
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
