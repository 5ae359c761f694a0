// Checks that the build makes the same program as the sources are.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import test from 'node:test'
import { isPackageTest } from '../../tools/tests/package-tests.ts'
import { filesBelow, sourceFiles } from './layers.ts'
import { lazyModules, loadersOf } from './lazy.ts'
import { maskNonCode } from './source.ts'

const read = (path: string): string => readFileSync(path, 'utf8')
const code = new Map(sourceFiles.map((path) => [path, maskNonCode(read(path))]))

test('no plugin of the build sees a source file or a package', () => {
  const hooks = read('tools/build.mjs').matchAll(/\bon(?:Load|Resolve|End)\((?:\{ filter: ([^,} ]+))?/g)
  assert.deepEqual(
    [...hooks].map(([, filter]) => filter),
    ['/^node:/', '/^node:/'],
  )
})

test('a lazy.cjs has only loaders, its declarations name the same modules, and each lazy module has a loader', () => {
  const loaded = new Set<string>()
  for (const path of filesBelow('src', '.cjs')) {
    const loaders = loadersOf(dirname(path))
    assert.equal(read(path).match(/^(?!\/\/).+/gm)?.length, loaders.length, path)
    assert.deepEqual(
      read(join(dirname(path), 'lazy.d.cts')).match(/^export function .*/gm),
      loaders.map(({ loader, name }) => `export function ${loader}(): typeof import('${name}')`),
    )
    for (const { name } of loaders) loaded.add(name)
  }
  assert.deepEqual([...loaded].sort(), Object.keys(lazyModules))
})

// `sideEffects` in package.json lets the build leave out a file without a used export.
test('only a file that starts a program or a thread has an effect when it is loaded', () => {
  const effect = /^(?:import '|(?!(?:share|export)Class\()[\w$]+[.([]|(?:await|void|new) |;).*/gm
  const effects = [...code]
    .filter(([path]) => !/\/(main|[a-z-]*worker)\.ts$/.test(path))
    .flatMap(([path, text]) => (text.match(effect) ?? []).map((line) => `${path}: ${line}`))
  assert.deepEqual(effects, [])
  assert.match(code.get('src/cli/main.ts') ?? '', effect)
})

test('each subclass of QuorateError is recognised in all files of the build', () => {
  const classes = [...code].flatMap(([path, text]) =>
    [...text.matchAll(/\bclass (\w+) extends (\w+)/g)].map(([, name = '', base = '']) => ({
      path,
      name,
      base,
    })),
  )
  const family = classes.filter(({ name }) => name === 'QuorateError')
  // The loop adds to this list while it iterates over it.
  for (const { name } of family) family.push(...classes.filter(({ base }) => base === name))
  assert.ok(family.length > 1)
  assert.equal(new Set(family.map(({ name }) => name)).size, family.length, 'two have one name')
  assert.deepEqual(
    family.filter(({ path, name }) => !read(path).includes(`\nshareClass(${name}, '${name}')\n`)),
    [],
  )
})

test('the gate runs the examples and the tests of the public API against the package', () => {
  const chosen = ['src', 'test']
    .flatMap((folder) => filesBelow(folder, '.test.ts'))
    .filter((path) => isPackageTest(path, read(path)))
  const names = chosen.map((path) => basename(path, '.test.ts'))
  for (const name of ['examples', 'embedding', 'entries', 'node', 'store', 'cluster', 'start'])
    assert.ok(names.includes(name), name)
  const gate = read('.ci/run')
  assert.match(gate, /^stage_package\(\) .* tools\/test-package\.ts; /m)
  assert.match(gate, /^package +shared /m)
})
