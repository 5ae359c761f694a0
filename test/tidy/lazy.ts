// Reads what the `lazy.cjs` files of src load on first use.
import { readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'

/** By name, the path of a source file or the name of a package. */
export const lazyModules: Readonly<Record<string, string>> = JSON.parse(
  readFileSync('package.json', 'utf8'),
).imports

/** The loaders of the `lazy.cjs` in a folder. */
export function loadersOf(folder: string): { loader: string; name: string }[] {
  const text = readFileSync(join(folder, 'lazy.cjs'), 'utf8')
  const found = text.matchAll(/^exports\.(\w+) = \(\) => require\('(#[\w-]+)'\)$/gm)
  return [...found].map(([, loader = '', name = '']) => ({ loader, name }))
}

/** The specifiers by which a file would import what the `lazy.cjs` beside it loads. */
export function lazySpecifiersOf(path: string): string[] {
  return loadersOf(dirname(path)).map(({ name }) => {
    const target = lazyModules[name] ?? name
    return target.startsWith('.') ? `./${relative(dirname(path), target)}` : target
  })
}
