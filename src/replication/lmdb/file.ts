import { constants } from 'node:fs'
import { chmod, mkdir, open, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { QuorateError } from '../../base/util/index.ts'
import { emptyRoots, magic, readStartRoot, version } from './layout.ts'
import { checkPages } from './pages.ts'
import { commitOverheadBytes, reserveSpace } from './space.ts'

/**
 * Prepares the files of a store before lmdb opens them.
 *
 * - lmdb crashes the process on a file that is not a store, contains wrong page numbers, or cannot be opened. Such a file is
 *   rejected here.
 * - A file whose first commit never became durable can contain anything after a power cut. No data in it was ever acknowledged,
 *   so it is removed and created again.
 */
export const dataFile = 'data.mdb'
const lockFile = 'lock.mdb'
/** The allocated size of the lock file. It is more than lmdb maps for the readers of a store. */
const lockFileBytes = 4096
const pageSizes: readonly number[] = [4096, 8192, 16384, 32768, 65536]

/** This file exists after a failed commit and contains the reason. The store must not be used any more. */
const failedFile = 'failed'

/** Notes that a failed commit left the store in an unknown state. The disk may reject this write as well; that is ignored. */
export async function markFailed(directory: string, reason: string): Promise<void> {
  try {
    await writeFile(join(directory, failedFile), `${reason}\n`, { flush: true })
  } catch {
    // The caller reports the error of the commit.
  }
}

/**
 * Returns true if the store exists and was durable at least once, otherwise false. Errors: `data-damaged`, and those of the
 * system if a file cannot be opened. `wasClosedCleanly`: the store was closed in order, so its pages are not checked.
 */
export async function prepareDataFile(directory: string, wasClosedCleanly: boolean): Promise<boolean> {
  const path = join(directory, dataFile)
  for (const name of [dataFile, lockFile]) await tryToOpen(join(directory, name))
  const reason = await readHead(join(directory, failedFile))
  if (reason !== undefined) {
    const text = new TextDecoder().decode(reason).trim()
    throw new QuorateError('data-damaged', `${path} cannot be trusted after an earlier failure: ${text}`)
  }
  const head = await readHead(path)
  if (head === undefined || head.length === 0) return false
  const damaged = (what: string): QuorateError =>
    new QuorateError('data-damaged', `${path} is not a store: ${what} in its first ${head.length} bytes`)
  if (head.length < 4096) throw damaged('a page is missing')
  const view = new DataView(head.buffer, head.byteOffset, head.length)
  const pageSize = view.getUint32(48, true)
  if (!pageSizes.includes(pageSize) || head.length < 2 * pageSize) throw damaged('the page size is wrong')
  for (const root of [0, pageSize]) {
    const isRoot =
      view.getUint32(root + 24, true) === magic && (view.getUint32(root + 28, true) & 0xffff) === version
    if (!isRoot) throw damaged(`there is no root at ${root}`)
  }
  if (view.getBigUint64(pageSize / 2 + 152, true) > 0n) {
    const root = readStartRoot(path, head, pageSize)
    if (!wasClosedCleanly) await checkPages(path, root)
    return true
  }
  await rm(path)
  await rm(join(directory, lockFile), { force: true })
  return false
}

/**
 * Creates the file of an empty store with space for the first commits. Without that space lmdb would end the process. Error
 * `disk-full`: no store was created.
 */
export async function createDataFile(directory: string): Promise<void> {
  const path = join(directory, dataFile)
  await mkdir(directory, { recursive: true, mode: 0o700 })
  try {
    const roots = emptyRoots()
    await writeFile(path, roots)
    await reserveSpace(path, roots.length, commitOverheadBytes(0))
  } catch (error) {
    await rm(path, { force: true })
    throw error
  }
}

/** Allocates the lock file. lmdb writes to it through a memory map, and a missing block on a full disk would end the process. */
export async function allocateLockFile(directory: string): Promise<void> {
  const file = await open(join(directory, lockFile), constants.O_RDWR | constants.O_CREAT)
  try {
    const bytes = new Uint8Array(lockFileBytes)
    // Write the content back: this allocates its blocks.
    await file.read(bytes, 0, bytes.length, 0)
    await file.write(bytes, 0, bytes.length, 0)
  } finally {
    await file.close()
  }
}

/** Denies access to other users. The data directory may be open to them, and lmdb creates files that everyone can read. */
export async function closeToOthers(directory: string): Promise<void> {
  try {
    await chmod(directory, 0o700)
  } catch (error) {
    // Some file systems have no such permissions, and some directories have another owner.
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    if (code !== 'EPERM' && code !== 'ENOTSUP') throw error
  }
}

/** Throws if lmdb could not open the file for writing. A missing file is no error, and is not created. */
async function tryToOpen(path: string): Promise<void> {
  try {
    await (await open(path, constants.O_RDWR)).close()
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error
  }
}

/** Returns the first two pages for any page size, or less if the file is shorter. Undefined if there is no file. */
async function readHead(path: string): Promise<Uint8Array | undefined> {
  try {
    const file = await open(path, 'r')
    try {
      const head = new Uint8Array(2 * 65536)
      const { bytesRead } = await file.read(head, 0, head.length, 0)
      return head.subarray(0, bytesRead)
    } finally {
      await file.close()
    }
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined
    throw error
  }
}
