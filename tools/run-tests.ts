// Runs the tests with node:test. Without arguments it runs what fits into two minutes, and with `--rest` the other tests that are
// not marked as slow. `--all` runs everything, and `--slow` only the files that do more then, without test/package.
// Other arguments are parts of paths: all tests of these files run.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'
import { text as readText } from 'node:stream/consumers'

/** What takes most of the time, by path. One test of three real nodes stays in the two minutes. */
const pathsOfRest = [
  // Real processes, disks, sockets and password hashes.
  /^(src\/\w+\/(platform|lmdb|grpc-server|authenticator)\/|test\/processes\/(?!three-nodes))/,
  // Simulated clusters.
  /^(src\/\w+\/(simulator|swim|broker|rebalance|routing|cas)\/|test\/explorer)/,
  // Random input, and a fault at each step or byte.
  /^test\/fuzz\/|(random|model|crash|crash-sweep|damage|log-recovery|log-repair|snapshot-store)\.test\.ts$/,
  // Responses of many megabytes.
  /\/(range-response-writer|cached-ranges)\.test\.ts$/,
]
/** The same by imports: whole nodes in virtual time, and work that is counted without V8's optimizer. */
const importsOfRest =
  /\/(wired-(cluster|hosts)|placed-cluster|redis-shards|kafka\/(wired-brokers|spread-cluster)|count-work)\.ts'/
const isOfRest = (path: string): boolean =>
  pathsOfRest.some((pattern) => pattern.test(path)) || importsOfRest.test(readFileSync(path, 'utf8'))

const wanted = process.argv.slice(2).filter((argument) => !['--all', '--slow', '--rest'].includes(argument))
const leavesOutQuick = process.argv.includes('--slow')
const isThorough = wanted.length > 0 || leavesOutQuick || process.argv.includes('--all')
const files = globSync('{src,test}/**/*.test.ts')
  .filter((path) => wanted.length === 0 || wanted.some((part) => path.includes(part)))
  .filter((path) => !leavesOutQuick || readFileSync(path, 'utf8').includes("/support/slow.ts'"))
  // The tests of the package build dist/ again, which suites beside this one may be running.
  .filter((path) => !leavesOutQuick || !path.startsWith('test/package/'))
  .filter((path) => isThorough || isOfRest(path) === process.argv.includes('--rest'))
  .sort()

if (files.length === 0) {
  console.error(`no test file matches: ${wanted.join(' ')}`)
  process.exit(2)
}
const program = resolve('.cache/quorate.cjs')
const built = spawnSync(process.execPath, ['tools/build.mjs', '--executable', program], { stdio: 'inherit' })
if (built.status !== 0) process.exit(1)

/**
 * In a quick run, tests share a few processes, because starting one costs more than most of them take. Tests of `platform` and
 * `grpc-server` count turns and replace parts of Node, so each of their files has its own process.
 */
function sharedProcessOf(path: string): string | undefined {
  if (/^src\/\w+\/(platform|authenticator|lmdb|grpc-server)\//.test(path)) return undefined
  // These turn off V8's optimizer, or collect coverage, for their whole process.
  if (readFileSync(path, 'utf8').includes("/count-work.ts'")) return 'counted work'
  if (path.startsWith('test/processes/')) return 'processes'
  if (path.startsWith('test/')) return 'tools'
  if (/^src\/(cli|sdk\/(client|embedded)|etcd\/gateway|server|testing\/cluster)\//.test(path))
    return 'servers'
  // The rest gets sockets, clocks and files through interfaces. Two halves keep both cores busy.
  return path < 'src/redis' ? 'first half' : 'second half'
}

const timeoutMs = isThorough ? 600_000 : 240_000
const env = {
  // Most of what a quick file needs is to read the sources: each is compiled once for all.
  NODE_COMPILE_CACHE: resolve('.cache/compiled'),
  TEST_PROGRAM: program,
  ...(isThorough ? { TEST_SLOW: '1' } : {}),
  ...process.env,
}

/** Resolves with the exit code. */
async function run(
  options: readonly string[],
  paths: readonly string[],
  output: 'inherit' | 'pipe',
): Promise<number> {
  if (paths.length === 0) return 0
  const args = ['--test', `--test-timeout=${timeoutMs}`, ...options, ...paths]
  const child = spawn(process.execPath, args, { stdio: ['inherit', output, 'inherit'], env })
  const text = child.stdout === null ? '' : await readText(child.stdout)
  if (child.exitCode === null) await once(child, 'exit')
  process.stdout.write(text)
  return child.exitCode ?? 1
}

const byProcess = Map.groupBy(files, (path) => (isThorough ? undefined : sharedProcessOf(path)))
const separate = byProcess.get(undefined) ?? []
byProcess.delete(undefined)
// Some files wait for child processes, so one more than there are cores can run. In `qualify`, a stage has half of the machine.
const concurrency = leavesOutQuick ? Math.ceil(availableParallelism() / 2) : availableParallelism() + 1
const codes = await Promise.all([
  ...[...byProcess.values()].map((paths) => run(['--test-isolation=none'], paths, 'pipe')),
  run([`--test-concurrency=${concurrency}`], separate, 'inherit'),
])
process.exit(Math.max(...codes))
