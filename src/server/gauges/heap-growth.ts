/**
 * When V8 should collect its whole heap: late enough to save CPU time, and early enough for the budget.
 *
 * V8 lets the heap grow to four times the live data. A forced collection would stop the event loop for seconds. So the growth
 * falls as the budget fills, and V8 collects concurrently, in time.
 *
 * Before version 14.8, V8 counts new buffers as growth of the heap, and also collects for every 64 MiB of them. Its own choice of
 * the growth ignores buffers, so it would mark the whole heap for every few megabytes that pass through. There are two remedies:
 *
 * - A small heap with many buffers gets the highest growth that the budget allows. It is cheap to collect, and its garbage stays
 *   small beside gigabytes of Redis data.
 * - For a larger heap, V8 is told to count all buffers as a part of the heap. The growth then applies to their sum.
 */
import { memoryLevels } from '../budget/index.ts'

/** Whether V8 counts all buffers as a part of the heap. */
export type BufferCounting = 'on request' | 'always'

export interface HeapSizes {
  readonly heapBytes: number
  readonly bufferBytes: number
  readonly budgetBytes: number
  readonly heapBytesMax: number
}

export interface HeapGrowth {
  /** By how much the heap may grow until the next collection. Zero leaves that to V8. */
  readonly percent: number
  readonly countsBuffers: boolean
}

/** Below `min`, V8 would collect all the time. V8's own choice is never above `max`. */
const growthPercent = { min: 10, max: 300, step: 10 }
/** A full cache is always above `memoryLevels.collected`. It may still have this share of the budget as garbage. */
const garbageShareMin = 0.01
const smallHeapBytesMax = 64 * 1024 * 1024

/** `version` is that of V8, such as 14.6.202.34-node.59. */
export function bufferCountingOf(version: string): BufferCounting {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  return 100 * major + minor >= 1_408 ? 'always' : 'on request'
}

export function heapGrowthOf(sizes: HeapSizes, counting: BufferCounting): HeapGrowth {
  const { heapBytes, bufferBytes, budgetBytes, heapBytesMax } = sizes
  const { min, max, step } = growthPercent
  const isSmall = heapBytes <= Math.min(bufferBytes, smallHeapBytesMax)
  // V8 derives its limit for heap plus buffers from the heap limit. Beyond that, one collection would follow the other.
  const isWanted = heapBytes > smallHeapBytesMax && heapBytes + bufferBytes <= heapBytesMax
  const countsBuffers = counting === 'always' || isWanted

  const grownBytes = countsBuffers ? heapBytes + bufferBytes : heapBytes
  const roomBytes = memoryLevels.collected * budgetBytes - heapBytes - bufferBytes
  const forBudget = Math.max(roomBytes, garbageShareMin * budgetBytes) / grownBytes
  const forHeap = (memoryLevels.collected * heapBytesMax - heapBytes) / heapBytes
  const fitting = 100 * Math.min(forBudget, forHeap)
  if (fitting >= max && !isSmall && grownBytes <= 2 * heapBytes) return { percent: 0, countsBuffers }
  // A collection costs as much as the heap is large, so data in buffers is no reason for more garbage.
  const percent = Math.min(fitting, (max * heapBytes) / grownBytes)
  return { percent: Math.max(min, step * Math.floor(percent / step)), countsBuffers }
}
