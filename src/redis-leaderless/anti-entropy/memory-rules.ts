/**
 * What replication does when memory is short. Each node decides alone whether a write fits, and every replica must then store it.
 * So the writes on their way count as used memory too, and a node whose memory is exhausted accepts no more.
 */
import type { NodeBudget } from '../../base/io/index.ts'
import { hasValue, type Update } from '../../redis/crdt/index.ts'

/** A backlog of this size, a few batches, is always allowed. */
const backlogBytesMin = 1024 * 1024

/**
 * Whether writes should wait for the peers, which lack `backlogBytes` of the local ones. Each member may have as much on its way
 * to this one, so each gets an equal part of the spare memory. Members are assumed to have the same budget.
 */
export function isBacklogTooLarge(
  backlogBytes: number,
  memberCount: number,
  budget: NodeBudget | undefined,
): boolean {
  if (backlogBytes <= backlogBytesMin || budget?.spare === undefined) return false
  return backlogBytes * memberCount > (budget.spareHeapBytes?.() ?? budget.spare().memoryBytes)
}

/** Whether this node must leave the updates with its peer for now. It always takes tombstones, which free memory. */
export function lacksMemoryFor(updates: readonly Update[], budget: NodeBudget | undefined): boolean {
  return budget?.isMemoryExhausted?.() === true && !updates.every(isTombstone)
}

export function isTombstone({ register }: Update): boolean {
  return !hasValue(register)
}
