// A copy of the tree in which one bug after the other is planted, so the product needs no switch for test bugs. The copy keeps
// its path, so that Node's compile cache serves all files but the changed one.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Mutant, plant } from './catalogue.ts'
import type { Place } from './children.ts'

const root = join(import.meta.dirname, '..', '..')
const copied = [
  'packaging',
  'src',
  'test',
  'tools',
  'bench',
  'docs',
  'package.json',
  'tsconfig.json',
  'tsconfig.build.json',
  'biome.json',
  '.gitignore',
  '.gitattributes',
]

export interface Tree extends Place {
  /** Runs `work` while the copy has the bug. Throws if the bug cannot be planted or is a syntax error. */
  withBug<T>(mutant: Mutant, work: () => Promise<T>): Promise<T>
}

/** The copy is removed when the process ends, with the temporary files that killed tests have left. */
export function copyTree(): Tree {
  const home = mkdtempSync(join(tmpdir(), 'quorate-mutant-'))
  process.on('exit', () => rmSync(home, { recursive: true, force: true }))
  const directory = join(home, 'tree')
  for (const name of copied) cpSync(join(root, name), join(directory, name), { recursive: true })
  symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'))
  const env = { NODE_COMPILE_CACHE: join(home, 'compiled'), TMPDIR: join(home, 'tmp') }
  mkdirSync(env.TMPDIR)
  return { directory, env, withBug: (mutant, work) => withBug(join(directory, mutant.file), mutant, work) }
}

async function withBug<T>(path: string, mutant: Mutant, work: () => Promise<T>): Promise<T> {
  const original = readFileSync(path, 'utf8')
  const planted = plant(mutant, original)
  stripTypeScriptTypes(planted)
  writeFileSync(path, planted)
  try {
    return await work()
  } finally {
    writeFileSync(path, original)
  }
}
