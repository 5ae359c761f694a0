// Decides which tests run against the installed package.
import { dirname, join } from 'node:path'

/** By the path of its source, the name of each entry of the package. */
export const entries: ReadonlyMap<string, string> = new Map([
  ['src/index.ts', 'quorate'],
  ['src/streams.ts', 'quorate/streams'],
  ['src/testing.ts', 'quorate/testing'],
])

/**
 * A test of the public API imports an entry, or starts programs that do. Those in the folders of `test` use it only as a client
 * of what they test.
 */
export function isPackageTest(path: string, source: string): boolean {
  if (/^test\/.*\//.test(path)) return false
  return source.includes("/support/package.ts'") || importsEntry(path, source)
}

export function importsEntry(path: string, source: string): boolean {
  const imports = source.matchAll(/^import (?!type )[^']* from '(\.[^']+)'$/gm)
  return [...imports].some(([, specifier = '']) => entries.has(join(dirname(path), specifier)))
}
