import type { NodeBudget } from '../../base/io/index.ts'

/** The memory of a process, with its garbage. */
export interface MemoryUse {
  /** V8's heap, and the buffers and long strings outside of it. */
  readonly usedBytes: number
  /** What V8's heap can still hold. */
  readonly freeHeapBytes: number
}

const mebibyte = 1024 * 1024
/** The memory that a script gets on a large node. */
const usualBytes = 2048 * mebibyte
/** A script may fill the budget up to this share, from which on the producers of Kafka would be throttled. */
const budgetShareMax = 0.85
/**
 * A full node must still run the scripts that empty it, and their garbage counts until V8 collects it. So a script gets `bytes`
 * unless that exceeds the budget by more than `overdraftBytes`, and always `bytesMin`.
 */
const onFullNode = { bytes: 128 * mebibyte, overdraftBytes: 64 * mebibyte, bytesMin: 16 * mebibyte }

/** Returns how much memory a script may add to the current use. */
export function scriptRoomBytes({ usedBytes, freeHeapBytes }: MemoryUse, budget: NodeBudget): number {
  const { memoryBytesMax } = budget
  const roomBytes = Math.max(
    Math.min(budget.bufferBytesMax(usualBytes), budgetShareMax * memoryBytesMax - usedBytes),
    Math.min(onFullNode.bytes, memoryBytesMax + onFullNode.overdraftBytes - usedBytes),
    onFullNode.bytesMin,
  )
  // V8 ends the process when its heap is full, and the rest of the node needs that heap too.
  return Math.min(roomBytes, freeHeapBytes / 2)
}
