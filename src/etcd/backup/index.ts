/**
 * backup: converts the state of group 0 into the files that etcd's tools save and restore, and back.
 *
 * Terms:
 * - *Backup*: a file with the state as of one revision. etcd calls it a snapshot.
 * - *Database*: the content of such a file, a bbolt file with etcd's buckets. etcd also keeps it in `member/snap/db`.
 * - *First format*: what `etcdctl snapshot save` got from Quorate 0.1.
 *
 * Invariants:
 * 1. Every key keeps its revisions, its version, its value and its lease, in both directions.
 * 2. A change without the version before it, and a change without a key, are valid: compaction and `--bump-revision` of etcd
 *    leave them behind.
 * 3. Users, roles and permissions are part of a backup, and so is whether access control is on. The key for tokens is not.
 * 4. A backup leaves out the state of the cluster itself: members, topics, and responses that wait for their clients.
 * 5. The job queues are of the same moment as the keys, in a bucket that exists only if they have rows.
 *
 * Files in reading order: `etcd-schema` (the buckets), `access-buckets` (users), `job-rows`, `etcd-writer`, `etcd-reader`,
 * `first-format`, `restored-state`, `backup-content` (the last revision alone), `etcd-log` (what a copied database lacks).
 * Source: the packages storage/schema and storage/mvcc of etcd's server 3.6. docs/internals/formats/backups.md describes the
 * files.
 */
export { accessEntriesIn } from './access-buckets.ts'
export { BackupContent, type BackupRole, type BackupUser, backupUsers } from './backup-content.ts'
export { changesAfter } from './etcd-log.ts'
export { type ClusterFacts, EtcdWriter, storageVersion } from './etcd-writer.ts'
export {
  countJobs,
  JobChunkWriter,
  type JobCounts,
  type JobRowChange,
  jobChangesIn,
  jobChunksOf,
  withoutDeleted,
} from './job-rows.ts'
export {
  type Backup,
  backupStatus,
  openBackup,
  type RestoredState,
  restoredPlace,
  restoredState,
} from './restored-state.ts'
