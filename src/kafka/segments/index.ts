/**
 * kafka/segments: the record batches of partitions on disk, from which clients read what is no longer in memory. The log made
 * each batch durable before, so these files are written later, in large steps.
 *
 * Terms
 * - segment: a file with the batches of a range of offsets. Only the last one of a partition grows.
 * - to compact a segment: to replace its file by one that lacks the records whose keys have newer ones.
 *
 * Invariants
 * 1. The files contain the segments of the state machine, with their lengths there. A start cuts or deletes everything else.
 * 2. A compacted file takes the place of the original only when it is complete and durable.
 * 3. A member that lacks files gets them from the leader, compacted or not, and never a mix of both.
 * 4. No reader gets a damaged batch as if it were good. It is replaced from another member, or its readers get an error.
 *
 * Files in reading order:
 * - `partition-files`: commits and reads. `stored-segments` knows what the files contain, `partition-writes` appends and removes,
 *   and `segment-rewrites` replaces a file. `partition-restore` prepares the files at a start, and `partition-transfer` fetches
 *   what a member lacks. `partition-moves` gives files to the child of a split. `partition-discard` frees a full disk.
 *   `partition-paths`, `partition-open-files` and `partition-parallel` are its tools.
 * - `partition-reads`: reads while their files are replaced. `segment-repair`: damaged batches come from other members,
 *   and with `compacted-repair` the files of compacted segments. `segment-scrub` reads what no client does.
 * - `segment-batches`, `segment-reads`: batches in one file. `segment-index`, `segment-indexes`: where a batch is in its file
 * - `compaction-rules`: what compaction removes. `compaction-plan`: when. `partition-compaction` does it for one partition, with
 *   `newest-offsets` and `compaction-pace`; `compacted-writer`, `compacted-segment` and `compacted-files` are about the new file.
 */
export { CompactionPace } from './compaction-pace.ts'
export { type CompactionPlan, type CompactionSettings, planCompaction } from './compaction-plan.ts'
export { PartitionCompaction } from './partition-compaction.ts'
export { discardDeleted } from './partition-discard.ts'
export { PartitionFiles } from './partition-files.ts'
export { PartitionThreads } from './partition-parallel.ts'
export { segmentPath } from './partition-paths.ts'
export { FetchedSegments, fetchPartitions, isDeletedAt, replicaOf, servePart } from './partition-transfer.ts'
export type { FindReplicas } from './segment-repair.ts'
export { segmentParts } from './segment-scrub.ts'
