// Mutation testing: plants each bug of the catalogue in a copy of the tree and runs the standard checks there.
import { writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { Arguments } from '../../test/support/arguments.ts'
import { type Mutant, readMutants, readRows } from './catalogue.ts'
import { type Check, standardSeeds } from './checks.ts'
import { judge, type Outcome } from './judge.ts'
import { allChecks, likelyChecks, type NoticedRecord, readRecord, writeRecord } from './order.ts'
import { describe, describeSimulator, fullReport } from './report.ts'
import { hasMoreSeeds, testFilesOf } from './test-files.ts'
import { copyTree, type Tree } from './tree.ts'

const usage = `npm run mutants -- [--only NAME,...] [--from NAME] [--quick] [--simulator] [--kernel] [--jobs N] [--write]
npm run mutants -- --list | --report [PATH]
Shows that the tests can fail. Plants each bug of tools/mutants/*.txt in a copy of the sources and runs checks there until one
fails. A failure counts only if the same test, seed or sweep passes without the bug. A time limit never counts.

First, each bug meets the check that noticed it in the last run (tools/mutants/noticed.json) and the test that it expects to
fail. The bugs that remain then meet all standard checks: ${standardSeeds} seeds of the simulator, and all tests.
A bug with a sweep of \`npm run suite -- kernel\` meets that instead, if it runs here. The last line is \`noticed N of M\`.
The exit code is 1 if a bug was not noticed.

The bugs stand for mistakes that toy implementations make, for known faults of etcd, and for defects in published samples
(tools/mutants/rows.txt).

  --only       only these bugs
  --from       skips the bugs before this one
  --quick      ends after the first pass
  --simulator  runs all standard seeds first, to learn how long the simulator needs for each bug; takes minutes for each
  --kernel     skips the recorded tests of the bugs that have a sweep, to show that the sweep notices them
  --jobs       number of parallel checks (default: number of processors)
  --write      saves the checks that noticed the bugs in tools/mutants/noticed.json
  --list       lists the bugs and ends
  --report     prints a Markdown table of all bugs with the checks that noticed them in the last run, and ends;
               with a PATH it writes the table there`

const given = new Arguments(usage)
const names = given.maybe('only')?.split(',')
const from = given.maybe('from')
const isQuick = given.flag('quick')
const isSimulatorFirst = given.flag('simulator')
const isKernelOnly = given.flag('kernel')
const jobs = given.number('jobs', availableParallelism())
const isWritten = given.flag('write')
const isList = given.flag('list')
const report = given.maybe('report')
given.refuseUnknown()

const all = readMutants()
for (const name of [...(names ?? []), ...(from === undefined ? [] : [from])]) {
  if (all.every((mutant) => mutant.name !== name)) given.fail(`there is no mutant ${name}`)
}
const chosen = all
  .slice(from === undefined ? 0 : all.findIndex(({ name }) => name === from))
  .filter(({ name }) => names?.includes(name) ?? true)
if (isList) {
  for (const { name, rows, by, what } of chosen) console.log(`${name}  (${rows.join(', ')})  ${by}: ${what}`)
  process.exit(0)
}
if (report !== undefined) {
  const text = fullReport(readRows(), all, readRecord())
  if (report === 'true') console.log(text)
  else writeFileSync(report, `${text}\n`)
  process.exit(0)
}
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130))

let record: NoticedRecord = readRecord()
const verdicts = new Map<Mutant, Outcome['verdict']>()
const startedMs = performance.now()
const trees = Array.from({ length: Math.min(jobs, chosen.length) }, copyTree)
await runPass(chosen, (mutant) => {
  const likely = likelyChecks(mutant, record[mutant.name] ?? {}, testFilesOf(mutant)).filter(
    (check) => check.by !== 'tests' || check.isThorough || hasMoreSeeds(check.file),
  )
  if (mutant.by === 'kernel') return isKernelOnly ? likely.filter(({ by }) => by === 'kernel') : likely
  return isSimulatorFirst ? [{ by: 'simulator' }, ...likely] : likely
})
const remaining = withVerdict('missed').filter(({ by }) => by !== 'kernel')
if (!isQuick && remaining.length > 0) {
  console.log(`all standard checks for: ${namesOf(remaining)}`)
  await runPass(remaining, (mutant) => allChecks(mutant.by, testFilesOf(mutant)))
}
summarize()

async function runPass(mutants: readonly Mutant[], checksOf: (mutant: Mutant) => Check[]): Promise<void> {
  // The trees share the iterator, so each mutant goes to one of them.
  const waiting = mutants.entries()
  await Promise.all(
    trees.map(async (tree) => {
      for (const [index, mutant] of waiting)
        console.log(`[${index + 1}/${mutants.length}] ${await tryMutant(tree, mutant, checksOf(mutant))}`)
    }),
  )
}

/** Returns the text of the outcome. An error, such as a bug that no longer fits its file, does not stop the others. */
async function tryMutant(tree: Tree, mutant: Mutant, checks: readonly Check[]): Promise<string> {
  const sinceMs = performance.now()
  const outcome = await judge(tree, mutant, checks, record[mutant.name] ?? {}).catch(
    (error: unknown): Outcome => ({ verdict: 'broken', remarks: [String(error)], noticed: {} }),
  )
  verdicts.set(mutant, outcome.verdict)
  if (outcome.verdict !== 'unavailable') record = { ...record, [mutant.name]: outcome.noticed }
  if (isWritten) writeRecord(all, record)
  return describe(mutant, outcome, (performance.now() - sinceMs) / 1000)
}

function summarize(): void {
  const unavailable = withVerdict('unavailable')
  const missed = [...withVerdict('missed'), ...withVerdict('broken')]
  if (isSimulatorFirst) console.log(describeSimulator(chosen, record))
  console.log(`${((performance.now() - startedMs) / 60_000).toFixed(1)} min`)
  if (unavailable.length > 0) console.log(`not run, as they need a real kernel: ${namesOf(unavailable)}`)
  if (missed.length > 0) {
    console.log(`not noticed: ${namesOf(missed)}`)
    process.exitCode = 1
  }
  console.log(`noticed ${withVerdict('noticed').length} of ${chosen.length - unavailable.length}`)
}

function withVerdict(verdict: Outcome['verdict']): Mutant[] {
  return chosen.filter((mutant) => verdicts.get(mutant) === verdict)
}

function namesOf(mutants: readonly Mutant[]): string {
  return mutants.map(({ name }) => name).join(',')
}
