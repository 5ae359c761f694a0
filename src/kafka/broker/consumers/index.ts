/**
 * kafka/broker/consumers: what is stored for consumer groups and share groups, and what they have not read.
 *
 * Files in reading order: `coordinator-store` (the consumer groups of a coordinator), `share-store` (how far share groups are in
 * partitions), `backlogs` (the unread records) with `committed-offsets`, `end-offsets` (for the lag), `committed-records` (for a
 * node that consumes by itself).
 */
export { Backlogs, type BacklogsOptions } from './backlogs.ts'
export { CommittedOffsets } from './committed-offsets.ts'
export { type CommittedPage, type CommittedRecord, CommittedRecords } from './committed-records.ts'
export { CoordinatorStore } from './coordinator-store.ts'
export { endOffsetsOver } from './end-offsets.ts'
export { PartitionShares } from './share-store.ts'
