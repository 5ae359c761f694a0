/** The part of a backup with keys, leases, users and jobs. It is a snapshot of etcd. */

import { shownText } from '../../../base/terminal/index.ts'
import {
  type Backup,
  backupStatus,
  backupUsers,
  countJobs,
  type JobCounts,
} from '../../../etcd/backup/index.ts'
import type { BackupFile } from './snapshot-file.ts'

export interface KeysPart {
  /** SHA-256 of the file without the checksum at its end, in hex. */
  readonly sha256: string
  readonly bytes: number
  readonly revision: number
  readonly keyCount: number
  readonly userCount: number
  /** Missing if the backup has no job queue. */
  readonly jobs?: JobCounts
}

const shownUsersMax = 5

/** Returns the counts and the hash for the manifest. Reads the whole file. Error: `data-damaged`. */
export function describeKeys(backup: Backup, { sha256 }: BackupFile): KeysPart {
  const { revision, totalKey, totalSize } = backupStatus(backup)
  const [userCount, jobs] = [backupUsers(backup).length, countJobs(backup.jobRows())]
  return { sha256, bytes: totalSize, revision, keyCount: totalKey, userCount, ...(jobs && { jobs }) }
}

/** Names the users who could not log in to an etcd that is restored from this file. Undefined if there are none. */
export function passwordWarning(backup: Backup): string | undefined {
  const locked = backupUsers(backup).filter(({ hasPassword, hash }) => hasPassword && hash === undefined)
  if (locked.length === 0) return undefined
  const names = locked.slice(0, shownUsersMax).map(({ name }) => shownText(Buffer.from(name)))
  const others = locked.length > names.length ? ` and ${locked.length - names.length} more` : ''
  return (
    `etcd cannot check the passwords of these users: ${names.join(', ')}${others}. Before a restore into etcd, ` +
    'set them again with "quorate user passwd NAME", and save again.'
  )
}
