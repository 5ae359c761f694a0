// Measures which lines and branches of the modules below are covered by their own tests: npm run tool -- coverage
// Prints each branch that is not covered. Exit code 1: a test failed, or a module is below the minimum. Coverage by other tests
// does not count, because whole nodes cover code only by chance.
import { spawnSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const modules = ['raft', 'wal', 'tables']
const branchShareMin = 0.95

interface Counts {
  lines: number
  linesCovered: number
  branches: number
  branchesCovered: number
}

const directory = mkdtempSync(join(tmpdir(), 'quorate-coverage-'))
try {
  const report = join(directory, 'lcov')
  const result = spawnSync(
    process.execPath,
    [
      '--test',
      '--experimental-test-coverage',
      ...modules.map((module) => `--test-coverage-include=src/replication/${module}/*.ts`),
      '--test-coverage-exclude=**/*.test.ts',
      '--test-reporter=lcov',
      `--test-reporter-destination=${report}`,
      ...modules.flatMap((module) => globSync(`src/replication/${module}/*.test.ts`)),
    ],
    { stdio: 'inherit', env: { ...process.env, TEST_SLOW: '1' } },
  )
  if (result.status !== 0) console.log('a test failed; for details: node tools/run-tests.ts')
  const isEnough = show(readFileSync(report, 'utf8'))
  process.exitCode = result.status === 0 && isEnough ? 0 : 1
} finally {
  rmSync(directory, { recursive: true, force: true })
}

/** Prints the coverage and returns whether it suffices. Rows of lcov: SF:file, DA:line,count, BRDA:line,block,branch,count. */
function show(report: string): boolean {
  const counts = new Map<string, Counts>(
    modules.map((module) => [module, { lines: 0, linesCovered: 0, branches: 0, branchesCovered: 0 }]),
  )
  let path = ''
  for (const row of report.split('\n')) {
    const [kind, rest = ''] = row.split(/:(.*)/)
    if (kind === 'SF') path = rest
    const module = counts.get(path.split(/[\\/]/).at(-2) ?? '')
    if (module === undefined || (kind !== 'DA' && kind !== 'BRDA')) continue
    const fields = rest.split(',')
    const isCovered = Number(kind === 'DA' ? fields[1] : fields[3]) > 0
    if (kind === 'DA') {
      module.lines++
      if (isCovered) module.linesCovered++
      continue
    }
    module.branches++
    if (isCovered) module.branchesCovered++
    else console.log(`${path}:${fields[0]} branch not covered: ${lineOf(path, Number(fields[0]))}`)
  }
  let isEnough = true
  for (const [module, { lines, linesCovered, branches, branchesCovered }] of counts) {
    const isShort = branchesCovered < branches * branchShareMin || branches === 0
    if (isShort) isEnough = false
    console.log(
      `${module}: ${share(branchesCovered, branches)} of ${branches} branches, ${share(linesCovered, lines)} of ${lines} lines` +
        (isShort ? `, below the minimum of ${branchShareMin * 100} % of the branches` : ''),
    )
  }
  return isEnough
}

function lineOf(path: string, line: number): string {
  return readFileSync(path, 'utf8').split('\n')[line - 1]?.trim() ?? ''
}

function share(part: number, whole: number): string {
  return `${((100 * part) / whole).toFixed(1)} %`
}
