// Reads the layers, modules and exceptions from the READMEs in src.
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** From the strictest kind to the freest. */
export const kinds = ['pure', 'async', 'platform'] as const

export type Module = {
  readonly folder: string
  readonly layer: string
  readonly kind: (typeof kinds)[number]
  /** The folder directly in the layer. It differs from `folder` for a part of a module. */
  readonly whole: string
}
export type Exception = { readonly file: string; readonly rule: string; readonly reason: string }

/** For each layer, those that it may import. */
export const layers: ReadonlyMap<string, readonly string[]> = new Map(
  tableRows('src/README.md', 'Layers').map(([link = '', mayImport = '']) => [
    link.slice(1, link.indexOf(']')),
    mayImport.match(/\S+/g) ?? [],
  ]),
)

/** With their parts, in the order of the tables. */
export const modules: readonly Module[] = [...layers.keys()].flatMap((layer) =>
  tableRows(`src/${layer}/README.md`, 'Modules').map(([name = '', word]) => {
    const kind = kinds.find((kind) => kind === word)
    assert.ok(kind !== undefined, `module ${layer}/${name} has the kind "${word}"`)
    return {
      folder: join('src', layer, name),
      layer,
      kind,
      whole: join('src', layer, name.split('/')[0] ?? ''),
    }
  }),
)

export const exceptions: readonly Exception[] = [...layers.keys()].flatMap((layer) =>
  tableRows(`src/${layer}/README.md`, 'Exceptions').map(([file = '', rule = '', reason = '']) => ({
    file,
    rule: rule.replaceAll('`', ''),
    reason,
  })),
)

export const sourceFiles: readonly string[] = filesBelow('src', '.ts').filter((path) => !isTest(path))

/** The innermost module or part around the file. The entry points directly in src have none. */
export function moduleOf(path: string): Module | undefined {
  return modules.findLast(({ folder }) => path.startsWith(`${folder}/`))
}

export function isTest(path: string): boolean {
  return path.endsWith('.test.ts') || path.includes('/testdata/')
}

export function filesBelow(folder: string, ending: string): string[] {
  if (!existsSync(folder)) return []
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((path) => path.endsWith(ending) && statSync(path).isFile())
    .sort()
}

/** The cells of the table below the heading, without header and ruler. */
function tableRows(path: string, heading: string): string[][] {
  const section = readFileSync(path, 'utf8')
    .split('\n## ')
    .find((text) => text.startsWith(`${heading}\n`))
  const rows = section?.match(/^\|.*\|$/gm) ?? []
  return rows.slice(2).map((row) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  )
}
