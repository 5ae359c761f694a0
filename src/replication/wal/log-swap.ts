/**
 * Puts a rewritten log in the place of a damaged one. Both are in one directory: the new files end in `.new`, and the old ones
 * get the ending `.damaged`. The name of the hard-state file says how far the swap has come, so every start can continue it:
 *
 * 1. `hard-state` exists: the old log counts. New files are remains.
 * 2. Only `hard-state.new` exists: the new log is complete, and the old segments are being renamed.
 * 3. `hard-state.ready` exists: the new segments are being renamed.
 */
import type { Disk } from '../../base/io/index.ts'
import { hardStateName } from './hard-state-file.ts'

interface LogDirectory {
  readonly disk: Disk
  readonly directory: string
}

const newEnding = '.new'
const damagedEnding = '.damaged'
const readyName = `${hardStateName}.ready`

/** A disk on which the directory has only the new files, under their final names. */
export function diskOfNewLog(disk: Disk): Disk {
  return {
    open: (path, options) => disk.open(path + newEnding, options),
    exists: (path) => disk.exists(path + newEnding),
    rename: (from, to) => disk.rename(from + newEnding, to + newEnding),
    remove: (path) => disk.remove(path + newEnding),
    removeTree: (path) => disk.removeTree(path + newEnding),
    list: async (directory) => (await namesWith({ disk, directory }, newEnding)).map(withoutEnding),
    makeDirectory: (path) => disk.makeDirectory(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    freeBytes: (path) => disk.freeBytes(path),
  }
}

/** Puts the new log in the place of the old one. The new log must be durable. */
export async function swapLogs(log: LogDirectory): Promise<void> {
  await removeDamagedLog(log)
  await rename(log, [hardStateName], (name) => name + damagedEnding)
  await continueSwap(log)
}

/** Ends a swap that a crash interrupted, or removes the remains of one that had not begun. */
export async function continueSwap(log: LogDirectory): Promise<void> {
  const names = await log.disk.list(log.directory)
  if (!names.some((name) => name.endsWith(newEnding) || name === readyName)) return
  // After a crash, a name may exist only in the cache.
  await log.disk.syncDirectory(log.directory)
  if (names.includes(hardStateName)) return await removeAll(log, newEnding)
  if (names.includes(hardStateName + newEnding)) {
    await rename(log, await namesWith(log, '.wal'), (name) => name + damagedEnding)
    await rename(log, [hardStateName + newEnding], () => readyName)
  } else if (!names.includes(readyName)) return
  await rename(log, await namesWith(log, newEnding), withoutEnding)
  await rename(log, [readyName], () => hardStateName)
}

/** Removes the files that a swap has set aside. */
export function removeDamagedLog(log: LogDirectory): Promise<void> {
  return removeAll(log, damagedEnding)
}

async function removeAll(log: LogDirectory, ending: string): Promise<void> {
  const names = await namesWith(log, ending)
  for (const name of names) await log.disk.remove(`${log.directory}/${name}`)
  if (names.length > 0) await log.disk.syncDirectory(log.directory)
}

async function rename(
  { disk, directory }: LogDirectory,
  names: readonly string[],
  newNameOf: (name: string) => string,
): Promise<void> {
  for (const name of names) await disk.rename(`${directory}/${name}`, `${directory}/${newNameOf(name)}`)
  await disk.syncDirectory(directory)
}

async function namesWith({ disk, directory }: LogDirectory, ending: string): Promise<string[]> {
  return (await disk.list(directory)).filter((name) => name.endsWith(ending))
}

function withoutEnding(name: string): string {
  return name.slice(0, -newEnding.length)
}
