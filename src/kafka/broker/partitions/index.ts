/**
 * kafka/broker/partitions: the partition groups of this node, and the way to those on other nodes.
 *
 * Files in reading order:
 * - `partition-groups` starts the groups. `partition-group` is one of them: its log, its state and its files.
 * - Appends: `append-commands` packs batches, `producer-room` limits the producers that they may add, and `batch-inspector` reads
 *   inside them. `stored-batches` finds the retries of producers that a partition has forgotten.
 * - Reads: `read-ahead` (the next batches, before a consumer asks), `replica-reads` (at a follower).
 * - `group-access`: a partition group, here or elsewhere. `coordinators`, `group-slots`: which group has which slots.
 * - `partition-splitter` proposes a split and records it in the catalog. `traffic` has the counters for the metrics.
 */
export { commandsOf, segmentsOf, storedBatchBytesMax } from './append-commands.ts'
export { BatchInspector } from './batch-inspector.ts'
export { Coordinators } from './coordinators.ts'
export {
  type Ask,
  type AskPartitions,
  GroupAccess,
  type GroupAccessOptions,
  type Replica,
  requirePartitions,
} from './group-access.ts'
export { firstGroupNumber, slotsOf } from './group-slots.ts'
export type { PartitionGroup } from './partition-group.ts'
export { PartitionGroups } from './partition-groups.ts'
export { ProducerRoom } from './producer-room.ts'
export { ReadAhead } from './read-ahead.ts'
export { LocalReads, replicasInSync } from './replica-reads.ts'
export { StoredBatches } from './stored-batches.ts'
export { Traffic, type TrafficCounts } from './traffic.ts'
