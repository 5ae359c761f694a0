import { crc32c, emptyBytes, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { BoltReader } from '../bbolt/index.ts'
import type { JobTableRow, StateItem } from '../mvcc/index.ts'
import { accessEntriesOf } from './access-buckets.ts'
import {
  bucketNames,
  decodeChange,
  decodeLeaseMessage,
  decodeNumber,
  decodeRevision,
  metaNames,
} from './etcd-schema.ts'
import { jobChangesIn, withoutDeleted } from './job-rows.ts'

/** CRC-32C over all buckets, as `etcdctl snapshot status` prints it. Reads the whole database. Error: `data-damaged`. */
export function hashOfDatabase(file: BoltReader): number {
  let hash = 0
  for (const bucket of file.buckets) {
    hash = crc32c(utf8Encode(bucket), hash)
    for (const { key, value } of file.pairs(bucket)) hash = crc32c(value, crc32c(key, hash))
  }
  return hash
}

/** Yields the leases, access entries and changes of a database. Then returns its last revision and its compaction revision. */
export function* itemsOfDatabase(
  file: BoltReader,
): Generator<StateItem, { revision: number; compactRevision: number }, void> {
  for (const { value } of file.pairs(bucketNames.leases)) {
    yield { kind: 'lease', lease: decodeLeaseMessage(value) }
  }
  for (const entry of accessEntriesOf(file)) yield { kind: 'catalog', entry }
  let last = 1
  let skipped = -1
  for (const { key, value } of file.pairs(bucketNames.keys)) {
    last = decodeRevision(key).revision
    const change = decodeChange(key, value)
    if (change === undefined) skipped = last
    else yield change
  }
  const meta = metaOf(file)
  const compactions = [metaNames.compaction, metaNames.finishedCompaction]
    .map((name) => meta.get(name))
    .map((value) => (value === undefined ? -1 : decodeRevision(value).revision))
  // Skipped revisions have no changes, so only a compaction can account for them.
  const compactRevision = Math.max(skipped, ...compactions)
  // A compaction can remove the change of its own revision.
  return { revision: Math.max(last, compactRevision), compactRevision }
}

/** The rows of the job queues, in no order. */
export function jobRowsOfDatabase(file: BoltReader): Iterable<JobTableRow> {
  return withoutDeleted(jobChangesIn(file.pairs(bucketNames.jobs).map(({ value }) => value)))
}

/** Returns the index of the last log entry that the database has applied, or 0 if it does not record one. */
export function appliedIndexOf(file: BoltReader): number {
  const value = metaOf(file).get(metaNames.appliedIndex)
  return value === undefined ? 0 : decodeNumber(value)
}

/** The version of etcd whose format the database has. Empty before 3.6. */
export function versionOfDatabase(file: BoltReader): string {
  return utf8Decode(metaOf(file).get(metaNames.version) ?? emptyBytes) ?? ''
}

function metaOf(file: BoltReader): ReadonlyMap<string, Uint8Array> {
  const names: readonly string[] = Object.values(metaNames)
  const found = new Map<string, Uint8Array>()
  for (const { key, value } of file.pairs(bucketNames.meta)) {
    const name = utf8Decode(key) ?? ''
    if (names.includes(name)) found.set(name, value)
  }
  return found
}
