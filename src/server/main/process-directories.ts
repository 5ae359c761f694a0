/** The directories of a node's role processes, inside its data directory. */
import { readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Disk } from '../../base/io/index.ts'
import { type NodeId, QuorateError } from '../../base/util/index.ts'
import { hasMark, readIdentity } from '../../replication/groups/index.ts'
import { isProcessName, processDirectory, processesFolder, type ServerConfig } from '../config/index.ts'

type Place = Pick<ServerConfig, 'dataDirectory'>

const deletedSuffix = '.deleted'

/** The names of the role processes that have joined. One without an identity has no data. Errors: those of the disk. */
export async function storedProcesses(disk: Disk, place: Place): Promise<string[]> {
  const folder = join(place.dataDirectory, processesFolder)
  if (!(await disk.exists(folder))) return []
  const stored: string[] = []
  for (const name of (await disk.list(folder)).filter(isProcessName))
    if (await disk.exists(join(processDirectory(place, name), 'identity'))) stored.push(name)
  return stored
}

/**
 * Whether the last run knew that Redis database 0 is consistent. Undefined if no Redis process is among `stored`: then the main
 * process can be asked before one starts. Errors: those of the disk.
 */
export async function isRedisKnownConsistent(
  disk: Disk,
  place: Place,
  stored: readonly string[],
): Promise<boolean | undefined> {
  if (await hasMark(disk, place.dataDirectory, 'redis-consistent')) return true
  return stored.some((name) => name.startsWith('redis-')) ? false : undefined
}

/** Undefined: the directory has no identity yet. Errors: those of `readIdentity`. */
export async function storedIdOf(disk: Disk, directory: string): Promise<NodeId | undefined> {
  return (await readIdentity(disk, directory))?.nodeId
}

/** Refuses a start as one process if role processes have data, which it would not serve. Error `data-wrong-cluster`. */
export async function refuseStoredProcesses(disk: Disk, place: Place): Promise<void> {
  const stored = await storedProcesses(disk, place)
  if (stored.length === 0) return
  throw new QuorateError(
    'data-wrong-cluster',
    `${place.dataDirectory} has data in the processes ${stored.join(', ')}. Start "quorate" with --processes auto to keep ` +
      'them, or with --processes off until it has moved their data back.',
  )
}

/** The directory is renamed first, so that what a crash leaves of it does not look like a damaged one. */
export async function deleteProcessDirectory(place: Place, name: string): Promise<void> {
  const directory = processDirectory(place, name)
  await rm(directory + deletedSuffix, { recursive: true, force: true })
  await rename(directory, directory + deletedSuffix)
  await rm(directory + deletedSuffix, { recursive: true })
}

/** Deletes what an interrupted deletion or join has left. `planned` are the processes that will run. */
export async function deleteLeftOvers(place: Place, planned: readonly string[]): Promise<void> {
  const names = await readdir(join(place.dataDirectory, processesFolder)).catch(() => [])
  const isLeftOver = (name: string): boolean =>
    isProcessName(name.replace(deletedSuffix, '')) && !planned.includes(name)
  for (const name of names.filter(isLeftOver)) await rm(processDirectory(place, name), { recursive: true })
}
