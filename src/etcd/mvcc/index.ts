/**
 * mvcc: the state machine behind the etcd API. It applies commands from the log and serves ranges, leases and watches. The
 * module is pure: the same commands in the same order give the same state, the same responses and the same digest on
 * every replica. The state is in a store (replication/tables), except for the index of the live keys.
 *
 * Terms:
 * - *Operation*: a range, put, delete or transaction on keys. A *command* is what one log entry asks for: an operation
 *   that writes, a compaction, or a change of a lease.
 * - *Revision*: number of the state. Each command that changes a key takes the next one. *Sub-revisions* number the
 *   changes within a revision.
 * - *Version*: one state of a key, from one revision to the next. A *tombstone* records that the key was deleted. The
 *   *record* of a version or tombstone is its content in the table `revisions`.
 * - *Encoded key*: a client key in the encoding by which rows sort. A *row key* is the encoded key, cut to the key size of
 *   the store.
 * - *Live row*: entry of the key index. It says where the newest version of a live key is.
 * - *View*: the keys as of one revision, for reads that pause.
 * - *Cached chunk*: the encoded pairs of consecutive keys, kept for the next range that reads them.
 * - *Session*: a lease whose holder numbers its requests, so that a retry is not applied twice.
 * - *Catalog*: small named entries that all members share, for the cluster itself. Clients of etcd do not see them. A
 *   transaction can add entries for work that the cluster does afterwards, such as appending records to topics.
 *
 * Invariants:
 * 1. A command that changes a key takes exactly one revision. A refused command, or one without a change, takes none.
 * 2. All checks of a command run before its first write, so a command is applied completely or not at all.
 * 3. Each version since the last compaction has a record in `revisions`. `history` has a row for each tombstone and for
 *    every eighth superseded version. The key index, in memory, has each live key and is rebuilt from the records.
 * 4. Each batch for the store contains the meta row. So a crash leaves a consistent state with its applied index, or,
 *    while the rows of a large deletion are written, one that is marked for a rebuild from snapshot and log.
 * 5. The digest depends only on the applied commands, and not on flushes or on the progress of compaction.
 * 6. The content hash is the sum over all rows of the store. It shows whether the store has lost something.
 * 7. A range that pauses sees one revision. If a snapshot replaces the state meanwhile, the range fails.
 * 8. A watcher gets each matching change once, in order, and never a part of a revision or an unapplied one. Progress is
 *    never ahead of an event. A watcher that starts below the last compaction gets an error.
 * 9. A numbered request is applied once. Its response, also a refusal, is stored until the client has received it.
 * 10. Every queue and cache has a limit: responses per session and in total, events in memory, watchers per stream.
 * 11. A cached chunk equals what a read of the store returns. A write to a key first removes the chunk that contains it.
 * 12. A change of the catalog changes nothing that clients of etcd can see. Without entries, the bytes of the state and of
 *     its snapshots are those of a format that has no catalog.
 * 13. A command with an access version has no effect if permissions have changed since they were checked.
 * 14. A long command may be paused between two steps. Until its end, reads and watchers see the revision before it.
 * 15. A command that throws, as for a damaged row, shows nothing and stores nothing. Reads fail until the next restore.
 *
 * Files in reading order (docs/internals/formats/keys.md describes the tables):
 * - `contract` is the interface, and `core` connects the parts.
 * - Commands: `command-codec`, `operations`, `applier`, and `describe-command` for people.
 * - Keys: `key-space` has the versions of all keys. It uses `key-index` with `key-index-builder` (live keys), `versions`
 *   (older ones), `key-layers` (long keys), and `deferred-deletes` (large deletions).
 * - Reads: `view`, `range`, `sort`, `scan`, `key-counts`, `range-cache` with `cached-range`.
 * - Store: `tables`, `rows`, `meta-row`, `content` (hashes), `scrub`, `compaction`, `history-meter`, `snapshot` with
 *   `restore` and `revision-gaps`, and for backups `state-items`, `job-tracker` and `skipped-revisions`.
 * - Leases and sessions: `lease-table`, `lease-deadlines`, `sessions` with `response-codec`.
 * - Catalog: `catalog`.
 * - Watches: `watch-hub`, `watch-registry`, `watch-stream`, `watcher`, `revision-events`.
 *
 * Not included: the meaning of users and permissions (cluster/auth), and a limit on the size of a response, which etcd does
 * not have either.
 *
 * Sources: etcd's API guarantees and its robustness model; Ongaro, "Consensus", 2014, section 6.3 (sessions); Mao,
 * Kohler, Morris, "Cache craftiness" (Masstree), 2012, for keys longer than the store allows.
 */

export { leaseTtlSecondsMax } from './applier.ts'
export { additionName, currentAccessVersion } from './catalog.ts'
export {
  clusterVersionMax,
  decodeCommand,
  encodeCommand,
  transactionDepthMax,
} from './command-codec.ts'
export type {
  Applied,
  Command,
  Compare,
  CompareResult,
  CompareTarget,
  ConsistentCoreReads,
  DeleteRangeOperation,
  DeleteRangeResult,
  KeyInterval,
  KeyValue,
  LeaderTasks,
  Operation,
  OperationResult,
  PutOperation,
  PutResult,
  RangeOperation,
  RangeResult,
  RangeSink,
  Refusal,
  SessionStamp,
  SortOrder,
  SortTarget,
  TransactionOperation,
  TransactionResult,
  WatchCreate,
  WatchEvent,
  WatchOutput,
  WatchStream,
  WriteCommand,
} from './contract.ts'
export { type ConsistentCore, createConsistentCore } from './core.ts'
export { type CommandDescription, describeCommand } from './describe-command.ts'
export type { JobTableRow, JobTracker } from './job-tracker.ts'
export type { LeaseRecord } from './lease-table.ts'
export { checkOperation, type OperationLimits } from './operations.ts'
export { everyKey, plainRange } from './range.ts'
export { defaultRangeCacheLimits, type RangeCacheLimits } from './range-cache.ts'
export { RevisionGaps } from './revision-gaps.ts'
export { isSkipMark, skipEntryName } from './skipped-revisions.ts'
export { encodeStateItems, type StateItem, StateItemReader } from './state-items.ts'
export { prefixRange } from './tables.ts'
export { defaultWatchLimits, type WatchLimits } from './watch-hub.ts'
