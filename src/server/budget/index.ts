/**
 * budget: the memory and disk space of a node, shared by all protocols. It reads the gauges of both, throttles or refuses writes
 * before they run out, and tells the other nodes by gossip.
 *
 * Files in reading order: `budget-rules` (the levels), `cluster-rules` (what the shortages of other nodes mean),
 * `gauge-contract`, `budget`.
 */
export { type BudgetCluster, type BudgetStatus, fittingSegmentBytes, MeasuredBudget } from './budget.ts'
export {
  ballastBytes,
  type DiskSpace,
  diskReserveBytes,
  diskReserveBytesMax,
  memoryLevels,
} from './budget-rules.ts'
export type { DiskGauge, MemoryGauge } from './gauge-contract.ts'
