// Checks the package for users: its type declarations are complete, and the examples of the manual compile and print the output
// shown there.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import test, { after, type TestContext } from 'node:test'
import { pathToFileURL } from 'node:url'
import { openQuorate, type Quorate } from '../src/index.ts'
import { unnamedTypes } from './support/declarations.ts'
import { installedPackage, writeProgram } from './support/package.ts'
import { freePorts } from './support/ports.ts'
import { isLeftOut } from './support/slow.ts'

const root = resolve('.')
const project = mkdtempSync(join(tmpdir(), 'quorate-embedding-'))
after(() => rmSync(project, { recursive: true, force: true }))

const installed = join(project, 'node_modules', 'quorate')
mkdirSync(join(project, 'node_modules'))
for (const name of ['@platformatic', '@types', 'kafkajs'])
  symlinkSync(join(root, 'node_modules', name), join(project, 'node_modules', name))
const manual = [
  'README.md',
  ...['embedding', 'coordination', 'client', 'topics', 'jobs', 'channels', 'migrating', 'schemas'].map(
    (page) => `docs/use/${page}.md`,
  ),
]
  .map((path) => readFileSync(path, 'utf8'))
  .join('\n')
// The page about streams also has fragments, and a program that never ends, which examples.test.ts runs.
const streamExamples = examplesOf(readFileSync('docs/use/streams.md', 'utf8'))
const examples = [...examplesOf(manual), ...streamExamples]

/** A program for version 0.1.0, which sets every field. It must still compile. */
const olderProgram = `
import { type Compare, isQuorateError, type Key, type KeyValue, openQuorate, type Operation, type Quorate } from 'quorate'
import type { FlagName, Logger, QuorateOptions, ServerStatus, TransactionResult, WatchEvent, WatchOptions } from 'quorate'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const none = new Uint8Array(0)
const put = (key: string, lease: bigint): Operation =>
  ({ kind: 'put', key: bytes(key), value: none, lease, previous: false, ignoreValue: false, ignoreLease: false })
const isNew: Compare = { target: 'version', result: 'equal', key: bytes('a'), rangeEnd: none, value: none, number: 0, lease: 0n }
const keyOf = (operation: Operation): Uint8Array => (operation.kind === 'transaction' ? none : operation.key)
const logger: Logger = { log: (level, event, fields) => console.log(level, event, fields) }
const flags: Partial<Record<FlagName, string>> = { name: 'a' }
const onFailed = (error: unknown): void => console.log(error)
const options: QuorateOptions = { directory: './data', listen: false, flags, logger, onFailed }
const watched: WatchOptions = { prefix: true, fromRevision: 1, previous: true }

export async function use(key: Key): Promise<ServerStatus> {
  const quorate: Quorate = await openQuorate(options)
  const lease: bigint = await quorate.grantLease(30)
  const { revision }: { revision: number } = await quorate.put(key, 'x', { lease })
  const pairs: readonly KeyValue[] = await quorate.list('', { limit: revision })
  const compare: readonly Compare[] = [isNew]
  const result: TransactionResult = await quorate.transaction({ compare, success: [put('a', lease)], failure: [] })
  const events: AsyncIterableIterator<WatchEvent> = quorate.watch(key, watched)
  await events.return?.()
  await quorate.revokeLease(lease).catch((error: unknown) => isQuorateError(error, 'lease-not-found'))
  console.log(pairs, result, keyOf(put('a', 0n)))
  return quorate.status()
}
`

const testingProgram = `
import { createSimulatedDisk, drawOptions, Scheduler, SeededRandom, simulate, startQuorate } from 'quorate/testing'
import { type Disk, type ServerSetup, SimulatedMachine, SimulatedNetwork, type SimulatedServer } from 'quorate/testing'

const scheduler = new Scheduler()
const random = new SeededRandom(1)
const disk: Disk = createSimulatedDisk({ random, scheduler })
const machine = new SimulatedMachine({ name: 'a', scheduler, random, network: new SimulatedNetwork({ scheduler, random }) })
const start = async (setup: ServerSetup): Promise<SimulatedServer> => startQuorate(setup)
export const run = async (): Promise<unknown> => [await disk.list('/'), machine.boot(), await simulate(1, start, drawOptions(1))]
`

function installDeclarations(): void {
  if (installedPackage !== undefined) {
    symlinkSync(installedPackage, installed)
    return
  }
  mkdirSync(installed)
  writeFileSync(join(installed, 'package.json'), readFileSync('package.json'))
  assert.equal(compile('-p', 'tsconfig.build.json', '--outDir', join(installed, 'dist', 'types')), '')
}

function compile(...args: string[]): string {
  const { stdout, stderr } = spawnSync(join(root, 'node_modules', '.bin', 'tsc'), args, { encoding: 'utf8' })
  return stdout + stderr
}

test('the examples, an older program and one with quorate/testing compile against the declarations', (t) => {
  if (isLeftOut(t)) return
  installDeclarations()
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  const programs = [...examples.map(({ program }) => program), olderProgram, testingProgram]
  for (const [i, program] of programs.entries()) writeFileSync(join(project, `program-${i}.ts`), program)
  const compilerOptions = {
    target: 'es2022',
    module: 'nodenext',
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: false,
    noEmit: true,
    types: ['node'],
  }
  writeFileSync(
    join(project, 'tsconfig.json'),
    JSON.stringify({ compilerOptions, include: ['program-*.ts'] }),
  )
  // The declarations of @platformatic/kafka mention types that it does not install.
  const errors = compile('-p', project)
    .split('\n')
    .filter((line) => line.includes(': error TS') && !line.startsWith('node_modules/@platformatic/'))
  assert.deepEqual(errors, [])
})

test('every type that an export mentions can be imported from the same entry', (t) => {
  if (isLeftOut(t)) return
  const declarations = join(installed, 'dist', 'types')
  // Users only read these types. They can refer to their parts as ServerStatus['group'].
  assert.deepEqual(unnamedTypes(join(declarations, 'index.d.ts'), ['ServerStatus']), [])
  assert.deepEqual(
    unnamedTypes(join(declarations, 'testing.d.ts'), [
      'DiskCopy',
      'RaftView',
      'Client',
      'ServerStatus',
      'Versions',
    ]),
    [],
  )
})

test('the examples of the manual print the output shown there', async (t) => {
  if (isLeftOut(t)) return
  assert.ok(streamExamples.length > 0)
  assert.equal(examplesOf(manual).length, manual.split('```ts\n').length - 1, 'each example has its output')
  process.chdir(project)
  t.after(() => process.chdir(root))
  for (const [i, { program, output }] of examples.entries()) {
    const runnable = await withFreePorts(program)
    const file = writeProgram(join(project, `run-${i}`), runnable)
    const server = await serverOf(runnable)
    assert.equal(await printedBy(t, file), output, program)
    await server?.close()
  }
})

/** The `ts` blocks that are followed by a `text` block with their output. */
function examplesOf(page: string): { program: string; output: string }[] {
  return [...page.matchAll(/^```ts\n((?:(?!^```).)*)^```\n\n```text\n(.*?)^```/gms)].map(
    ([, program = '', output = '']) => ({ program, output }),
  )
}

async function printedBy(t: TestContext, file: string): Promise<string> {
  const lines: string[] = []
  const log = t.mock.method(console, 'log', (...parts: unknown[]) => void lines.push(`${parts.join(' ')}\n`))
  try {
    await import(pathToFileURL(file).href)
  } finally {
    log.mock.restore()
  }
  return lines.join('')
}

/** An example that connects to a server finds one at the address that it names. */
async function serverOf(program: string): Promise<Quorate | undefined> {
  const address = /connect\('(.+?)'\)/.exec(program)?.[1]
  return address === undefined ? undefined : await openQuorate({ listen: address })
}

/** Replaces the ports in an example, because another process may use them. */
async function withFreePorts(program: string): Promise<string> {
  const named = /(?<=127\.0\.0\.1:)\d+/g
  const ports = [...new Set(program.match(named))]
  const free = await freePorts(ports.length)
  return program.replace(named, (port) => String(free[ports.indexOf(port)]))
}
