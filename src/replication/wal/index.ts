/**
 * wal: the files in which a node keeps its log: the write-ahead log, the hard states and the snapshots.
 * An entry, a term or a vote is acknowledged only after it is durable here.
 *
 * Terms
 * - The *journal* is one sequence of *records* for all groups of a node. It is stored in *segments*, files of bounded size.
 * - A record is an entry, or a change of a group's log: `truncate` removes entries from the end, `release` removes entries
 *   from the start, `reset` replaces the whole log by a snapshot.
 * - A *batch* is the set of records in one durable write.
 * - *Synced through* is a position in the journal. Everything before it was durable when the position was written down. Every
 *   record and every saved hard state carries one.
 * - *Corruption* is damage to bytes that were durable. A *torn tail* is the rest of a batch that a crash interrupted.
 *
 * Invariants of the write-ahead log
 * 1. Writes become durable, and resolve, in the order of the calls. A new term or vote is durable before the entries that came
 *    with it. A new commit index may be saved later, but a saved one never exceeds the durable entries.
 * 2. One batch is written at a time, as one write into one segment. So everything before the batch of a valid record was
 *    durable, and only the last batch of the newest segment can be incomplete.
 * 3. Replaying the records in order gives the log of each group. A truncation is a record, so a crash cannot bring truncated
 *    entries back.
 * 4. Let r be the first position without a valid record. The bytes at r are corrupt if they were durable: r lies in a closed
 *    segment, or before the synced-through position of a later record or of a hard state. The open then fails with
 *    `data-damaged`, as it does when a segment is missing. Otherwise a torn tail starts at r, and recovery cuts it off. The cut
 *    entries may have been acknowledged, so each group keeps `endBeforeCut`: the highest index that it may have lost. It is
 *    durable before the tail is cut, and kept until the commit index reaches it.
 * 5. After the open everything that was read is durable: the last batch and the hard states were written again, and the torn
 *    tail was overwritten with zeros.
 * 6. A full disk rejects the batch and everything queued behind it, and the log continues. Bytes that the failed write left are
 *    overwritten with zeros before the next batch. Any other error ends the log: a failed write or sync is never retried.
 * 7. Every read verifies the checksums of header and payload. Recovery also verifies the checksum chain of each group.
 * 8. A segment is removed only after every group has released all its entries in it, and the releases are durable.
 * 9. A drop first saves a tombstone in the hard state, and ends with a `reset` to index 0. Between the two, the log is whole but
 *    marked, so the caller can delete its snapshots in any order, also on a full disk. Term, vote and tombstone stay for ever.
 * 10. `openRepairedLog` replaces a corrupt log by a new one, in which each group has the entries before its first missing one. A
 *    group that may have lost entries keeps term and vote, and gets `lostEnd`, an upper bound of its old end. If no other node
 *    has such a group, or the hard states are lost, nothing changes and the open fails. The old files stay until the entries
 *    are back. Corruption that is found while the log is open costs no entry: snapshots replace the segment.
 *
 * Synced through is a position in the journal and not an index of a group: one write holds records of many groups, and an index
 * says nothing about the other groups. An index would also have to be lowered before each truncation. Each record also carries
 * the end of its batch, so the first surviving record shows how much of the batch is missing.
 *
 * Files in reading order: `log-contract` (interface), `record` (format of records and batches), `segmented-log` (files),
 * `journal` (writes), `group-log` and `read-entries` (reads), `hard-state-file`, `write-ahead-log` and `log-recovery` (open),
 * `stopped-log` (opens only to read). For corruption at the open: `log-repair`, with `log-salvage`, `salvaged-group`,
 * `salvaged-segments` and `log-swap`. Later: `log-damage` with `segment-check`.
 * Then `snapshot-contract`, `snapshot-store` and, for a faster start, `live-keys`. The formats are in docs/internals/formats.
 *
 * Sources: Joshi, Patterns of Distributed Systems (Write-Ahead Log, Segmented Log, Low-Water Mark); etcd's wal package;
 * Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage (FAST 2018); Rebello et al., Can Applications Recover
 * from fsync Failures? (ATC 2020).
 * Not included: fetching single entries from any peer, as that paper does. It would also save a group in which every replica has
 * lost other entries. Compression.
 */
export { type LiveKeysFile, namesOtherState, readLiveKeys, writeLiveKeys } from './live-keys.ts'
export type { LogGauges, LogWrite, RecoveredGroup, StoredPart, WriteAheadLog } from './log-contract.ts'
export { type OtherCopies, openRepairedLog } from './log-repair.ts'
export { removeDamagedLog } from './log-swap.ts'
export type { SnapshotFile, SnapshotReceiver, SnapshotStore } from './snapshot-contract.ts'
export { parseName } from './snapshot-format.ts'
export { openSnapshotStore, removeSnapshots } from './snapshot-store.ts'
export { openStoppedLog } from './stopped-log.ts'
export { openWriteAheadLog } from './write-ahead-log.ts'
