/**
 * budget: the memory and disk space of a node, shared by all protocols. It measures both, throttles or refuses Kafka and Redis
 * writes before they run out, and tells the other nodes by gossip.
 *
 * Files in reading order: `budget-rules` (the levels), `budget`, `memory-gauge` with `heap-limit`, `disk-gauge`.
 */
export { type BudgetStatus, fittingSegmentBytes, MeasuredBudget } from './budget.ts'
export { createDiskGauge } from './disk-gauge.ts'
export {
  createMemoryGauge,
  machineMemoryBytes,
  processMemoryBytes,
  type SharedMemory,
} from './memory-gauge.ts'
