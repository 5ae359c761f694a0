// Checks the imports of src against the layers, modules and parts that its READMEs list.
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'node:test'
import { exceptions, kinds, layers, type Module, moduleOf, modules, sourceFiles } from './layers.ts'
import { specifiersOf } from './source.ts'

type Graph = ReadonlyMap<string, readonly string[]>

/** Files that something outside the import graph starts. */
const entryPoint = /^src\/(index|testing|streams|.*\/(main|node-parts|[a-z-]*worker))\.ts$/

const imports: Graph = new Map(
  sourceFiles.map((path) => [
    path,
    specifiersOf(readFileSync(path, 'utf8'), path)
      .filter((specifier) => specifier.startsWith('.'))
      .map((specifier) => join(dirname(path), specifier)),
  ]),
)

test('every file is in a module of its layer, and every module has files', () => {
  assert.ok(modules.length >= 50, `only ${modules.length} modules`)
  assert.deepEqual(
    sourceFiles.filter((path) => moduleOf(path) === undefined),
    ['src/index.ts', 'src/streams.ts', 'src/testing.ts'],
  )
  assert.deepEqual(
    modules.filter(({ folder }) => !existsSync(folder)),
    [],
  )
})

test('every folder with an index.ts has its row, and the index.ts introduces it', () => {
  const indexes = sourceFiles.filter((path) => path.endsWith('/index.ts') && path !== 'src/index.ts')
  assert.deepEqual(
    indexes.filter((path) => moduleOf(path)?.folder !== dirname(path)),
    [],
  )
  assert.deepEqual(
    indexes.filter((path) => !readFileSync(path, 'utf8').startsWith('/**')),
    [],
  )
})

test('etcd, Kafka and Redis may not import each other, and no layer may import testing', () => {
  const protocolOf = (layer: string): string | undefined => /^(etcd|kafka|redis)/.exec(layer)?.[0]
  const above: string[] = []
  for (const [layer, allowed] of layers) {
    for (const other of allowed) {
      assert.ok(above.includes(other), `${layer} may import ${other}, which is not above it in the table`)
      const isForeign = protocolOf(layer) && protocolOf(other) && protocolOf(layer) !== protocolOf(other)
      assert.ok(!isForeign, `${layer} may import ${other}`)
    }
    above.push(layer)
  }
  assert.equal(above.at(-1), 'testing')
})

test('a file uses only the layers, kinds and parts that it may, and other modules only through their index.ts', () => {
  const excepted = exceptions.filter(({ rule }) => rule === 'imports').map(({ file }) => file)
  const errors = [...imports].flatMap(([path, targets]) => {
    const problems = [
      ...targets.flatMap((target) => problemOf(path, target) ?? []),
      ...namedFilesOf(path).flatMap((target) => startProblemOf(path, target) ?? []),
    ]
    if (excepted.includes(path)) return problems.length > 0 ? [] : [`${path} needs no exception`]
    return problems.map((problem) => `${path}: ${problem}`)
  })
  assert.deepEqual(errors, [])
})

test('no modules import each other in a cycle', () => {
  assert.deepEqual(cyclesOf(graphOf('whole')), [])
})

test('no part imports a module that imports it', () => {
  assert.deepEqual(cyclesOf(graphOf('folder')), [])
})

test('no files import each other in a cycle', () => {
  assert.deepEqual(
    cyclesOf(
      new Map([
        ['a', ['b']],
        ['b', ['c', 'a']],
      ]),
    ),
    ['a > b > a'],
  )
  assert.deepEqual(cyclesOf(imports), [])
})

test('no file is dead', () => {
  const imported = new Set([...imports.values()].flat())
  assert.deepEqual(
    sourceFiles.filter((path) => !imported.has(path) && !entryPoint.test(path)),
    [],
  )
})

function problemOf(path: string, target: string): string | undefined {
  if (!imports.has(target)) return `${target} is no source file`
  const from = moduleOf(path)
  const to = moduleOf(target)
  if (from === to) return undefined
  if (to === undefined) return `imports the entry point ${target}`
  if (target !== `${to.folder}/index.ts`) return `imports ${target} instead of ${to.folder}/index.ts`
  if (from?.whole !== to.whole && isPart(to) && imports.has(`${to.whole}/index.ts`))
    return `imports the part ${to.folder} instead of ${to.whole}/index.ts`
  if (from === undefined) return undefined
  if (!mayUse(from, to)) return `${from.folder} must not import ${to.folder}`
  if (kinds.indexOf(to.kind) > kinds.indexOf(from.kind) && importsValues(path, target))
    return `${to.folder} is ${to.kind}, not ${from.kind}`
  return undefined
}

/** A file that runs in a process or thread of its own is not imported, but it is needed all the same. */
function startProblemOf(path: string, target: string): string | undefined {
  const [from, to] = [moduleOf(path), moduleOf(target)]
  if (!imports.has(target)) return `names ${target}, which is no source file`
  return from && to && !mayUse(from, to) ? `${from.folder} must not start ${target}` : undefined
}

/** The files whose relative paths are in strings, without those that are imported. */
function namedFilesOf(path: string): string[] {
  return [...readFileSync(path, 'utf8').matchAll(/'(\.\.?\/[\w./-]+\.ts)'/g)]
    .map(([, relative = '']) => join(dirname(path), relative))
    .filter((target) => !imports.get(path)?.includes(target))
}

function mayUse(from: Module, to: Module): boolean {
  if (from.layer !== to.layer) return layers.get(from.layer)?.includes(to.layer) === true
  const areSiblings = from.whole === to.whole && isPart(from) && isPart(to)
  return !areSiblings || modules.indexOf(to) <= modules.indexOf(from)
}

function isPart({ folder, whole }: Module): boolean {
  return folder !== whole
}

/** The imports between modules. By `whole`, a module and its parts count as one. */
function graphOf(key: 'folder' | 'whole'): Graph {
  const graph = new Map(modules.map((module) => [module[key], [] as string[]]))
  for (const [path, targets] of imports) {
    const from = moduleOf(path)?.[key]
    for (const to of targets.map((target) => moduleOf(target)?.[key]))
      if (from && to && to !== from) graph.get(from)?.push(to)
  }
  return graph
}

function importsValues(path: string, target: string): boolean {
  const text = readFileSync(path, 'utf8').replace(/^import type \{[^}]*\} from .*$/gm, '')
  return specifiersOf(text, path).some((specifier) => join(dirname(path), specifier) === target)
}

/** One cycle for each edge that leads back to a node on the path of a depth-first search. */
function cyclesOf(graph: Graph): string[] {
  const cycles = new Set<string>()
  const done = new Set<string>()
  const path: string[] = []
  const visit = (node: string): void => {
    if (path.includes(node)) cycles.add([...path.slice(path.indexOf(node)), node].join(' > '))
    else if (!done.has(node)) {
      path.push(node)
      for (const next of graph.get(node) ?? []) visit(next)
      path.pop()
      done.add(node)
    }
  }
  for (const node of graph.keys()) visit(node)
  return [...cycles]
}
