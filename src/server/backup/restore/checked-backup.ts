/** Opens a backup in a directory or an object store, and verifies all its files. */
import { writeFile } from 'node:fs/promises'
import type { Disk } from '../../../base/io/index.ts'
import { createNodeDisk } from '../../../base/platform/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import {
  checkRedis,
  checkTopicDirectory,
  type Manifest,
  partPaths,
  readManifest,
  type SavedTopics,
  withBackup,
} from '../files/index.ts'
import { type BackupStore, backupAt, type StoredDirectory } from '../store/index.ts'
import { replayOnto } from './replayed-backup.ts'
import { timeText } from './restore-time.ts'

export interface CheckedBackup {
  readonly manifest: Manifest
  /** A local directory with the manifest, the keys and the Redis data. */
  readonly directory: string
  readonly topics: SavedTopics
  /** Only for the newest state of a continuous backup: the times that --at takes. */
  readonly span?: { readonly from: string; readonly to: string }
}

export function foreignPartError(path: string): QuorateError {
  return new QuorateError('data-damaged', `${path} does not match the manifest: it is of another backup`)
}

/** Without `atMs`, the newest state. Error `flag-invalid`: the store has nothing for that time. */
export async function fetchBackup(
  store: BackupStore,
  atMs: number | undefined,
  scratch: string,
): Promise<CheckedBackup> {
  const index = await store.index()
  const limitMs = atMs ?? Number.POSITIVE_INFINITY
  const backup = backupAt(index.backups, limitMs)
  if (backup === undefined) {
    const oldest = timeText(index.backups[0]?.endedMs ?? 0)
    throw new QuorateError(
      'flag-invalid',
      `--at ${timeText(limitMs)} is too early: the oldest backup in ${store.url} ended at ${oldest}`,
    )
  }
  const stored = await store.open(index, backup)
  // Their readers are synchronous. The topics, in a folder of their own, are streamed.
  for (const { path } of stored.files().filter((file) => /^\w[\w.]*$/.test(file.path)))
    await writeFile(`${scratch}/${path}`, stored.read(`${stored.path}/${path}`), { mode: 0o600 })
  const disk = mounted(stored, scratch)
  const { timeline } = backup
  if (timeline === undefined) return await checkBackup(scratch, disk)
  let { endedMs } = backup
  await replayOnto(disk, scratch, async (replay) => {
    const { commit, isNewest } = await store.timeline.replay(timeline, limitMs, replay)
    endedMs = Math.max(endedMs, commit.endedMs)
    if (atMs === undefined || !isNewest || atMs <= endedMs) return commit.beganMs
    const text = `--at ${timeText(atMs)} is too late: the backup in ${store.url} ends at ${timeText(endedMs)}`
    throw new QuorateError(
      'flag-invalid',
      `${text}, and the cluster was idle or not saved since. Leave out --at for that state`,
    )
  })
  const firstBase = index.backups.find((each) => each.timeline !== undefined) ?? backup
  const span = { from: timeText(firstBase.endedMs), to: timeText(endedMs) }
  return { ...(await checkBackup(scratch, disk)), ...(atMs === undefined && { span }) }
}

/** The local disk, on which the files of the topics in `stored` seem to be in `directory`. */
function mounted(stored: StoredDirectory, directory: string): Disk {
  const local = createNodeDisk()
  const files = stored.files().filter(({ path }) => path.includes('/'))
  const remote = new Map(files.map(({ path }) => [`${directory}/${path}`, `${stored.path}/${path}`]))
  return {
    ...local,
    open(path, options) {
      const found = remote.get(path)
      return found === undefined ? local.open(path, options) : stored.open(found, options)
    },
    exists: async (path) => remote.has(path) || (await local.exists(path)),
  }
}

/** Errors: those of `readManifest`; `data-damaged` if a part is damaged, missing, or of another save. */
export async function checkBackup(directory: string, disk: Disk): Promise<CheckedBackup> {
  const manifest = readManifest(directory)
  const { parts, number } = manifest
  const paths = partPaths(directory, number)
  const listPath = `${paths.topics.directory}/${paths.topics.list}`
  for (const path of [paths.keys, listPath, paths.redis, ...(parts.consistent ? [paths.consistent] : [])])
    if (!(await disk.exists(path)))
      throw new QuorateError('data-damaged', `the backup is incomplete: ${path} is missing`)
  const sha256 = await withBackup(paths.keys, 'required', (_, file) => file.sha256)
  if (sha256 !== parts.keys.sha256) throw foreignPartError(paths.keys)
  const { backup: topics } = await checkTopicDirectory(paths.topics.directory, paths.topics.list, disk)
  if (topics.checksum !== parts.topics.checksum) throw foreignPartError(listPath)
  checkRedis(paths.redis, parts.redis)
  if (parts.consistent !== undefined) checkRedis(paths.consistent, parts.consistent)
  return { manifest, directory, topics }
}
