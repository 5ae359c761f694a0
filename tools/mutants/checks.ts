// Runs one check in a copy of the tree until its first failure: tests of one file, seeds of the simulator, or a sweep of
// `npm run suite -- kernel`.
import { join } from 'node:path'
import { eachLine } from './children.ts'
import type { TestReport } from './reporter.ts'
import type { SeedReport } from './seeds.ts'
import type { Tree } from './tree.ts'

/** Number of standard seeds: the first ones whose clients pause between calls, each with the options that it draws. */
export const standardSeeds = 80
/** Time limit of a seed or a test. */
const checkSecondsMax = 90
/** Time limit of a test with TEST_SLOW=1. */
const thoroughSecondsMax = 300
const sweepSecondsMax = 1_200
const usageExitCode = 2
const root = join(import.meta.dirname, '..', '..')

/** The tests of a file whose names contain `name`, or all of them. `isThorough` sets TEST_SLOW=1. */
interface TestCheck {
  readonly by: 'tests'
  readonly file: string
  readonly name?: string | undefined
  readonly isThorough: boolean
}

/** All standard seeds, or only `seed`. */
interface SeedCheck {
  readonly by: 'simulator'
  readonly seed?: number | undefined
}

/** `sweep` holds options of `npm run suite -- kernel`. */
interface SweepCheck {
  readonly by: 'kernel'
  readonly sweep: readonly string[]
}

export type Check = TestCheck | SeedCheck | SweepCheck

export interface Failure {
  readonly kind: 'failed'
  /** The single test, seed or sweep that failed. */
  readonly check: Check
  /** `file: name` of the test, the promise that the seed broke, or the command of the sweep. */
  readonly title: string
  readonly facts: string
  readonly simulatedMs?: number
}

export type Result =
  | Failure
  | { readonly kind: 'passed'; readonly simulatedMs?: number }
  /** No test has the name, the time limit was reached, the program cannot be loaded, or this machine cannot run the sweep. */
  | { readonly kind: 'empty' | 'hung' | 'broken' | 'unavailable'; readonly facts: string }

export function runCheck(tree: Tree, check: Check): Promise<Result> {
  if (check.by === 'tests') return runTests(tree, check)
  return check.by === 'simulator' ? runSeeds(tree, check) : runSweep(tree, check)
}

async function runTests(tree: Tree, check: TestCheck): Promise<Result> {
  const { file, name, isThorough } = check
  const pattern = name?.replace(/[^\w ]/g, '\\$&')
  const options = [
    `--import=${join(tree.directory, 'tools/tests/resolve-sources.ts')}`,
    '--test-reporter=./tools/mutants/reporter.ts',
    '--test-force-exit',
    ...(pattern === undefined ? [] : [`--test-name-pattern=.*${pattern}`]),
    file,
  ]
  const place = { ...tree, env: { ...tree.env, TEST_SLOW: isThorough ? '1' : '0' } }
  const reports: TestReport[] = []
  const ended = await eachLine(place, options, isThorough ? thoroughSecondsMax : checkSecondsMax, (line) => {
    if (line.startsWith('report {')) reports.push(JSON.parse(line.slice('report '.length)) as TestReport)
    return reports.at(-1)?.state !== 'failed'
  })
  const last = reports.at(-1)
  const title = `${file}: ${last?.name ?? name ?? 'its start'}`
  if (ended.isTimeout) return { kind: 'hung', facts: title }
  if (ended.code === 0 && last?.state !== 'failed')
    return reports.some(({ state }) => state === 'passed')
      ? { kind: 'passed' }
      : { kind: 'empty', facts: title }
  if (last === undefined) return { kind: 'broken', facts: ended.errors }
  return { kind: 'failed', check: { ...check, name: last.name }, title, facts: last.error ?? ended.errors }
}

async function runSeeds(tree: Tree, { seed }: SeedCheck): Promise<Result> {
  const reports: SeedReport[] = []
  const choice = [standardSeeds, ...(seed === undefined ? [] : [seed])].map(String)
  const ended = await eachLine(tree, ['tools/mutants/seeds.ts', ...choice], checkSecondsMax, (line) => {
    if (line.startsWith('{')) reports.push(JSON.parse(line) as SeedReport)
    return reports.at(-1)?.broken === undefined
  })
  const last = reports.at(-1)
  if (ended.isTimeout) return { kind: 'hung', facts: `seed ${last?.seed}` }
  if (last === undefined)
    return ended.code === 0
      ? { kind: 'empty', facts: `seed ${seed}` }
      : { kind: 'broken', facts: ended.errors }
  const simulatedMs = reports.reduce((sum, report) => sum + (report.simulatedMs ?? 0), 0)
  if (last.broken === undefined && ended.code === 0) return { kind: 'passed', simulatedMs }
  const { promise, facts } = last.broken ?? { promise: 'the program does not crash', facts: ended.errors }
  return { kind: 'failed', check: { by: 'simulator', seed: last.seed }, title: promise, facts, simulatedMs }
}

async function runSweep(tree: Tree, check: SweepCheck): Promise<Result> {
  const title = `npm run suite -- kernel ${check.sweep.join(' ')}`
  // The seed is fixed, so that each run tests the same points.
  const options = [
    'test/kernel/main.ts',
    '--seed',
    '1',
    '--jobs',
    '1',
    '--tree',
    tree.directory,
    ...check.sweep,
  ]
  const lines: string[] = []
  const ended = await eachLine({ ...tree, directory: root }, options, sweepSecondsMax, (line) => {
    lines.push(line)
    return true
  })
  if (ended.isTimeout) return { kind: 'hung', facts: title }
  if (ended.code === 0) return { kind: 'passed' }
  if (ended.code === 1) return { kind: 'failed', check, title, facts: lines.join('\n') }
  return { kind: ended.code === usageExitCode ? 'unavailable' : 'broken', facts: ended.errors.trim() }
}
