// Finds the test files that may notice a bug.
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Mutant } from './catalogue.ts'
import type { TestFiles } from './order.ts'

const root = join(import.meta.dirname, '..', '..')
/** Tests that check the text of the sources, which any change could fail, and tests of the built product. */
const leftOut = /^test\/(tidy\/|tidy\.test\.ts|mutants\.test\.ts|processes\/|package\/)/
const paths = globSync('{src,test}/**/*.test.ts', { cwd: root })
  .filter((path) => !leftOut.test(path))
  .sort()
const sources = new Map(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')]))
const caseFiles = globSync('{src,test}/**/testdata/**/*.txt', { cwd: root })

/** Otherwise TEST_SLOW=1 only adds tests to the file, and changes none. */
export function hasMoreSeeds(path: string): boolean {
  return sources.get(path)?.includes('isThorough') === true
}

export function testFilesOf({ file, expect }: Mutant): TestFiles {
  const module = `${dirname(file).split('/').slice(0, 3).join('/')}/`
  const own = paths.filter((path) => path.startsWith(module))
  const others = paths.filter((path) => !own.includes(path))
  // The test of a case file has the path of that file as its name.
  const caseFolders = caseFiles
    .filter((path) => path.includes(expect))
    .map((path) => path.split('/testdata/')[0])
  const isExpected = (path: string): boolean => {
    const source = sources.get(path) ?? ''
    return source.includes(expect) || (caseFolders.includes(dirname(path)) && source.includes('testdata'))
  }
  return { own, others, expected: [...own, ...others].filter(isExpected) }
}
