/** Opens the backup that is given on the command line: a directory, or the URL of a store. */
import { isStoreUrl } from '../../base/io/index.ts'
import { createNodeDisk } from '../../base/platform/index.ts'
import { printMessage } from '../../base/terminal/index.ts'
import {
  type CheckedBackup,
  checkBackup,
  fetchBackup,
  gapWarning,
  parseRestoreTime,
} from '../../server/backup/restore/index.ts'
import { openBackupStore } from '../../server/backup/store/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { withScratch } from './scratch.ts'

/** Checks or fetches the backup at `place`, and calls `use`. Errors: those of `checkBackup`, `fetchBackup`, `BackupStore`. */
export async function withCheckedBackup(
  args: ClientArguments,
  place: string,
  use: (backup: CheckedBackup) => Promise<void> | void,
): Promise<void> {
  if (!isStoreUrl(place)) return await use(await checkBackup(place, createNodeDisk()))
  const at = args.text('at')
  const atMs = at === undefined ? undefined : parseRestoreTime(at, Date.now())
  const store = await openBackupStore(place, keyFileOf(args))
  await withScratch(args, async (scratch) => {
    const backup = await fetchBackup(store, atMs, scratch)
    const warning = atMs === undefined ? undefined : gapWarning(atMs, backup.manifest.savedAt)
    warn(backup.clockWarning, warning)
    await use(backup)
  })
}

export function warn(...warnings: readonly (string | undefined)[]): void {
  for (const warning of warnings) if (warning !== undefined) printMessage(`quorate: ${warning}\n`)
}

/** Returns the path of the key file, from the flag or from the same environment variable as for a node. */
export function keyFileOf(args: ClientArguments): string | undefined {
  return args.text('backup-key-file') ?? (process.env.QUORATE_BACKUP_KEY_FILE || undefined)
}
