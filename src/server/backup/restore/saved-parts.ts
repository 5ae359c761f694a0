/** Opens a backup for the restore of one part, and leaves the files of the others alone. */
import { mkdtemp } from 'node:fs/promises'
import type { Disk } from '../../../base/io/index.ts'
import { createNodeDisk } from '../../../base/platform/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import { type Manifest, readManifest } from '../files/index.ts'
import { type OfflinePart, Replay, type ReplayedPart, spoolFor } from '../increments/index.ts'
import {
  type BackupStore,
  planRestore,
  type RestorePlan,
  readPlanned,
  type StateSource,
} from '../store/index.ts'
import { addPlanned, download, mounted, withDirectoryFor } from './checked-backup.ts'
import { FileSpool } from './file-spool.ts'
import { timeText } from './restore-time.ts'
import { clockWarning } from './warnings.ts'

/** A backup whose manifest was read. */
export interface SavedState {
  /** For a continuous backup, the manifest of the base. */
  readonly manifest: Manifest
  readonly directory: string
  /** The disk on which both local files and the files of the topics can be opened. */
  readonly disk: Disk
  readonly stored?: { readonly store: BackupStore; readonly plan: RestorePlan; readonly source: StateSource }
}

export interface SavedPart {
  readonly savedAt: string
  /** The offline parts, whose data is older than `savedAt`. */
  readonly older?: readonly OfflinePart[]
  /** Reads all that the restore will read. Error: `data-damaged`. */
  check(): Promise<void>
}

/** Errors: those of `readManifest`. */
export function stateInDirectory(directory: string): SavedState {
  return { manifest: readManifest(directory), directory, disk: createNodeDisk() }
}

/**
 * Opens the state at `atMs` and calls `read`, again with an older base if that finds damage. Errors: those of `fetchBackup` and
 * of `read`.
 */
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

/** Downloads a file that lies beside the manifest, or checks that it exists locally. Error: `data-damaged`. */
export async function fetchFile({ stored, directory, disk }: SavedState, path: string): Promise<void> {
  if (stored !== undefined) await download(stored.source.stored, path.slice(directory.length + 1), directory)
  else if (!(await disk.exists(path))) throw incomplete(path)
}

export function incomplete(path: string): QuorateError {
  return new QuorateError('data-damaged', `the backup is incomplete: ${path} is missing`)
}

/**
 * Replays the increments for one part. `replay` is undefined if there are none. `reached` is called after each increment at which
 * a restore can end.
 */
export async function replayPart(
  { manifest, directory, stored }: SavedState,
  part: ReplayedPart,
  { begin, reached }: { begin?(replay: Replay): void; reached?(replay: Replay, endedMs: number): void },
): Promise<{ readonly replay: Replay | undefined; readonly savedAt: string }> {
  if (stored?.source.addIncrements === undefined) return { replay: undefined, savedAt: manifest.savedAt }
  // One restore can read several parts.
  const spool = spoolFor(part, new FileSpool(await mkdtemp(`${directory}/spool.`)))
  const replay: Replay = new Replay(spool, (endedMs) => reached?.(replay, endedMs))
  begin?.(replay)
  const { beganMs } = await addPlanned(stored.plan, stored.source, replay)
  return { replay, savedAt: timeText(beganMs) }
}
