import { mkdir, readdir, rm, rmdir, stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import type { Time } from '../../base/io/index.ts'
import { type DirectoryLock, lockDirectory } from '../../base/platform/index.ts'
import { isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import { memoryStores, type StateStores, type Storage, Stores } from '../state/index.ts'
import { openFolder } from './folder.ts'

const directoryDefault = 'quorate.state'
const workersMax = 1_000
/** The stores in a folder that is unused for this long are removed. A worker would not trust such old state anyway. */
const abandonedMs = 12 * 3_600_000
const storeSuffix = '.store'
/** The timing of a folder's lock. `waitMs` is 0, so that a folder in use is skipped at once. */
const timing = { waitMs: 0, renewMs: 2_000, watchMs: 10_000 }

export interface StoresOptions {
  /** The directory of the stores, or false to keep the state in memory. Default: `quorate.state` in the working directory. */
  readonly directory: string | false | undefined
  /** The name of the program or job. */
  readonly name: string
  readonly time: Time
}

/** Errors: `disk-failed`, `data-locked` if too many workers use the directory. */
export async function openStores({ directory, name, time }: StoresOptions): Promise<StateStores> {
  if (directory === false) return memoryStores(time)
  const parent = folderOf(directory, name)
  try {
    const storage = await takeFolder(parent)
    await emptyAbandoned(parent, time).catch(() => undefined)
    return new Stores(storage, time)
  } catch (cause) {
    if (isQuorateError(cause)) throw cause
    const text = `the state cannot be kept in ${parent}: ${messageOf(cause)}; set another stateDirectory`
    throw new QuorateError('disk-failed', text, { cause })
  }
}

/** Removes the state of all workers of a job that has ended. */
export async function removeStores({ directory, name }: Omit<StoresOptions, 'time'>): Promise<void> {
  if (directory === false) return
  await rm(folderOf(directory, name), { recursive: true, force: true, maxRetries: 3 })
  // The default directory is removed too. That fails while other programs have state there.
  if (directory === undefined) await rmdir(directoryDefault).catch(() => undefined)
}

function folderOf(directory: string | undefined, name: string): string {
  return resolve(directory ?? directoryDefault, fileNameOf(name))
}

/** Escapes a name so that it cannot lead to another folder. */
function fileNameOf(name: string): string {
  return encodeURIComponent(name).replace(/^\./, '%2E')
}

async function takeFolder(parent: string): Promise<Storage> {
  for (let number = 1; number <= workersMax; number++) {
    const folder = join(parent, `worker-${number}`)
    await mkdir(folder, { recursive: true, mode: 0o700 })
    const lock = await tryLock(folder)
    if (lock === undefined) continue
    const pathOf = (name: string): string => join(folder, fileNameOf(name) + storeSuffix)
    return {
      names: (await storesIn(folder)).map((file) => decodeURIComponent(file.slice(0, -storeSuffix.length))),
      open: (name) => openFolder(pathOf(name)),
      remove: (name) => removeFolder(pathOf(name)),
      close: () => lock.release(),
    }
  }
  throw new QuorateError('data-locked', `${workersMax} workers already keep their state in ${parent}`)
}

/** Removes the stores of workers that have not come back. A living worker renews its lock file. */
async function emptyAbandoned(parent: string, time: Time): Promise<void> {
  for (const name of (await readdir(parent)).filter((each) => /^worker-\d+$/.test(each))) {
    const folder = join(parent, name)
    const stores = await storesIn(folder)
    if (stores.length === 0) continue
    const files = await Promise.all((await readdir(folder)).map((file) => stat(join(folder, file))))
    if (files.some(({ mtimeMs }) => time.wallMs() - mtimeMs < abandonedMs)) continue
    const lock = await tryLock(folder)
    if (lock === undefined) continue
    await Promise.allSettled(stores.map((store) => removeFolder(join(folder, store))))
    await lock.release()
  }
}

async function storesIn(folder: string): Promise<string[]> {
  return (await readdir(folder)).filter((file) => file.endsWith(storeSuffix))
}

async function tryLock(folder: string): Promise<DirectoryLock | undefined> {
  try {
    return await lockDirectory(folder, { timing })
  } catch (error) {
    if (isQuorateError(error, 'data-locked')) return undefined
    throw error
  }
}

function removeFolder(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true })
}
