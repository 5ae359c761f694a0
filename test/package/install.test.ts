// Installs the package into other projects from a tarball, a git URL and a folder. Then the projects import it, require it,
// compile against it and run its executable. npm gets the dependencies from the registry.
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import test, { after } from 'node:test'
import { pathToFileURL } from 'node:url'
import { buildSync } from 'esbuild'
import { freePorts } from '../support/ports.ts'
import { git, headOf } from '../support/repository.ts'
import { isLeftOut } from '../support/slow.ts'

const root = resolve(import.meta.dirname, '../..')
const executable = 'node_modules/.bin/quorate'
const work = mkdtempSync(join(tmpdir(), 'quorate-package-'))
after(() => rmSync(work, { recursive: true, force: true }))

const program = `
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { connect } from 'node:net'
import { openQuorate, QuorateError } from 'quorate'
import { simulate, startTestCluster } from 'quorate/testing'

for (const options of [{}, { directory: './data' }, { directory: './data', listen: 0 }]) {
  const quorate = await openQuorate(options)
  if (options.listen === undefined) await quorate.put('/services/web', 'up')
  assert.equal(new TextDecoder().decode((await quorate.get('/services/web')).value), 'up')
  await assert.rejects(() => quorate.put('', 'x'), QuorateError)
  await quorate.close()
}
const require = createRequire(import.meta.url)
assert.equal(require('quorate').QuorateError, QuorateError)
assert.equal(require('quorate/testing').simulate, simulate)

const cluster = await startTestCluster()
await assert.rejects(() => cluster.client.put('', 'x'), QuorateError)
await assert.rejects(() => openQuorate({ listen: cluster.endpoints[0] }), { code: 'address-in-use' })
const isLoaded = () => Object.keys(require.cache).some((path) => path.endsWith('messaging.cjs'))
assert.equal(isLoaded(), false, 'a program with only keys does not load the code for topics')
const orders = cluster.client.topic('orders', { compression: 'zstd' })
assert.equal(isLoaded(), true)
await orders.create()
assert.equal((await orders.publish('apples')).offset, 0)
await assert.rejects(() => orders.publish(undefined), QuorateError)
assert.ok(!Object.keys(require.cache).some((path) => path.endsWith('channels.cjs')))
const ticks = await cluster.client.channel('ticks').subscribe()
const ticker = await cluster.client.channel('ticks').publisher()
assert.throws(() => ticker.publish(undefined), QuorateError)
ticker.publish(1)
assert.equal((await ticks[Symbol.asyncIterator]().next()).value.value, 1)

const redis = connect(new URL(cluster.redisUrls[0]).port, '127.0.0.1')
redis.write('CLIENT REPLY x\\r\\n')
assert.equal(String(await once(redis, 'data')), '-ERR syntax error\\r\\n')
redis.destroy()
const mails = cluster.client.jobs('mails')
await mails.add('hello')
const fail = () => assert.fail('no server')
const dead = await new Promise((told) => mails.work(fail, { attempts: 1, onError: (error, job) => job ?? told(error) }))
assert.match(dead.message, /is a dead letter: no server/)
await cluster.close()
`

/** Uses a node through its port and with a lock, and checks that the package has added nothing to the globals. */
const globalsProgram = `
import assert from 'node:assert/strict'
const owners = [globalThis, process, Promise, Map, Object, Symbol, URL, ArrayBuffer.prototype]
// Node itself adds symbols to globalThis when it loads its modules.
const names = () => owners.map((owner) => Object.getOwnPropertyNames(owner).sort())
const before = names()
const { connect, openQuorate } = await import('quorate')
const quorate = await openQuorate({ listen: 0, listenKafka: 0, listenRedis: 0 })
const client = await connect(quorate.clientUrl)
const lock = await client.lock('door')
await client.put('large', new Uint8Array(1_000_000))
await lock[Symbol.asyncDispose]()
await client.close()
await quorate.close()
assert.deepEqual(names(), before)
`

/** Prints the files that `import` and `require` of the package load. */
const countingProgram = `
import { createRequire, registerHooks } from 'node:module'
const load = (url, context, next) => {
  if (url.startsWith('file:')) console.log(url.slice(url.indexOf('quorate/')))
  return next(url, context)
}
registerHooks({ load })
await import('quorate')
createRequire(import.meta.url)('quorate')
`

/** Its argument is the flag with the endpoint of a node. */
const clientProgram = `
import { connect } from 'quorate'

const client = connect(process.argv[2].split('=')[1])
await client.put('greeting', 'hello')
const orders = client.topic('orders', { compression: 'gzip' })
await orders.create()
await orders.publish(await client.getText('greeting'))
const mails = client.jobs('mails')
await mails.schedule('nightly', '', { cron: '@daily' })
for await (const { value } of orders.consume({ from: 'start' })) if (await mails.add(value)) break
console.log(await new Promise((done) => mails.work(({ data }) => done(data))))
await client.close()
`

const typedProgram = `
import { isQuorateError, type KeyValue, openQuorate, type Quorate } from 'quorate'
import { simulate, type SimulationResult } from 'quorate/testing'

export async function use(): Promise<KeyValue | undefined> {
  const quorate: Quorate = await openQuorate({ directory: './data' })
  await quorate.put('/services/web', 'up').catch((error: unknown) => isQuorateError(error, 'key-empty'))
  return quorate.get('/services/web')
}
export const run: (...given: Parameters<typeof simulate>) => Promise<SimulationResult> = simulate
`

test('the package works from a tarball without install scripts', async (t) => {
  if (isLeftOut(t)) return
  const project = createProject('tarball')
  install(project, packed(), '--ignore-scripts')
  run(project, process.execPath, 'use.mjs')
  run(project, process.execPath, 'globals.mjs')
  assert.equal(run(project, process.execPath, 'count.mjs'), 'quorate/dist/index.cjs\n')
  assert.equal(installedCommit(project)?.replace(/-dirty$/, ''), headOf(root))
  checkDependencies(project)
  compile(project)
  await serve(project, (flags) => useCommands(project, flags))
})

test('the client works in a bundle of esbuild or webpack, as CommonJS and as an ES module', async (t) => {
  if (isLeftOut(t)) return
  const project = createProject('bundled')
  install(project, packed(), '--ignore-scripts', 'webpack@5', 'webpack-cli@6')
  const [imports, ...body] = clientProgram.trim().split('\n')
  writeFileSync(join(project, 'client.mjs'), `${imports}\n(async () => {${body.join('\n')}})()`)
  // No node_modules is above this folder.
  const bundles = join(work, 'bundles')
  for (const [format, name] of [
    ['cjs', 'esbuild.cjs'],
    ['esm', 'esbuild.mjs'],
  ] as const)
    buildSync({
      entryPoints: [join(project, 'client.mjs')],
      outfile: join(bundles, name),
      bundle: true,
      platform: 'node',
      format,
    })
  const webpack = ['--mode=production', '--no-optimization-minimize', '--target=node', '--entry=./client.mjs']
  run(
    project,
    'node_modules/.bin/webpack',
    ...webpack,
    `--output-path=${bundles}`,
    '--output-filename=webpack.cjs',
  )
  await serve(project, ({ keys }) => {
    for (const name of ['esbuild.cjs', 'esbuild.mjs', 'webpack.cjs'])
      assert.equal(run(bundles, process.execPath, name, keys), 'hello\n', name)
  })
})

test('the package is built during installation from a git URL', (t) => {
  if (isLeftOut(t)) return
  const project = createProject('git')
  install(project, `git+${pathToFileURL(root)}`)
  run(project, process.execPath, 'use.mjs')
  assert.equal(installedCommit(project), headOf(root))
})

test('this Node has the private internals that a node uses', (t) => {
  if (isLeftOut(t)) return
  const program = join(import.meta.dirname, 'node-internals.ts')
  const { status, stderr } = spawnSync(process.execPath, [program], { encoding: 'utf8', timeout: 60_000 })
  assert.deepEqual([status, stderr], [0, ''])
})

test('the package works from a folder', (t) => {
  if (isLeftOut(t)) return
  const project = createProject('folder')
  install(project, root)
  run(project, process.execPath, 'use.mjs')
})

test('without a build of lmdb, a node in memory works, and a node on disk reports the reason', (t) => {
  if (isLeftOut(t)) return
  const project = createProject('no-build')
  install(project, packed(), '--omit=optional', '--ignore-scripts')
  const open = (options: string): string =>
    run(
      project,
      process.execPath,
      '--input-type=module',
      '--eval',
      `import { openQuorate } from 'quorate'
       await openQuorate(${options}).then((node) => node.close(), (error) => console.log(error.message))`,
    )
  assert.equal(open('{}'), '')
  assert.match(
    open("{ directory: './data' }"),
    /^opening the store .* lmdb has no build that runs here .*\n$/,
  )
  run(project, process.execPath, 'node_modules/quorate/bin/quorate', '--help')
})

test('with an old Node, the package throws an error with the required version', (t) => {
  if (isLeftOut(t)) return
  packed()
  const entry = join(root, 'dist/index.cjs')
  const pretend = `Object.defineProperty(process.versions, 'node', { value: '25.9.0' }); require('${entry}')`
  const { stderr } = spawnSync(process.execPath, ['--eval', pretend], { encoding: 'utf8' })
  assert.match(stderr, /^Error: quorate needs Node 26\.1 or newer, this is 25\.9\.0$/m)
})

/** Creates a project with programs that use the package. */
function createProject(name: string): string {
  const project = join(work, name)
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{ "name": "user", "private": true, "type": "module" }')
  writeFileSync(join(project, 'use.mjs'), program)
  writeFileSync(join(project, 'globals.mjs'), globalsProgram)
  writeFileSync(join(project, 'count.mjs'), countingProgram)
  for (const kind of ['ts', 'cts']) writeFileSync(join(project, `typed.${kind}`), typedProgram)
  return project
}

let tarball: string | undefined
function packed(): string {
  if (tarball !== undefined) return tarball
  run(root, 'npm', 'pack', '--pack-destination', work)
  const name = readdirSync(work).find((file) => file.endsWith('.tgz'))
  assert.ok(name !== undefined, 'npm pack made no tarball')
  tarball = join(work, name)
  return tarball
}

function install(project: string, from: string, ...options: string[]): void {
  run(project, 'npm', 'install', '--no-audit', '--no-fund', ...options, from)
}

/** The commit in `--version`, after the project has become a repository with a commit of its own. */
function installedCommit(project: string): string | undefined {
  git(project, 'init')
  git(
    project,
    '-c',
    'user.name=Ada',
    '-c',
    'user.email=ada@example.com',
    'commit',
    '--allow-empty',
    '--message=first',
  )
  return /^quorate Commit: (.*)$/m.exec(run(project, process.execPath, executable, '--version'))?.[1]
}

/** An installation stays small, and no package in it has an install script, which npm would warn about or block. */
function checkDependencies(project: string): void {
  const lock = JSON.parse(readFileSync(join(project, 'node_modules/.package-lock.json'), 'utf8'))
  const packages: Record<string, { hasInstallScript?: boolean }> = lock.packages
  assert.ok(Object.keys(packages).length <= 4, Object.keys(packages).join(' '))
  for (const [path, { hasInstallScript }] of Object.entries(packages)) {
    assert.equal(hasInstallScript, undefined, path)
  }
}

/** Compiles an ES module and a CommonJS module with each module resolution of TypeScript, and checks the declarations. */
function compile(project: string): void {
  symlinkSync(join(root, 'node_modules/@types'), join(project, 'node_modules/@types'))
  const tsc = join(root, 'node_modules/typescript/bin/tsc')
  const options = ['--noEmit', '--strict', '--skipLibCheck', 'false', '--target', 'es2022', '--types', 'node']
  for (const module of ['node16', 'nodenext']) {
    run(project, process.execPath, tsc, ...options, '--module', module, 'typed.ts', 'typed.cts')
  }
  const bundler = ['--module', 'esnext', '--moduleResolution', 'bundler']
  run(project, process.execPath, tsc, ...options, ...bundler, 'typed.ts')
}

/** The flags by which the commands for keys and for topics find a server. */
interface ServerFlags {
  readonly keys: string
  readonly topics: string
}

/** Checks that the installed executable starts and stops. `use` runs in between. */
async function serve(project: string, use: (flags: ServerFlags) => void): Promise<void> {
  const [client, kafka] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  const urls = [
    `--listen-client-urls=http://${client}`,
    `--listen-kafka-urls=${kafka}`,
    '--listen-peer-urls=http://127.0.0.1:0',
  ]
  const child = spawn(process.execPath, [executable, ...urls], {
    cwd: project,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const closed = once(child, 'close')
  const ready = Promise.withResolvers<void>()
  let log = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      log += text
      if (log.includes('ready to serve client requests')) ready.resolve()
    })
  }
  await Promise.race([ready.promise, closed.then(() => assert.fail(log))])
  try {
    use({ keys: `--endpoints=${client}`, topics: `--brokers=${kafka}` })
  } finally {
    child.kill('SIGTERM')
  }
  assert.deepEqual(await closed, [0, null], log)
}

function useCommands(project: string, { keys, topics }: ServerFlags): void {
  const quorate = (...args: string[]): string => run(project, process.execPath, executable, ...args)
  quorate('put', 'greeting', 'hello', keys)
  assert.match(quorate('get', 'greeting', keys), /hello/)
  assert.match(quorate('lock', 'door', keys, '--', 'echo', 'inside'), /inside/)
  quorate('topic', 'create', 'orders', topics)
  run(
    project,
    'sh',
    '-c',
    'echo apples | "$@"',
    'sh',
    process.execPath,
    executable,
    'produce',
    'orders',
    topics,
  )
  assert.equal(quorate('consume', 'orders', '--until-end', topics), 'apples\n')
}

/** Runs a command that must succeed, and returns its output. */
function run(cwd: string, command: string, ...args: string[]): string {
  const { status, stdout, stderr } = spawnSync(command, args, { cwd, encoding: 'utf8' })
  assert.equal(status, 0, `${command} ${args.join(' ')}\n${stdout}\n${stderr}`)
  return stdout
}
