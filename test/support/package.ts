// The package for programs that a test writes or starts: the installed one, which `tools/test-package.ts` names in TEST_PACKAGE,
// or else the sources.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

/** The folder of the installed package. */
export const installedPackage: string | undefined = process.env.TEST_PACKAGE

/** What a program in any folder imports for an entry. */
export function entryUrl(name: 'index' | 'streams'): string {
  const path =
    installedPackage === undefined
      ? join(import.meta.dirname, `../../src/${name}.ts`)
      : join(installedPackage, `dist/${name}.cjs`)
  return pathToFileURL(path).href
}

/** Writes a TypeScript program that imports `quorate`, and returns its file. `stem` has no extension. */
export function writeProgram(stem: string, source: string): string {
  const program = source
    .replaceAll("'quorate'", `'${entryUrl('index')}'`)
    .replaceAll("'quorate/streams'", `'${entryUrl('streams')}'`)
  const path = `${stem}.mts`
  writeFileSync(path, program)
  return path
}
