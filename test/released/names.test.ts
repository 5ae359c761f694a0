// Every name that a release gave to programs and operators still exists, with the same meaning.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { pathToFileURL } from 'node:url'
import { connectKafkajs, createTopic } from '../clients/kafka/kafkajs.ts'
import { eventually, type ProcessNode, planCluster, startProgram } from '../processes/harness.ts'
import {
  chosenReleases,
  presentTree,
  type Release,
  releasedBuild,
  releasedTree,
  serveAllProtocols,
} from '../processes/released.ts'
import { bytes } from '../support/keys.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'

/** Facts in words, such as `--name is default`. The present build may have more of them than a release, but not fewer. */
type Facts = readonly string[]

const entriesIn = (tree: string): string[] =>
  ['src/index.ts', 'src/testing.ts', 'src/streams.ts'].filter((entry) => existsSync(join(tree, entry)))

const probes = [
  '/version',
  '/health',
  '/health?serializable=true',
  '/livez',
  '/readyz',
  '/metrics',
  '/status',
]
const pages = ['/', '/patterns', '/page/status', '/page/keys', '/page/locks', '/page/topics']

for (const release of chosenReleases) {
  test(`the names of ${release.commit} exist`, async (t) => {
    if (isLeftOut(t)) return
    const tree = releasedTree(t, release)
    const build = await releasedBuild(release)
    const keeps = (name: string, old: () => Promise<Facts>, present: () => Promise<Facts>) =>
      t.test(name, async () => {
        const [wanted, found] = await Promise.all([old(), present()])
        assert.ok(wanted.length >= 10, `the release shows too little: ${wanted.join()}`)
        assert.deepEqual(
          wanted.filter((fact) => !found.includes(fact)),
          [],
        )
      })
    const keepsInTree = (name: string, factsOf: (tree: string) => Promise<Facts>) =>
      keeps(
        name,
        () => factsOf(tree),
        () => factsOf(presentTree),
      )
    await keepsInTree('entries of the package and their exports', exportsOf)
    await t.test('exported types', () => assert.equal(typeErrors(tree), ''))
    await keepsInTree('error codes and exit codes', codesOf)
    await keepsInTree('flags of a node and their defaults', flagsOf)
    const commands = commandsIn(await help(build))
    await keeps(
      'commands and their flags',
      () => commandFlagsOf(build, commands),
      () => commandFlagsOf(undefined, commands),
    )
    await keeps(
      'routes, their fields, metrics and Redis commands',
      () => servedBy(t, build, release, tree),
      () => servedBy(t, undefined, release, tree),
    )
  })
}

const load = (tree: string, path: string) => import(pathToFileURL(join(tree, path)).href)

async function exportsOf(tree: string): Promise<Facts> {
  const { exports, bin } = JSON.parse(readFileSync(join(tree, 'package.json'), 'utf8'))
  const facts = [...Object.keys(exports), ...Object.keys(bin)]
  for (const entry of entriesIn(tree))
    for (const [name, value] of Object.entries(await load(tree, entry)))
      facts.push(`${entry} exports the ${typeof value} ${name}`)
  return facts
}

/**
 * Compiles a program that imports each name of the release from the present sources. It also uses the present functions in place
 * of the old ones: they must accept the old options, and return at least what the old ones did.
 */
function typeErrors(tree: string): string {
  const program = entriesIn(tree).flatMap((entry, i) => {
    const text = readFileSync(join(tree, entry), 'utf8')
    const lists = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(([, list = '']) =>
      list.split(',').flatMap((item) => /\w+(?=\s*$)/.exec(item) ?? []),
    )
    const names = [
      ...lists,
      ...(text.match(/(?<=^export (?:async function|function|interface|type|class|const) )\w+/gm) ?? []),
    ]
    const functions = names.filter((name) => ['openQuorate', 'connect', 'startTestCluster'].includes(name))
    const declarations = entry.replace(/^src/, '').replace(/ts$/, 'js')
    const present = `'./present${declarations}'`
    return [
      `import type { ${names.map((name) => `${name} as ${name}${i}`).join(', ')} } from ${present}`,
      `import type * as old${i} from './old${declarations}'`,
      `import * as present${i} from ${present}`,
      ...functions.map((name) => `export const ${name}: typeof old${i}.${name} = present${i}.${name}`),
    ]
  })
  writeFileSync(join(tree, 'program.ts'), program.join('\n'))
  const compile = (...args: string[]): string => {
    const { stdout, stderr } = spawnSync(join(presentTree, 'node_modules/.bin/tsc'), args, {
      encoding: 'utf8',
    })
    return stdout + stderr
  }
  // Declarations without a check of the sources take a tenth of the time.
  const declare = (from: string, folder: string): string => {
    const files = entriesIn(tree).map((entry) => join(from, entry))
    const compilerOptions = { noEmit: false, noCheck: true, emitDeclarationOnly: true }
    return project({ ...compilerOptions, rootDir: join(from, 'src'), outDir: folder }, files)
  }
  const project = (compilerOptions: object, files: readonly string[]): string => {
    const settings = { extends: join(presentTree, 'tsconfig.json'), compilerOptions, include: [], files }
    writeFileSync(join(tree, 'tsconfig.json'), JSON.stringify(settings))
    return compile('-p', tree)
  }
  const errors = declare(tree, 'old') + declare(presentTree, 'present')
  return errors + project({ rootDir: '.', noUnusedLocals: false }, ['program.ts'])
}

/** Where a file of the first releases is in later ones. */
const movedFiles: Readonly<Record<string, string>> = {
  'src/base/index.ts': 'src/base/util/index.ts',
  'src/server/index.ts': 'src/server/main/index.ts',
  'src/etcd-codec/messages.txt': 'src/etcd/codec/messages.txt',
}

function pathIn(tree: string, path: string): string {
  return existsSync(join(tree, path)) ? path : (movedFiles[path] ?? path)
}

async function codesOf(tree: string): Promise<Facts> {
  const { errorCodes, QuorateError } = await load(tree, pathIn(tree, 'src/base/index.ts'))
  const { exitCode, exitCodeOf } = await load(tree, 'src/cli/exit-codes.ts')
  return [
    ...Object.entries(exitCode).map(([name, code]) => `exit code ${code} means ${name}`),
    ...errorCodes.map((code: string) => {
      const error = new QuorateError(code, '')
      return `${code}: retriable ${error.retriable}, deterministic ${error.deterministic}, exit code ${exitCodeOf(error)}`
    }),
  ]
}

async function flagsOf(tree: string): Promise<Facts> {
  const { parseFlags } = await load(tree, pathIn(tree, 'src/server/index.ts'))
  const defaults = Object.entries(parseFlags([], {})).filter(([, value]) => typeof value === 'string')
  return defaults.map(([name, value]) => `--${name} is "${value}"`)
}

async function help(build: string | undefined, ...command: string[]): Promise<string> {
  const program = startProgram([...command, '--help'], {}, [], build)
  await program.ended(60_000)
  return program.stdout
}

/** Commands of one line, such as `get, put, del`, share their help. */
function commandsIn(usage: string): string[] {
  return [...new Set(usage.match(/(?<=see quorate )[a-z]+(?= --help)|(?<=^ {2}quorate )cluster/gm))]
}

async function commandFlagsOf(build: string | undefined, commands: readonly string[]): Promise<Facts> {
  const facts: string[] = []
  for (const command of [[], ...commands.map((name) => [name])]) {
    const text = (await help(build, ...command)).replaceAll(/etcdctl .*/g, '')
    const names = text.match(/--[a-z][a-z\d-]*[a-z\d](?![a-z\d-])/g) ?? []
    facts.push(...names.map((flag) => ['quorate', ...command, flag].join(' ')))
  }
  return facts
}

/** What a node shows after some work on each protocol of the release. */
async function servedBy(
  t: TestContext,
  build: string | undefined,
  { features }: Release,
  tree: string,
): Promise<Facts> {
  const node = (await planCluster(t, 1)).node(0)
  const ports = await serveAllProtocols(node)
  const { broker } = ports
  node.build = build
  await node.startReady()
  await node.must('put', { key: bytes('a'), value: bytes('b') })
  const facts: string[] = []
  if (features.includes('topics')) {
    await createTopic([broker], 'orders', 1)
    const producer = connectKafkajs([broker]).producer()
    await producer.connect()
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    await producer.disconnect()
    await eventually(
      'metrics of the topic',
      async () => /orders/.exec((await node.http('/metrics')).text)?.[0],
    )
  }
  if (features.includes('redis')) {
    const commands = await withRedis(ports, async (redis) => {
      await redis.must('SET a b')
      return (await redis.must('COMMAND LIST')) as string[]
    })
    facts.push(...commands.map((name) => `Redis command ${name}`))
  }
  facts.push(...(await routesOf(node)), ...metricsIn((await node.http('/metrics')).text))
  facts.push(...(await gatewayRoutesOf(node, tree)))
  await node.end('SIGKILL')
  return facts
}

async function routesOf(node: ProcessNode): Promise<Facts> {
  const facts: string[] = []
  for (const [role, port] of Object.entries({ client: node.clientPort, metrics: node.metricsPort })) {
    for (const path of [...probes, ...pages]) {
      const { code, type, text } = await node.http(path, port)
      // A release has no file of the page here, because they are made by its build.
      if (code !== 200) continue
      const route = `GET ${path} at the ${role} port`
      facts.push(`${route} is ${type.split(';')[0]}`)
      if (type.includes('json')) facts.push(...fieldsOf(JSON.parse(text), `${route} has `))
    }
  }
  return facts
}

/** The paths and types of all fields. Ids as names, and positions in arrays, become `*`. */
function fieldsOf(value: unknown, path: string): string[] {
  if (typeof value !== 'object' || value === null) return [`${path}: ${typeof value}`]
  return Object.entries(value).flatMap(([name, field]) =>
    fieldsOf(field, `${path}.${name.replace(/^(\d+|[\da-f]{12,})$/, '*')}`),
  )
}

/** Types, and the names of labels. */
function metricsIn(text: string): Facts {
  return text.split('\n').flatMap((line) => {
    if (line.startsWith('#')) return line.startsWith('# TYPE') ? [line] : []
    const name = /^\w+/.exec(line)?.[0]
    return (line.match(/\w+(?==")/g) ?? []).map((label) => `metric ${name} has the label ${label}`)
  })
}

/** Sends invalid JSON to each path of the release's gateway: the refusal shows that the route exists, and changes nothing. */
async function gatewayRoutesOf(node: ProcessNode, tree: string): Promise<Facts> {
  const services = readFileSync(join(tree, pathIn(tree, 'src/etcd-codec/messages.txt')), 'utf8').split(
    /^service /m,
  )
  const paths = services
    .slice(1)
    .flatMap((text) => text.match(/(?<= )(?!stream\b)[a-z][a-z/-]*(?=\s)/g) ?? [])
  const facts: string[] = []
  for (const path of paths) {
    const response = await fetch(`http://${node.endpoint}/v3/${path}`, { method: 'POST', body: '{' })
    await response.body?.cancel()
    if (response.status !== 404) facts.push(`POST /v3/${path}`)
  }
  return facts
}
