// Tests the launcher bin/quorate in a temporary package with a small program: which process runs the program, how it exits,
// and the errors if it cannot run.
import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { eventually, temporaryDirectory } from './harness.ts'

const root = join(import.meta.dirname, '../..')
const program = `
if (process.argv[2] === 'cluster') return console.log('the program')
if (process.argv.includes('--flags')) return console.log(process.pid, ...process.execArgv)
if (process.argv[2] === '--exit') process.exit(Number(process.argv[3]))
if (process.argv[2] === '--die') process.kill(process.pid, 'SIGKILL')
process.on('disconnect', () => process.exit())
process.on('SIGTERM', () => process.exit(7))
console.log(process.pid)
setInterval(() => undefined, 1000)
`

interface Package {
  readonly directory: string
  /** Node arguments that run the launcher and make it see Node 25. */
  readonly old: readonly string[]
  /** The same for Windows, where a server runs as a child process. */
  readonly windows: readonly string[]
  readonly current: readonly string[]
}

function packageOf(t: TestContext, source: string): Package {
  const directory = temporaryDirectory(t)
  for (const folder of ['bin', 'dist']) mkdirSync(join(directory, folder))
  const launcher = join(directory, 'bin/quorate')
  copyFileSync(join(root, 'bin/quorate'), launcher)
  copyFileSync(join(root, 'bin/package.json'), join(directory, 'bin/package.json'))
  writeFileSync(join(directory, 'dist/quorate.cjs'), source)
  const disguised = (name: string, code: string): string[] => {
    writeFileSync(join(directory, name), code)
    return ['--require', join(directory, name), launcher]
  }
  return {
    directory,
    old: disguised('old.cjs', "Object.defineProperty(process.versions, 'node', { value: '25.9.0' })"),
    windows: disguised('windows.cjs', "Object.defineProperty(process, 'platform', { value: 'win32' })"),
    current: [launcher],
  }
}

function run(args: readonly string[]): {
  status: number | null
  signal: string | null
  stdout: string
  stderr: string
} {
  return spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 })
}

async function started(args: readonly string[]): Promise<{ launcher: ChildProcess; pid: number }> {
  const launcher = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  const [text] = await once(launcher.stdout, 'data')
  return { launcher, pid: Number(text) }
}

test('the launcher exits with the code or signal of a server, also where that is its child', async (t) => {
  const installed = packageOf(t, program)
  for (const node of [installed.windows, installed.current]) {
    assert.equal(run([...node, '--exit', '4']).status, 4)
    assert.equal(run([...node, '--die']).signal, 'SIGKILL')
    const { launcher } = await started(node)
    launcher.kill('SIGTERM')
    assert.deepEqual(await once(launcher, 'exit'), [7, null])
  }
})

test('the program ends when its launcher is killed', async (t) => {
  const installed = packageOf(t, program)
  const { launcher, pid } = await started(installed.windows)
  t.after(() => isAlive(pid) && process.kill(pid, 'SIGKILL'))
  assert.notEqual(pid, launcher.pid)
  launcher.kill('SIGKILL')
  await eventually('end of the program', () => (isAlive(pid) ? undefined : true))
})

test('an old Node prints the required version, even for --help', (t) => {
  const { status, stdout, stderr } = run([...packageOf(t, program).old, '--help'])
  assert.deepEqual([status, stdout], [2, ''])
  assert.equal(stderr, 'quorate: Node 26.1 or newer is needed, this is 25.9.0: install a newer Node\n')
})

test('a server restarts with a heap limit for the machine, unless the user has chosen one', (t) => {
  const { current, windows } = packageOf(t, program)
  const { pid, stdout } = spawnSync(process.execPath, [...current, '--flags'], { encoding: 'utf8' })
  assert.match(stdout, new RegExp(`^${pid} --max-old-space-size=\\d+\n$`))
  assert.match(run([...windows, 'serve', '--flags']).stdout, /size=\d+\n$/)
  assert.match(
    run(['--max_old_space_size=99', ...current, '--flags']).stdout,
    /^\d+ --max_old_space_size=99\n$/,
  )
  assert.match(run([...current, 'get', '--flags']).stdout, /^\d+\n$/)
})

test('in a checkout with changed sources, only quorate cluster starts a build', (t) => {
  const checkout = packageOf(t, program)
  for (const folder of ['src/cli', 'tools']) mkdirSync(join(checkout.directory, folder), { recursive: true })
  const change = new Date(Date.now() + 5_000)
  writeFileSync(join(checkout.directory, 'src/cli/main.ts'), '')
  utimesSync(join(checkout.directory, 'src/cli/main.ts'), change, change)
  writeFileSync(join(checkout.directory, 'tools/build.mjs'), 'console.log("built")')
  const single = run([...checkout.current, '--exit', '0'])
  assert.deepEqual(
    [single.status, single.stderr],
    [2, 'quorate: the build is older than the sources: run "npm run build"\n'],
  )
  const cluster = run([...checkout.current, 'cluster'])
  assert.equal(cluster.stdout, 'quorate: building, because the sources changed ...\nbuilt\nthe program\n')
})

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
