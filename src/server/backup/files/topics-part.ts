/** Topics in `quorate backup`, and in `quorate snapshot` with the flag --topics. */

import type { Disk } from '../../../base/io/index.ts'
import { createNodeDisk, lockDirectory } from '../../../base/platform/index.ts'
import { Progress } from '../../../base/terminal/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import {
  addTopics,
  type BackupRow,
  type BackupSource,
  checkTopicBackup,
  type HeadRow,
  openTopicBackup,
  type RestoredGroup,
  restoreTopics,
  saveTopics,
  type TopicBackup,
  type TopicBackupStatus,
  topicBackupStatus,
} from '../../../kafka/backup/index.ts'

export interface TopicsPart extends TopicBackupStatus {
  /** The checksum of the list, which contains those of all files. */
  readonly checksum: string
  readonly directories: NonNullable<HeadRow['directories']>
  /** The keys were cut together with the topics. */
  readonly isCut?: true
}

interface SavedKeys {
  readonly revision: number
  /** The state of the topics before the keys were saved. */
  readonly beginning?: readonly BackupRow[] | undefined
}

export interface SavedTopics extends TopicBackup {
  /** The disk on which both the files of the backup and local files can be opened. */
  readonly disk: Disk
}

/**
 * Saves the topics with a list of their own, and keeps the files of the save `before`.
 *
 * Error `data-wrong-cluster`: the cluster was created anew since then. With the same flags it has the same id, and its
 * empty state would replace the only copy of the lost one.
 */
export async function addTopicsPart(
  source: BackupSource,
  { disk, directory, list }: { readonly disk: Disk; readonly directory: string; readonly list: string },
  { before, ...keys }: SavedKeys & { readonly before: Pick<TopicsPart, 'directories'> | undefined },
): Promise<TopicsPart> {
  let directories: TopicsPart['directories'] = {}
  const checkCluster = (head: HeadRow): void => {
    directories = head.directories ?? {}
    if (Object.entries(directories).every(([id, own]) => (before?.directories[id] ?? own) === own)) return
    const text = 'the backup there is of an earlier cluster with the same id: use a new directory or prefix'
    throw new QuorateError('data-wrong-cluster', text)
  }
  await withProgress('received', (advance) =>
    addTopics({ disk, directory, source, ...keys, advance, checkCluster }, list),
  )
  const backup = await openTopicBackup(disk, directory, list)
  return { ...topicBackupStatus(backup), checksum: backup.checksum, directories }
}

/** Saves the topics of the member. Returns a summary for the user. */
export async function saveTopicDirectory(
  source: BackupSource,
  directory: string,
  keys: SavedKeys,
): Promise<string> {
  const disk = createNodeDisk()
  await disk.makeDirectory(directory)
  const lock = await lockDirectory(directory)
  try {
    const received = await withProgress('received', (advance) =>
      saveTopics({ disk, directory, source, ...keys, advance }),
    )
    const { rows } = await openTopicBackup(disk, directory)
    const partitions = rows.filter(({ kind }) => kind === 'partition').length
    return `saved the topics in ${directory}: ${partitions} partitions, ${received} new bytes of records`
  } finally {
    await lock.release()
  }
}

/** Reads everything. Errors: those of `openTopicBackup`, `data-damaged`. */
export async function checkTopicDirectory(
  directory: string,
  list?: string,
  disk: Disk = createNodeDisk(),
): Promise<{ readonly backup: SavedTopics; readonly status: TopicBackupStatus }> {
  const backup = { ...(await openTopicBackup(disk, directory, list)), disk }
  let status: TopicBackupStatus | undefined
  await withProgress('checked', async (advance) => {
    status = await checkTopicBackup(disk, backup, advance)
  })
  if (status === undefined) throw new QuorateError('cancelled', 'the check was interrupted')
  return { backup, status }
}

/** Refuses keys that are newer than the topics: records could be missing that belong to a key. */
export function checkOrder({ revision }: TopicBackup, keysRevision: number): void {
  if (keysRevision <= revision) return
  const text = `the keys are as at revision ${keysRevision}, and the topics were saved with revision ${revision}`
  throw new QuorateError(
    'flag-invalid',
    `${text}: records of the later changes are missing. Take the file of that save`,
  )
}

/** Writes the partition files into a new data directory. */
export async function* restoredGroups(
  backup: SavedTopics,
  dataDirectory: string,
): AsyncGenerator<RestoredGroup, void, void> {
  let bytes = 0
  const progress = new Progress(() => `${megabytes(bytes)} restored`)
  try {
    yield* restoreTopics(backup.disk, backup, `${dataDirectory}/topics`, (more) => {
      bytes += more
    })
  } finally {
    progress.end()
  }
}

/** Runs `work` with a progress line that ends with `done`. Returns the bytes that `work` has reported. */
async function withProgress(
  done: string,
  work: (advance: (bytes: number) => void) => Promise<unknown>,
): Promise<number> {
  let bytes = 0
  const progress = new Progress(() => `${megabytes(bytes)} of records ${done}`)
  try {
    await work((more) => {
      bytes += more
    })
  } finally {
    progress.end()
  }
  return bytes
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(0)} MB`
}
