import type { Disk } from '../../base/io/index.ts'
import { QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { readParts } from './batch-files.ts'
import { type BackupRow, RowReader } from './rows.ts'

export const listName = 'topics'
const clusterName = 'cluster'
const readBytes = 1024 * 1024
const partitionForm = /^[0-9a-f]{32}-\d+$/

/** A whole backup of topics. */
export interface TopicBackup {
  readonly directory: string
  readonly rows: readonly BackupRow[]
  /** Revision of the keys that were saved before it. */
  readonly revision: number
  /** Checksum of the rows, which have the checksums of all files. */
  readonly checksum: string
}

export interface TopicBackupStatus {
  readonly revision: number
  readonly topics: number
  readonly partitions: number
  readonly groups: number
  readonly bytes: number
  /** The number of schemas in the schema registry, if there are any. */
  readonly schemas?: number
}

/** Called with the number of bytes since the last call. */
export type Advance = (bytes: number) => void

/**
 * Reads the list of a backup. Errors: `file-not-found` if there is no backup, or only an interrupted one; `data-damaged`,
 * `format-unsupported`.
 */
export async function openTopicBackup(
  disk: Disk,
  directory: string,
  list: string = listName,
): Promise<TopicBackup> {
  const path = `${directory}/${list}`
  if (!(await disk.exists(path))) {
    const isInterrupted = await disk.exists(`${directory}/${clusterName}`)
    const text = isInterrupted
      ? `the first save into ${directory} was interrupted; run it again`
      : `${directory} has no backup of topics`
    throw new QuorateError('file-not-found', text)
  }
  const reader = new RowReader()
  const file = await disk.open(path, { create: false })
  try {
    const size = await file.size()
    for (let position = 0; position < size;) {
      const part = new Uint8Array(Math.min(readBytes, size - position))
      const count = await file.read(position, part)
      if (count === 0) break
      reader.write(part.subarray(0, count))
      position += count
    }
  } finally {
    await file.close()
  }
  const rows = reader.finish()
  const [head] = rows
  const revision = head?.kind === 'head' ? (head.revision ?? 0) : 0
  return { directory, rows, revision, checksum: reader.checksum }
}

/** Reads all files, so that a damaged one is noticed. Error: `data-damaged`. */
export async function checkTopicBackup(
  disk: Disk,
  backup: TopicBackup,
  advance: Advance,
): Promise<TopicBackupStatus> {
  for (const row of backup.rows) {
    if (row.kind !== 'partition') continue
    for (const file of row.files ?? [])
      for await (const part of readParts(disk, `${backup.directory}/${row.name}`, file)) advance(part.length)
  }
  return topicBackupStatus(backup)
}

/** The status of a backup, according to its list of files. */
export function topicBackupStatus({ rows, revision }: TopicBackup): TopicBackupStatus {
  const groups = new Set<string>()
  let bytes = 0
  for (const row of rows) {
    if (row.kind === 'offset' || row.kind === 'group' || row.kind === 'share') groups.add(row.group)
    if (row.kind === 'partition') for (const file of row.files ?? []) bytes += file.bytes
  }
  const countOf = (prefix: string): number =>
    rows.filter((row) => row.kind === 'catalog' && row.name.startsWith(prefix)).length
  const [topics, schemas] = [countOf('topic/'), countOf('schemas/id/')]
  const partitions = rows.filter(({ kind }) => kind === 'partition').length
  return { revision, topics, partitions, groups: groups.size, bytes, ...(schemas > 0 && { schemas }) }
}

/**
 * Lets only one cluster save into a directory. Otherwise the empty topics of its successor could replace the backup of a lost
 * cluster. Errors: `data-wrong-cluster`, also if a member has its partitions there.
 */
export async function claimDirectory(disk: Disk, directory: string, cluster: string): Promise<void> {
  const path = `${directory}/${clusterName}`
  if (await disk.exists(path)) {
    const file = await disk.open(path, { create: false })
    const text = new Uint8Array(64)
    const size = await file.read(0, text).finally(() => file.close())
    const owner = utf8Decode(text.subarray(0, size)) ?? ''
    if (owner === cluster) return
    if (owner !== '') {
      const problem = `${directory} has the topics of the cluster ${owner}, and this one is ${cluster}: use a new directory`
      throw new QuorateError('data-wrong-cluster', problem)
    }
  } else if ((await disk.list(directory)).some((name) => partitionForm.test(name))) {
    // This may be the data of a member. A save would remove the files that it does not know.
    throw new QuorateError(
      'data-wrong-cluster',
      `${directory} has partitions, but no backup: use a new directory`,
    )
  }
  await writeDurably(disk, directory, clusterName, [utf8Encode(cluster)])
}

/** Removes the files that only earlier backups needed. */
export async function removeUnused(
  disk: Disk,
  { directory, rows }: Pick<TopicBackup, 'directory' | 'rows'>,
): Promise<void> {
  const used = new Map<string, ReadonlySet<string>>()
  for (const row of rows)
    if (row.kind === 'partition') used.set(row.name, new Set(row.files?.map(({ name }) => name)))
  for (const partition of await disk.list(directory)) {
    if (!partitionForm.test(partition)) continue
    const path = `${directory}/${partition}`
    const files = used.get(partition)
    if (files === undefined || files.size === 0) await disk.removeTree(path)
    else for (const name of await disk.list(path)) if (!files.has(name)) await disk.remove(`${path}/${name}`)
  }
}

/** Replaces a file atomically: after a crash, it has its old content or the new one. */
export async function writeDurably(
  disk: Disk,
  directory: string,
  name: string,
  parts: Iterable<Uint8Array>,
): Promise<void> {
  const path = `${directory}/${name}.new`
  await disk.remove(path)
  const file = await disk.open(path, { create: true })
  try {
    let position = 0
    for (const part of parts) {
      await file.write(position, [part])
      position += part.length
    }
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(path, `${directory}/${name}`)
  await disk.syncDirectory(directory)
}
