// Copies the tree and plants a bug in the copy, so the product needs no switch for test bugs.
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { tmpdir } from 'node:os'
import { join, sep } from 'node:path'
import { type Mutant, plant } from './catalogue.ts'
import type { TestFiles } from './order.ts'

const root = join(import.meta.dirname, '..', '..')
/** Copies to remove when the process ends early. */
const leftBehind = new Set<string>()
process.on('exit', () => {
  for (const directory of leftBehind) rmSync(directory, { recursive: true, force: true })
})
const copied = [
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
]

export interface Tree {
  readonly directory: string
  /** The test files of the copy: those of `module`, and all others. */
  testFiles(module: string): TestFiles
  remove(): void
}

/** Copies the tree, with the bug of `mutant` if given. Throws if the bug cannot be planted or is a syntax error. */
export function copyTree(mutant: Mutant | undefined): Tree {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-mutant-'))
  leftBehind.add(directory)
  const remove = (): void => {
    rmSync(directory, { recursive: true, force: true })
    leftBehind.delete(directory)
  }
  try {
    for (const name of copied) cpSync(join(root, name), join(directory, name), { recursive: true })
    symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'))
    if (mutant !== undefined) change(join(directory, mutant.file), mutant)
  } catch (error) {
    remove()
    throw error
  }
  return { directory, testFiles: (module) => testFiles(directory, module, mutant), remove }
}

function change(path: string, mutant: Mutant): void {
  const planted = plant(mutant, readFileSync(path, 'utf8'))
  stripTypeScriptTypes(planted)
  writeFileSync(path, planted)
}

/** Tests that check the text of the sources, which any change could fail, and tests of the built product. */
const leftOut = ['tidy', 'tidy.test.ts', 'mutants.test.ts', 'processes', 'package']

function testFiles(directory: string, module: string, mutant: Mutant | undefined): TestFiles {
  const filesIn = (folder: string): string[] =>
    readdirSync(join(directory, folder), { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.test.ts'))
      .filter((path) => folder === 'src' || !leftOut.includes(path.split(sep)[0] ?? ''))
      .map((path) => join(folder, path))
      .sort()
  const all = [...filesIn('src'), ...filesIn('test')]
  const isOwn = (path: string): boolean => path.startsWith(join('src', module, '/'))
  const [own, others] = [all.filter(isOwn), all.filter((path) => !isOwn(path))]
  if (mutant?.by !== 'tests') return { own, others }
  const isExpected = (path: string): boolean =>
    readFileSync(join(directory, path), 'utf8').includes(mutant.expect)
  return { own, others, expected: [...own, ...others].filter(isExpected) }
}
