import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Build } from '../wiring/index.ts'

/** Fixed, because git's own abbreviation differs between clones. */
const commitDigits = 8
const gitTimeoutMs = 10_000

/** The version and commit of the source tree at `root`. A tree that is neither a checkout nor an archive has no commit. */
export function readBuild(root: string): Build {
  const { version }: { version: string } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const commit = commitOfArchive(root) ?? commitOfCheckout(root)
  return commit === undefined ? { version } : { version, commit }
}

/** `git archive` writes the commit into this file. npm installs from such an archive if a git URL names a host like GitHub. */
function commitOfArchive(root: string): string | undefined {
  const path = join(root, 'tools/commit.txt')
  const text = existsSync(path) ? readFileSync(path, 'utf8').trim() : ''
  return /^[0-9a-f]+$/.test(text) ? text.slice(0, commitDigits) : undefined
}

function commitOfCheckout(root: string): string | undefined {
  // Git must not find a user's repository: neither in a parent directory, nor by the variables that it sets for hooks.
  const env = { PATH: process.env.PATH, HOME: process.env.HOME }
  const { status, stdout } = spawnSync(
    'git',
    ['--git-dir=.git', '--no-optional-locks', 'status', '--porcelain=v2', '--branch', '--untracked-files=no'],
    { cwd: root, env, encoding: 'utf8', timeout: gitTimeoutMs },
  )
  if (status !== 0) return undefined
  const commit = /^# branch\.oid ([0-9a-f]+)$/m.exec(stdout)?.[1]?.slice(0, commitDigits)
  // Each line that is no header names a changed file.
  const isDirty = /^[^#]/m.test(stdout)
  return commit !== undefined && isDirty ? `${commit}-dirty` : commit
}
