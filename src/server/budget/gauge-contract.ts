import type { DiskSpace } from './budget-rules.ts'

export interface MemoryUse {
  readonly usedBytes: number
  /** The used share of the budget or of the V8 heap, whichever is larger, from 0 to about 1. */
  readonly share: number
  /** The used share of the V8 heap alone. */
  readonly heapShare: number
}

export interface MemoryGauge {
  /** The budget, for the V8 heap and all buffers. Redis data is mostly in buffers. */
  readonly bytesMax: number
  /** What the V8 heap allows. Default: the budget. */
  readonly heapBytesMax?: number
  /** Takes some microseconds. */
  measure(): MemoryUse
  /**
   * Resolves after the next full garbage collection, which it causes. An idle process would never notice freed data.
   * `garbageBytes` of the use are known to be garbage.
   */
  collect(garbageBytes?: number): Promise<void>
  stop(): void
}

/** Measures the disk. Resolves with undefined if that fails: the node's writes then report what is wrong. */
export type DiskGauge = () => Promise<DiskSpace | undefined>
