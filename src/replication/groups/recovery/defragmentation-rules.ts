// When a node defragments its store without being asked, and how much space that needs.
import type { StoreSize } from '../../tables/index.ts'

const mebibyte = 1024 * 1024

/**
 * How much free space makes a defragmentation due, by the condition of the disk. It copies the used pages, so the free ones must
 * be worth that. They must also have been free for a while, because a store that is compacted regularly fills them again. On a
 * tight disk, a copy for a small gain could cause a shortage.
 */
const thresholds = {
  ample: { freeShareOfUsed: 1, freeBytes: 64 * mebibyte, waitMs: 300_000 },
  tight: { freeShareOfUsed: 1, freeBytes: 4 * mebibyte, waitMs: 5_000 },
  short: { freeShareOfUsed: 0.25, freeBytes: 4 * mebibyte, waitMs: 5_000 },
} as const

/** The condition of the disk. `isShort`: producers are refused for lack of space. `isTight`: they are at least throttled. */
export interface DiskNeed {
  readonly isShort: boolean
  readonly isTight: boolean
}

/** The disk space for a copy of the used pages, and for what its commits reserve. */
export function copyBytesMax(usedBytes: number): number {
  return usedBytes + Math.min(4 * usedBytes, 32 * mebibyte) + 2 * mebibyte
}

export class DefragmentationSchedule {
  /** Since when the store has had too many free pages. */
  #sinceMs: number | undefined

  /** Returns true if a defragmentation should begin now. The wait for the next one begins with the next call. */
  isDue({ total, used }: StoreSize, { isShort, isTight }: DiskNeed, nowMs: number): boolean {
    const { freeShareOfUsed, freeBytes, waitMs } = thresholds[isShort ? 'short' : isTight ? 'tight' : 'ample']
    const isWasteful = total - used >= Math.max(freeShareOfUsed * used, freeBytes)
    this.#sinceMs = isWasteful ? (this.#sinceMs ?? nowMs) : undefined
    if (this.#sinceMs === undefined || nowMs - this.#sinceMs < waitMs) return false
    this.#sinceMs = undefined
    return true
  }
}
