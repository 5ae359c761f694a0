import { emptyBytes, type LeaseId, latin1FromBytes } from '../../base/util/index.ts'
import {
  accessName,
  type Credentials,
  decodeAccess,
  decodeUser,
  encodeUser,
  userPrefix,
} from '../../cluster/auth/index.ts'
import { BoltReader, type BoltSource } from '../bbolt/index.ts'
import {
  encodeStateItems,
  isSkipMark,
  type JobTableRow,
  RevisionGaps,
  type StateItem,
  skipEntryName,
} from '../mvcc/index.ts'
import { hasKnownPassword, isAccessEntry } from './access-buckets.ts'
import {
  appliedIndexOf,
  hashOfDatabase,
  itemsOfDatabase,
  jobRowsOfDatabase,
  versionOfDatabase,
} from './etcd-reader.ts'
import { isFirstFormat, itemsOfFirstFormat } from './first-format.ts'
import { countJobs, restoredJobItems } from './job-rows.ts'

/** A file with a state, in one of the formats that can be restored. */
export interface Backup {
  /** Undefined if the file has the first format of Quorate. */
  readonly database: BoltReader | undefined
  readonly sizeBytes: number
  /** Index of the last log entry that the saved state includes. 0 if it is not known. */
  readonly appliedIndex: number
  /** Yields the leases, changes and catalog entries. Then returns the last revision and the compaction revision. */
  items(): Generator<StateItem, { revision: number; compactRevision: number }, void>
  /** The rows of the job queues, in no order. They are of the same moment as the items. */
  jobRows(): Iterable<JobTableRow>
}

/** Opens a backup of either format. Error `data-damaged`, also from `items`: the file has neither format, or is incomplete. */
export function openBackup(source: BoltSource): Backup {
  if (isFirstFormat(source)) {
    return {
      database: undefined,
      sizeBytes: source.size,
      appliedIndex: 0,
      items: () => itemsOfFirstFormat(source),
      jobRows: () => [],
    }
  }
  const database = new BoltReader(source)
  const { sizeBytes } = database
  return {
    database,
    sizeBytes,
    appliedIndex: appliedIndexOf(database),
    items: () => itemsOfDatabase(database),
    jobRows: () => jobRowsOfDatabase(database),
  }
}

/** The fields that `etcdctl snapshot status` of etcd 3.6 prints, with the same names. */
export interface BackupStatus {
  /** The checksum of the database. Undefined for the first format. */
  readonly hash: number | undefined
  readonly revision: number
  /** Keys that exist at this revision. */
  readonly totalKey: number
  readonly totalSize: number
  readonly version: string
}

/** Reads the whole backup. Error: `data-damaged`. */
export function backupStatus(backup: Backup): BackupStatus {
  const { database, sizeBytes } = backup
  const keys = new Set<string>()
  const items = backup.items()
  let next = items.next()
  for (; next.done !== true; next = items.next()) {
    if (next.value.kind !== 'change') continue
    const { isPut, key } = next.value.record
    if (isPut) keys.add(latin1FromBytes(key))
    else keys.delete(latin1FromBytes(key))
  }
  return {
    hash: database && hashOfDatabase(database),
    revision: next.value.revision,
    totalKey: keys.size,
    totalSize: sizeBytes,
    version: database === undefined ? '' : versionOfDatabase(database),
  }
}

/** The state with which a restored cluster begins. It is a snapshot after the first entry of a new log. */
export interface RestoredState {
  readonly revision: number
  /** Whether access control is on. etcd calls it authentication. */
  readonly isAccessControlled: boolean
  /** Whether the user root has a password with which it can log in. Undefined: there is no such user. */
  readonly hasRootPassword: boolean | undefined
  /** The chunks of the snapshot. Reads the backup again. `added` are further entries of the catalog. */
  encode(added?: readonly AddedEntry[]): Generator<Uint8Array, void, void>
}

/** The log of a restored cluster begins after this entry. */
export const restoredPlace = { appliedIndex: 1, appliedTerm: 1 } as const

export interface RestoreChanges {
  /**
   * Added to the last revision. If it is not 0, everything before counts as compacted, so that a client with a cache has to read
   * again.
   */
  readonly bumpRevision: number
  /** If true, the new cluster's first command skips the revisions that the old one may have used. The history stays. */
  readonly skipsRevisions?: boolean
  /** The initial digest. It depends on the file, so that members notice if they were restored from different files. */
  readonly digest: number
  /** Replaces the password of the user root. */
  readonly rootCredentials?: Credentials | undefined
}

/** An entry of the catalog that is not from the backup of the keys. */
export interface AddedEntry {
  readonly name: string
  readonly value: Uint8Array
}

/** Returns the state that a backup restores. Reads the whole backup first, so that damage shows before anything is written. */
export function restoredState(backup: Backup, changes: RestoreChanges): RestoredState {
  const { bumpRevision, digest } = changes
  let isAccessControlled = false
  let hasRootPassword: boolean | undefined
  const gaps = new RevisionGaps()
  const items = backup.items()
  let next = items.next()
  for (; next.done !== true; next = items.next()) {
    if (next.value.kind === 'change')
      gaps.add(next.value.revision, next.value.sub, isSkipMark(next.value.record))
    if (next.value.kind !== 'catalog') continue
    const { name, value } = next.value.entry
    if (name === accessName) {
      isAccessControlled = decodeAccess(value)?.isEnabled ?? true
    }
    if (name === rootName)
      hasRootPassword = hasKnownPassword(decodeUser(value) ?? { roles: [], credentials: undefined })
  }
  const revision = next.value.revision + bumpRevision
  const compactRevision = bumpRevision > 0 ? revision : next.value.compactRevision
  const head = { ...restoredPlace, digest, revision, compactRevision }
  gaps.check(head)
  countJobs(backup.jobRows())
  const skip = changes.skipsRevisions === true ? [{ name: skipEntryName, value: emptyBytes }] : []
  return {
    revision,
    isAccessControlled,
    hasRootPassword,
    encode: (added = []) =>
      encodeStateItems(
        restoredItems([{ kind: 'head', head }, ...[...skip, ...added].map(addedItem)], backup, changes),
      ),
  }
}

function addedItem({ name, value }: AddedEntry): StateItem {
  return { kind: 'catalog', entry: { name, version: restoredPlace.appliedIndex, value } }
}

const rootName = `${userPrefix}root`

/**
 * Yields the items of the restored state. Of the backup's catalog, only the access entries are kept: the others belong to the old
 * cluster, and name topics whose records the file does not have.
 */
function* restoredItems(
  first: readonly StateItem[],
  backup: Backup,
  { rootCredentials }: RestoreChanges,
): Generator<StateItem, void, void> {
  yield* first
  const leases = new Set<LeaseId>()
  for (const item of backup.items()) {
    if (item.kind === 'lease') leases.add(item.lease.id)
    if (item.kind !== 'catalog') yield item
    else if (isAccessEntry(item.entry)) {
      const { name, value } = item.entry
      const user = name === rootName && rootCredentials !== undefined ? decodeUser(value) : undefined
      const changed =
        user === undefined ? value : encodeUser({ ...user, credentials: rootCredentials }, value)
      yield { kind: 'catalog', entry: { name, version: restoredPlace.appliedIndex, value: changed } }
    }
  }
  yield* restoredJobItems(backup.jobRows(), leases)
}
