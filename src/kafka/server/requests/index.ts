/**
 * kafka/server/requests: what holds for every request, whatever its API.
 *
 * Files in reading order: `limits`, `turns` (divides the work of a large request), `error-map`, `refused-batches` (what a
 * connection may have to retry), `early-batches` (what a recreated topic has refused), `counts`.
 */
export { countOne, createCounts, type KafkaCounts } from './counts.ts'
export { EarlyBatches } from './early-batches.ts'
export { type Failure, failureOf, fetchErrorCode, none, refusal } from './error-map.ts'
export { defaultKafkaLimits, type KafkaLimits } from './limits.ts'
export { type AppendStart, RefusedBatches } from './refused-batches.ts'
export {
  distinct,
  firstTimes,
  itemsPerTurn,
  mapInTurns,
  mapPartitions,
  mapPartitionsInParallel,
  parallelItemsMax,
  sortInTurns,
  Turn,
} from './turns.ts'
