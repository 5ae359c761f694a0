import { existsSync } from 'node:fs'
import { mkdtemp, readdir, realpath, rename } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { lockDirectory } from '../../base/platform/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'

/** What `quorate cluster` creates in its directory. */
const ownName = /^(?:n[1-3]|d\d+)(?:\.log(?:\.old)?)?$/

/**
 * Moves the data of a stopped `quorate cluster` into a new folder of its directory, which may be a mount point, and returns that
 * folder. Returns undefined without such data. Nothing is deleted. Errors: `data-locked`, `flag-invalid`.
 */
export async function setAside(directory: string, backup: string): Promise<string | undefined> {
  const names = existsSync(directory) ? (await readdir(directory)).filter((name) => ownName.test(name)) : []
  if (names.length === 0) return undefined
  const backupPath = `${await realpath(backup)}${sep}`
  for (const name of names.filter((each) => !each.includes('.'))) {
    const path = join(directory, name)
    if (backupPath.startsWith(`${await realpath(path)}${sep}`))
      throw new QuorateError('flag-invalid', `the backup is inside ${path}: move it first`)
    const lock = await lockDirectory(path).catch((error: unknown) => {
      throw isQuorateError(error, 'data-locked')
        ? new QuorateError(error.code, `stop the cluster first: ${error.message}`)
        : error
    })
    await lock.release()
  }
  const aside = await mkdtemp(join(directory, `replaced-${new Date().toISOString().slice(0, 10)}-`))
  for (const name of names) await rename(join(directory, name), join(aside, name))
  return aside
}
