// Runs the tests with node:test, and reports what they cost. For the options, see `npm test -- --help`.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism, getPriority, setPriority } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { type Batch, batchesOf, filesOf, quickCpuMsMax, type Tier } from './tests/batches.ts'
import type { Measurement } from './tests/meter.ts'
import { isPackageTest } from './tests/package-tests.ts'
import { readRecord, reportOf, writeRecord } from './tests/times.ts'

const usage = `npm test -- [--rest | --slow | --all] [PART...] [OPTION...]
Without arguments, runs the quick tests of the files that need at most ${quickCpuMsMax} ms of CPU time.
  PART      all tests of the files whose path contains it, also the slow ones
  --rest    the quick tests of the other files
  --slow    the files that have slow tests or more seeds, without test/package
  --all     all tests
  --without leaves out the files whose path contains this; can be repeated
  --without-api  leaves out the tests of the public API, which \`npm run test:package\` runs
  --time    virtual: only the files that never wait; real: only those with real sockets and clocks
  --jobs    processes with real sockets and clocks at a time (default: one more than the cores)
  --record  after a quick run, saves the CPU time of its files in tools/tests/cpu-times.json
TEST_PROGRAM names a build to test, instead of a new one. The times of each test are saved in .cache/times.`

const virtualNiceness = 5
const lowestPriority = 19
const quickTimeoutMs = 240_000
/** A test in virtual time may get a small share of a core. */
const thoroughTimeoutMs = { real: 900_000, virtual: 7_200_000 }

const { values: given, positionals: parts } = readArguments()
const tier = tierOf()
const isThorough = tier === 'slow' || tier === 'all'
const preloads = ['resolve-sources', 'meter', ...(tier === 'slow' ? ['early-errors'] : [])].map(
  (name) => `--import=${import.meta.resolve(`./tests/${name}.ts`)}`,
)
const cores = availableParallelism()
const jobs = Number(given.jobs ?? cores + 1)
if (!(jobs >= 1)) fail('--jobs is at least 1')
if (![undefined, 'virtual', 'real'].includes(given.time)) fail('--time is virtual or real')
if (given.record && isThorough) fail('--record needs a quick run')

const record = readRecord()
const allPaths = globSync('{src,test}/**/*.test.ts').sort()
const wanted = allPaths
  .filter((path) => parts.length === 0 || parts.some((part) => path.includes(part)))
  .filter((path) => !given.without?.some((part) => path.includes(part)))
  .map((path) => ({ path, source: readFileSync(path, 'utf8'), cpuMs: record[path] ?? 0 }))
  .filter(({ path, source }) => !(given['without-api'] && isPackageTest(path, source)))
const batches = batchesOf(filesOf(tier, wanted), isThorough, cores).filter(
  (batch) => given.time === undefined || given.time === timeOf(batch),
)
if (batches.length === 0) fail(`no test file matches: ${parts.join(' ')}`)

const timesPath = join(
  resolve('.cache/times'),
  `${[tier, given.time ?? [], parts].flat().join('-').replace(/\W+/g, '-').slice(0, 100)}.jsonl`,
)
mkdirSync('.cache/times', { recursive: true })
writeFileSync(timesPath, '')
const env = {
  NODE_COMPILE_CACHE: resolve('.cache/compiled'),
  ...(isThorough && { TEST_SLOW: '1' }),
  ...process.env,
  TEST_PROGRAM: process.env.TEST_PROGRAM ?? buildProgram(),
  TEST_METER: timesPath,
}

const failed: Batch[] = []
const { virtual = [], real = [] } = Object.groupBy(batches, timeOf)
await Promise.all([runAll(virtual, cores), runAll(real, jobs)])

const lines = readFileSync(timesPath, 'utf8').split('\n').slice(0, -1)
const measurements = lines.map((line): Measurement => JSON.parse(line))
for (const line of reportOf(measurements)) console.log(`ℹ ${line}`)
if (given.record) writeRecord(allPaths, measurements)
for (const { paths } of failed)
  console.log(
    `✖ failures above, in ${paths.length === 1 ? paths[0] : `the files from ${paths[0]} to ${paths.at(-1)}`}`,
  )
process.exitCode = failed.length === 0 ? 0 : 1

function readArguments() {
  const flag = { type: 'boolean' } as const
  const flags = { rest: flag, slow: flag, all: flag, record: flag, 'without-api': flag, help: flag }
  const text = { type: 'string' } as const
  const options = { ...flags, jobs: text, time: text, without: { ...text, multiple: true } } as const
  try {
    const parsed = parseArgs({ options, allowPositionals: true })
    if (!parsed.values.help) return parsed
  } catch (error) {
    fail(`${error}\n${usage}`)
  }
  console.log(usage)
  process.exit(0)
}

function tierOf(): Tier {
  if (given.slow) return 'slow'
  if (given.all || parts.length > 0) return 'all'
  return given.rest ? 'rest' : 'quick'
}

function timeOf({ isVirtual }: Batch): 'virtual' | 'real' {
  return isVirtual ? 'virtual' : 'real'
}

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}

function buildProgram(): string {
  const program = resolve('.cache/quorate.cjs')
  const { status } = spawnSync(process.execPath, ['tools/build.mjs', '--executable', program], {
    stdio: 'inherit',
  })
  if (status !== 0) process.exit(1)
  return program
}

/** Runs `count` batches at a time. */
async function runAll(waiting: Batch[], count: number): Promise<void> {
  const work = async (): Promise<void> => {
    for (let batch = waiting.shift(); batch !== undefined; batch = waiting.shift())
      if (!(await passes(batch))) failed.push(batch)
  }
  await Promise.all(Array.from({ length: count }, work))
}

async function passes({ paths, isVirtual }: Batch): Promise<boolean> {
  const timeoutMs = isThorough ? thoroughTimeoutMs[isVirtual ? 'virtual' : 'real'] : quickTimeoutMs
  const options = ['--test', '--test-isolation=none', `--test-timeout=${timeoutMs}`, ...preloads]
  const child = spawn(process.execPath, [...options, ...paths], { stdio: 'inherit', env })
  // Tests with real clocks get the processor first.
  if (isVirtual && batches.some((batch) => !batch.isVirtual) && child.pid !== undefined)
    setPriority(child.pid, Math.min(getPriority() + virtualNiceness, lowestPriority))
  const [code] = await once(child, 'exit')
  return code === 0
}
