/** Opens a backup in a directory or an object store, and verifies all its files. */
import { mkdir, rm, writeFile } from 'node:fs/promises'
import type { Disk } from '../../../base/io/index.ts'
import { createNodeDisk } from '../../../base/platform/index.ts'
import { present, QuorateError } from '../../../base/util/index.ts'
import {
  checkRedis,
  checkTopicDirectory,
  type Manifest,
  partPaths,
  readManifest,
  type SavedTopics,
  withBackup,
} from '../files/index.ts'
import type { Replay } from '../increments/index.ts'
import {
  type BackupStore,
  planRestore,
  type RestorePlan,
  readPlanned,
  type StateSource,
  type StoredDirectory,
} from '../store/index.ts'
import { replayOnto } from './replayed-backup.ts'
import { timeText } from './restore-time.ts'
import { clockWarning } from './warnings.ts'

export interface CheckedBackup {
  readonly manifest: Manifest
  /** A local directory with the manifest, the keys and the Redis data. */
  readonly directory: string
  readonly topics: SavedTopics
  /** Only for the newest state of a continuous backup: the times that --at takes. */
  readonly span?: { readonly from: string; readonly to: string }
  /** A warning, set if an older base was read in place of a damaged one. */
  readonly detour?: string | undefined
  readonly clockWarning?: string | undefined
}

export function foreignPartError(path: string): QuorateError {
  return new QuorateError('data-damaged', `${path} does not match the manifest: it is of another backup`)
}

/** Downloads and checks the state at `atMs`, or else the newest. Error `flag-invalid`: the store has nothing for that time. */
export async function fetchBackup(
  store: BackupStore,
  atMs: number | undefined,
  scratch: string,
): Promise<CheckedBackup> {
  const plan = await planRestore(store, atMs)
  const { result, detour } = await readPlanned(store, plan, (source) =>
    withDirectoryFor(source, scratch, (directory) => fetchState(plan, source, directory)),
  )
  return { ...result, detour, clockWarning: clockWarning(plan) }
}

/** Creates a directory for the backup in `scratch`, and calls `fill`. The directory stays, unless `fill` fails. */
export async function withDirectoryFor<Result>(
  { backup }: StateSource,
  scratch: string,
  fill: (directory: string) => Promise<Result>,
): Promise<Result> {
  const directory = `${scratch}/${backup.number}`
  await mkdir(directory, { mode: 0o700 })
  return await fill(directory).catch(async (error: unknown) => {
    await rm(directory, { recursive: true, force: true })
    throw error
  })
}

async function fetchState(plan: RestorePlan, source: StateSource, directory: string): Promise<CheckedBackup> {
  const { index, atMs, backup } = plan
  const { stored, addIncrements } = source
  // The top-level files are downloaded, because their readers are synchronous. The topics, in their folder, are streamed.
  for (const { path } of stored.files().filter((file) => /^\w[\w.]*$/.test(file.path)))
    await download(stored, path, directory)
  const disk = mounted(stored, directory)
  if (addIncrements === undefined) return await checkBackup(directory, disk)
  let { endedMs } = backup
  await replayOnto(disk, directory, async (replay) => {
    const reached = await addPlanned(plan, source, replay)
    endedMs = reached.endedMs
    return reached.beganMs
  })
  const firstBase = index.backups.find((each) => each.timeline !== undefined) ?? backup
  const span = { from: timeText(firstBase.endedMs), to: timeText(endedMs) }
  return { ...(await checkBackup(directory, disk)), ...(atMs === undefined && { span }) }
}

export async function download(stored: StoredDirectory, name: string, directory: string): Promise<void> {
  await writeFile(`${directory}/${name}`, stored.read(`${stored.path}/${name}`), { mode: 0o600 })
}

/** Adds the increments of a base, and returns the times of the last. Error `flag-invalid`: they end before the planned time. */
export async function addPlanned(
  { atMs, backup }: RestorePlan,
  { stored, addIncrements }: StateSource,
  replay: Replay,
): Promise<{ readonly beganMs: number; readonly endedMs: number }> {
  const { commit, isNewest } = await present(addIncrements, 'the backup is a base')(replay)
  const endedMs = Math.max(backup.endedMs, commit.endedMs)
  if (atMs === undefined || !isNewest || atMs <= endedMs) return { beganMs: commit.beganMs, endedMs }
  const text = `--at ${timeText(atMs)} is too late: the backup in ${stored.path} ends at ${timeText(endedMs)}`
  throw new QuorateError(
    'flag-invalid',
    `${text}, and the cluster was idle or not saved since. Leave out --at for that state, or wait for the next increment`,
  )
}

/** The local disk, on which the files of the topics in `stored` seem to be in `directory`. */
export function mounted(stored: StoredDirectory, directory: string): Disk {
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
