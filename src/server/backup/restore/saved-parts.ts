/** Reads one part of a backup, and leaves the files of the others alone. */
import type { Disk } from '../../../base/io/index.ts'
import { createNodeDisk } from '../../../base/platform/index.ts'
import { Progress } from '../../../base/terminal/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import {
  checkTopicBackup,
  findSavedTopic,
  openTopicBackup,
  type SavedTopic,
  savedTopicIds,
  type TopicBackup,
} from '../../../kafka/backup/index.ts'
import { type Manifest, partPaths, readManifest } from '../files/index.ts'
import { Replay, type ReplayedPart, replayedTopicId, replayedTopics, spoolFor } from '../increments/index.ts'
import { missingTopicText, sizeText } from '../part-plans/index.ts'
import {
  type BackupStore,
  planRestore,
  type RestorePlan,
  readPlanned,
  type StateSource,
} from '../store/index.ts'
import { addPlanned, download, foreignPartError, mounted, withDirectoryFor } from './checked-backup.ts'
import { FileSpool } from './file-spool.ts'
import { timeText } from './restore-time.ts'
import { clockWarning } from './warnings.ts'

/** A backup whose manifest was read. */
export interface SavedState {
  /** For a continuous backup, that of the base. */
  readonly manifest: Manifest
  readonly directory: string
  /** Has the local files, and those of the topics. */
  readonly disk: Disk
  readonly stored?: { readonly store: BackupStore; readonly plan: RestorePlan; readonly source: StateSource }
}

export interface SavedPart {
  readonly savedAt: string
  /** Reads all that the restore will read. Error: `data-damaged`. */
  check(): Promise<void>
}

/** Each costs three requests. */
const searchedBackupsMax = 30

/** Errors: those of `readManifest`. */
export function stateInDirectory(directory: string): SavedState {
  return { manifest: readManifest(directory), directory, disk: createNodeDisk() }
}

/** `read` runs again with an older base if it finds damage. Errors: those of `fetchBackup` and of `read`. */
export async function readStateInStore<Result>(
  store: BackupStore,
  { atMs, scratch }: { readonly atMs: number | undefined; readonly scratch: string },
  read: (state: SavedState) => Promise<Result>,
): Promise<{ readonly result: Result; readonly warnings: readonly (string | undefined)[] }> {
  const plan = await planRestore(store, atMs)
  const { result, detour } = await readPlanned(store, plan, (source) =>
    withDirectoryFor(source, scratch, async (directory) => {
      await download(source.stored, 'manifest', directory)
      const disk = mounted(source.stored, directory)
      return await read({
        manifest: readManifest(directory),
        directory,
        disk,
        stored: { store, plan, source },
      })
    }),
  )
  return { result, warnings: [detour, clockWarning(plan)] }
}

/** Errors: `file-not-found`, which says what the backup has; `data-damaged`. */
export async function readSavedTopic(
  state: SavedState,
  name: string,
): Promise<SavedPart & { readonly saved: SavedTopic; readonly files: { disk: Disk; directory: string } }> {
  const { manifest, disk } = state
  const { directory, list } = partPaths(state.directory, manifest.number).topics
  if (!(await disk.exists(`${directory}/${list}`)))
    throw new QuorateError('data-damaged', `the backup is incomplete: ${directory}/${list} is missing`)
  const base = await openTopicBackup(disk, directory, list)
  if (base.checksum !== manifest.parts.topics.checksum) throw foreignPartError(`${directory}/${list}`)
  const others = [...savedTopicIds(base.rows)].filter(([each]) => each !== name)
  let lastSeenMs: number | undefined
  const part = { kind: 'topic', otherIds: new Set(others.map(([, id]) => id)) } as const
  const { replay, savedAt } = await replayPart(state, part, (reached, endedMs) => {
    if (replayedTopicId(reached, name) !== undefined) lastSeenMs = endedMs
  })
  const isWanted = (partition: string): boolean => partition.startsWith(`${id}-`)
  const id = replay && replayedTopicId(replay, name)
  const rows = replay ? await replayedTopics(replay, base.rows, { disk, directory, isWanted }) : base.rows
  const saved = findSavedTopic(rows, name)
  if (saved !== undefined)
    return {
      savedAt,
      saved,
      files: { disk, directory },
      check: () => checkRecords(disk, { ...base, rows: saved.partitions }),
    }
  lastSeenMs ??= await searchTopic(state, name)
  const lastSeen = lastSeenMs === undefined ? undefined : timeText(lastSeenMs)
  const names = [...savedTopicIds(rows).keys()]
  throw new QuorateError('file-not-found', missingTopicText(name, { savedAt, names, lastSeen }))
}

async function checkRecords(disk: Disk, backup: TopicBackup): Promise<void> {
  let bytes = 0
  const progress = new Progress(() => `${sizeText(bytes)} of records checked`)
  await checkTopicBackup(disk, backup, (more) => {
    bytes += more
  }).finally(() => progress.end())
}

/** Returns a time for --at. It looks into the lists of the other backups, the newest first. */
async function searchTopic({ stored }: SavedState, name: string): Promise<number | undefined> {
  if (stored === undefined) return undefined
  const { store, plan } = stored
  const { backups } = plan.index
  for (const backup of backups
    .filter((each) => each !== plan.backup)
    .slice(-searchedBackupsMax)
    .reverse()) {
    try {
      const files = await store.open(plan.index, backup)
      const list = files.files().find(({ path }) => path.startsWith('topics/list.'))?.path ?? ''
      if (savedTopicIds((await openTopicBackup(files, files.path, list)).rows).has(name))
        return backup.endedMs
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged', 'file-not-found')) throw error
    }
  }
  return undefined
}

/** Without increments there is no replay. `reached` is called after each one at which a restore can end. */
async function replayPart(
  { manifest, directory, disk, stored }: SavedState,
  part: ReplayedPart,
  reached?: (replay: Replay, endedMs: number) => void,
): Promise<{ readonly replay: Replay | undefined; readonly savedAt: string }> {
  if (stored?.source.addIncrements === undefined) return { replay: undefined, savedAt: manifest.savedAt }
  await disk.makeDirectory(`${directory}/spool`)
  const replay: Replay = new Replay(spoolFor(part, new FileSpool(`${directory}/spool`)), (endedMs) =>
    reached?.(replay, endedMs),
  )
  const { beganMs } = await addPlanned(stored.plan, stored.source, replay)
  return { replay, savedAt: timeText(beganMs) }
}
