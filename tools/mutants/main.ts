// Mutation testing: plants each bug of the catalogue in a copy of the tree and runs the standard checks there.
import { writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { Arguments } from '../../test/support/arguments.ts'
import { type Mutant, readMutants, readRows } from './catalogue.ts'
import { type Outcome, runChecks, standardSeeds } from './checks.ts'
import { runSweep } from './kernel.ts'
import { type NoticedRecord, orderSteps, readRecord, type Step, writeRecord } from './order.ts'
import { describe, describeSimulator, fullReport, isExpectedToBeNoticed, medianOf } from './report.ts'
import { copyTree, type Tree } from './tree.ts'

const usage = `npm run mutants -- [--only NAME,...] [--from NAME] [--simulator] [--jobs N] [--write] [--list] [--report [PATH]]
Shows that the tests can fail. Plants each bug of tools/mutants/*.txt in a copy of the sources and runs the standard checks
there until one fails: ${standardSeeds} seeds of the simulator, and all tests. The unchanged sources have to pass all of them.

The bugs stand for mistakes that toy implementations make, for known faults of etcd, and for defects in published samples
(tools/mutants/rows.txt). The check that noticed a bug in the last run (tools/mutants/noticed.json) goes first. A bug counts as
not noticed only after all checks have passed. Bugs that only show on a real kernel are tried with \`npm run kernel\`, if that
runs here. The last line is \`noticed N of M\`. The exit code is 1 if a bug was not noticed that should have been.

  --only       only these bugs; the unchanged sources are not tested
  --from       skips the bugs before this one; the unchanged sources are not tested
  --simulator  runs all standard seeds first, to learn how long the simulator needs for each bug; takes longer
  --jobs       number of parallel checks (default: number of processors)
  --write      saves the checks that noticed the bugs in tools/mutants/noticed.json
  --list       lists the bugs and ends
  --report     prints a Markdown table of all bugs with the checks that noticed them in the last run, and ends;
               with a PATH it writes the table there`

const given = new Arguments(usage)
const names = given.maybe('only')?.split(',')
const from = given.maybe('from')
const isSimulatorFirst = given.flag('simulator')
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
const outcomes = new Map<Mutant, Outcome>()
const needKernel: Mutant[] = []
const startedMs = performance.now()
const isWhole = names === undefined && from === undefined
const waiting = [
  ...(isWhole ? [checkSeedsUnchanged, checkTestsUnchanged] : []),
  ...chosen.map((mutant) => () => judge(mutant)),
]
await Promise.all(
  Array.from({ length: jobs }, async () => {
    for (let work = waiting.shift(); work !== undefined; work = waiting.shift()) await work()
  }),
)
summarize()

/** An error, such as a bug that no longer fits its file, is printed and does not stop the others. */
async function judge(mutant: Mutant): Promise<void> {
  let tree: Tree | undefined
  try {
    tree = copyTree(mutant)
    await (mutant.by === 'kernel' ? judgeByKernel(mutant, tree) : judgeByChecks(mutant, tree))
  } catch (error) {
    process.exitCode = 1
    console.log(`ERROR  ${mutant.name}  (${mutant.rows.join(', ')})  ${error}`)
  } finally {
    tree?.remove()
  }
}

async function judgeByChecks(mutant: Mutant, tree: Tree): Promise<void> {
  const before = record[mutant.name] ?? {}
  const files = tree.testFiles(mutant.file.split('/').slice(1, -1).slice(0, 2).join('/'))
  const steps = orderSteps(mutant.by, before, files, isSimulatorFirst)
  conclude(mutant, await runChecks(tree, steps, before))
}

async function judgeByKernel(mutant: Mutant, tree: Tree): Promise<void> {
  const outcome = await runSweep(tree, mutant.sweep)
  if (typeof outcome !== 'string') return conclude(mutant, outcome)
  needKernel.push(mutant)
  console.log(`needs a real kernel  ${mutant.name}  (${mutant.rows.join(', ')})  ${outcome}`)
}

function conclude(mutant: Mutant, outcome: Outcome): void {
  outcomes.set(mutant, outcome)
  const done = outcomes.size + needKernel.length
  const passedSeconds = (performance.now() - startedMs) / 1000
  const left = Math.ceil((passedSeconds / done / 60) * (chosen.length - done))
  console.log(`${describe(mutant, outcome)}  [${done} of ${chosen.length}, about ${left} min left]`)
  if (!isWritten) return
  record = { ...record, [mutant.name]: outcome.noticed }
  writeRecord(all, record)
}

function checkSeedsUnchanged(): Promise<void> {
  return checkUnchanged(`${standardSeeds} standard seeds`, () => [{ by: 'simulator' }])
}

function checkTestsUnchanged(): Promise<void> {
  return checkUnchanged('all tests', (files) => [{ by: 'tests', files }])
}

async function checkUnchanged(what: string, steps: (files: readonly string[]) => Step[]): Promise<void> {
  const tree = copyTree(undefined)
  try {
    const { own, others } = tree.testFiles('')
    const outcome = await runChecks(tree, steps([...own, ...others]), {})
    const { check, hung, facts, isBroken, simulatedSeconds, realSeconds } = outcome
    if (check !== undefined || hung !== undefined || isBroken) {
      console.log(`the unchanged tree fails: ${check ?? `${hung} (time limit)`}\n${facts}`)
      process.exit(1)
    }
    const times = `${Math.round(simulatedSeconds)} s simulated, ${realSeconds.toFixed(1)} s real`
    console.log(`the unchanged tree passes ${what}  ${times}`)
  } finally {
    tree.remove()
  }
}

function summarize(): void {
  const judged = chosen.filter((mutant) => !needKernel.includes(mutant))
  const noticed = judged.filter((mutant) => outcomes.get(mutant)?.isNoticed)
  const realSeconds = medianOf([...outcomes.values()].map((outcome) => outcome.realSeconds))
  const minutes = ((performance.now() - startedMs) / 60_000).toFixed(1)
  console.log(describeSimulator(all, record))
  console.log(`real time: median ${realSeconds.toFixed(1)} s, ${minutes} min in all`)
  if (needKernel.length > 0) console.log(`not run, as they need a real kernel: ${needKernel.length}`)
  const missed = judged.filter((mutant) => !noticed.includes(mutant))
  if (missed.length > 0) console.log(`not noticed: ${missed.map(({ name }) => name).join(', ')}`)
  if (missed.some(isExpectedToBeNoticed)) process.exitCode = 1
  console.log(`noticed ${noticed.length} of ${judged.length}`)
}
