// Decides for how long a process leaves freed buffers to the garbage collector, and when it must ask for a collection of them.

import { memoryLevels } from '../budget/index.ts'
import type { HeapSizes } from './heap-growth.ts'

const mebibyte = 1024 * 1024
/** Marking a larger heap for each 64 MiB of buffers costs more than detaching them does. */
const heapBytesMax = 256 * mebibyte
/** With less room in the budget, freed buffers could cause a shortage. */
const roomBytesMin = 512 * mebibyte
/** Fewer freed bytes are not worth a collection. */
const collectedBytesMin = 8 * mebibyte
const quietMs = 1_000

/** Whether freed buffers must be detached from now on. */
export function needsDetaching({ heapBytes, bufferBytes, budgetBytes }: HeapSizes): boolean {
  const roomBytes = memoryLevels.collected * budgetBytes - heapBytes - bufferBytes
  return heapBytes > heapBytesMax || roomBytes < roomBytesMin
}

/**
 * Notices that buffers were freed and no more follow, as after a load or a large deletion. V8 collects only while the process
 * allocates, so it would keep them.
 */
export class LeftBuffers {
  #leftBytes = 0
  #changedMs = 0
  #collectedBytes = 0

  /** Whether a collection should begin now. `leftBytes` is the size of all buffers that were ever left to the collector. */
  isCollectionDue(leftBytes: number, nowMs: number): boolean {
    if (leftBytes !== this.#leftBytes) this.#changedMs = nowMs
    this.#leftBytes = leftBytes
    if (leftBytes - this.#collectedBytes < collectedBytesMin || nowMs - this.#changedMs < quietMs)
      return false
    this.#collectedBytes = leftBytes
    return true
  }
}
