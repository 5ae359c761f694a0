import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describeThisProcess, findOwnerProcess, judgeOwner, type Owner, parseOwner } from './lock-owner.ts'

export interface ScratchDirectory {
  /** A directory that is empty at first, and private to this user. */
  readonly path: string
  remove(): void
}

const ownerName = 'owner'

/** Creates a temporary directory in `parent`, and removes those with the same prefix that killed processes have left there. */
export function makeScratchDirectory(parent: string, prefix: string): ScratchDirectory {
  const me = describeThisProcess('')
  const root = mkdtempSync(join(parent, prefix))
  removeAbandoned(parent, prefix, me)
  writeFileSync(join(root, ownerName), JSON.stringify(me))
  const path = join(root, 'files')
  mkdirSync(path, { mode: 0o700 })
  return { path, remove: () => removeTree(root) }
}

function removeAbandoned(parent: string, prefix: string, me: Owner): void {
  const names = unlessRefused(() => readdirSync(parent)) ?? []
  for (const root of names.filter((name) => name.startsWith(prefix)).map((name) => join(parent, name))) {
    const owner = parseOwner(unlessRefused(() => readFileSync(join(root, ownerName), 'utf8')) ?? '')
    if (owner !== undefined && judgeOwner(owner, me, findOwnerProcess(owner)) === 'gone')
      unlessRefused(() => removeTree(root))
  }
}

function removeTree(path: string): void {
  rmSync(path, { recursive: true, force: true, maxRetries: 3 })
}

/** Returns undefined if `action` throws: a directory may be another user's, or have no owner file yet. */
function unlessRefused<Result>(action: () => Result): Result | undefined {
  try {
    return action()
  } catch {
    return undefined
  }
}
