/**
 * kafka/backup: topics in backups. A directory has the records of all partitions, and the state of topics and consumer groups at
 * one moment.
 *
 * Invariants
 * 1. A directory always has the last whole backup. A save adds files, then replaces the list of files, and only then removes what
 *    the new list does not need.
 * 2. A file gets its name when it is complete and durable. The name has the checksum of the content.
 * 3. Restored records have the offsets, timestamps and leader epochs that they had.
 * 4. A transaction is in the restored topics completely, with the offsets that it has committed, or it is aborted in all of them.
 *
 * Files in reading order: `rows` (the list), `batch-files` (records), `backup-directory` (both together), `beginning`,
 * `save`, `restore`. `offline-groups` completes a list for which some partition groups could not be read.
 * One topic goes into a running cluster by `saved-topic` and `restore-steps`.
 * The state of a partition group is built by `RestoredLog` of `kafka/state`. Format: docs/internals/formats/backups.md.
 */
export {
  checkTopicBackup,
  openTopicBackup,
  removeUnused,
  type TopicBackup,
  type TopicBackupStatus,
  topicBackupStatus,
  writeDurably,
} from './backup-directory.ts'
export {
  BatchWriter,
  blankOf,
  parseFileName,
  readBatches,
  unfinishedName as unfinishedBatchesName,
} from './batch-files.ts'
export { withBeginning } from './beginning.ts'
export { beyondUnsavedTransactions, LastRows, type OfflineGroup, offlineGroupOf } from './offline-groups.ts'
export { type RestoredGroup, restoredCatalog, restoreTopics } from './restore.ts'
export {
  type BeginStep,
  type FinishStep,
  type FoundTopic,
  type GroupsStep,
  type InspectStep,
  type RestoreAction,
  type RestoreResponses,
  type RestoreStep,
  restoreActionOf,
  restoreStepProblem,
  schemaChecksumOf,
  schemaEntryName,
  type TopicRestore,
  type WriteStep,
} from './restore-steps.ts'
export { type BackupRow, encodeRows, type HeadRow, type PartitionRow, RowReader } from './rows.ts'
export { addTopics, type BackupSource, saveTopics, withOpenTopics, withoutTopicsOf } from './save.ts'
export {
  findSavedTopic,
  type RestoredBatch,
  restoredBatchesOf,
  type SavedTopic,
  type SavedTopicTable,
  savedTopicIds,
  savedTopicTable,
} from './saved-topic.ts'
