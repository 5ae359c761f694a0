// The texts of the mutation suite: one line for each outcome, and the report of all mutants.
import type { Mutant, Row } from './catalogue.ts'
import type { Outcome } from './judge.ts'
import type { Noticed, NoticedRecord, SimulatorVerdict } from './order.ts'

const verdicts = {
  noticed: 'noticed',
  missed: 'NOT NOTICED',
  broken: 'DOES NOT RUN',
  unavailable: 'needs a real kernel',
}

/** One line, followed by the first lines of each remark. */
export function describe(
  { name, rows }: Mutant,
  { verdict, failure, remarks }: Outcome,
  seconds: number,
): string {
  const seed = failure?.check.by === 'simulator' ? ` (seed ${failure.check.seed})` : ''
  const failed = failure === undefined ? '' : `  ${failure.title}${seed}`
  const line = `${verdicts[verdict]}  ${name}  (${rows.join(', ')})${failed}  ${seconds.toFixed(1)} s`
  return [line, ...remarks.flatMap((remark) => remark.split('\n').slice(0, 6))].join('\n    ')
}

/** Sums up the bugs on which all standard seeds were run. */
export function describeSimulator(mutants: readonly Mutant[], record: NoticedRecord): string {
  const tried = mutants.flatMap(({ name }) => record[name]?.simulator ?? [])
  const noticed = tried.filter((verdict) => verdict.noticed !== undefined)
  const median = medianOf(noticed.map(({ simulatedSeconds }) => simulatedSeconds))
  const count = `${noticed.length} of ${tried.length} bugs that they were run on`
  return `the standard seeds notice ${count}, half of these within ${median} s simulated`
}

/** The upper median; 0 for an empty list. */
function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((left, right) => left - right)
  return sorted[sorted.length >> 1] ?? 0
}

/** A Markdown table of all known mistakes, their mutants, and the checks that noticed these in the last run. */
export function fullReport(rows: readonly Row[], mutants: readonly Mutant[], record: NoticedRecord): string {
  const noticedBy = (mutant: Mutant): Noticed => record[mutant.name] ?? {}
  const isNoticed = ({ tests, simulator, kernel }: Noticed): boolean =>
    tests !== undefined || simulator?.noticed !== undefined || kernel !== undefined
  const describeRow = ({ id, text, reason }: Row): string[] => {
    const mine = mutants.filter((mutant) => mutant.rows.includes(id))
    if (mine.length === 0) return [`| ${id} | ${text} | none: ${reason ?? 'MISSING'} | | |`]
    return mine.map((mutant) => {
      const { tests, simulator, kernel } = noticedBy(mutant)
      // A bug counts as not noticed only after all standard seeds were run on it.
      const otherwise =
        simulator === undefined ? 'not run' : simulator.noticed === undefined ? '**nothing**' : ''
      const byTests = cell(kernel ?? tests ?? otherwise)
      return `| ${id} | ${text} | ${mutant.name} | ${byTests} | ${cell(describeVerdict(simulator))} |`
    })
  }
  const noticedCount = mutants.filter((mutant) => isNoticed(noticedBy(mutant))).length
  return [
    `${noticedCount} of ${mutants.length} mutants are noticed; ${describeSimulator(mutants, record)}.`,
    '',
    '| Row | Known mistake | Mutant | Noticed by the test or sweep | By the standard seeds |',
    '| --- | --- | --- | --- | --- |',
    ...rows.flatMap(describeRow),
  ].join('\n')
}

function describeVerdict(verdict: SimulatorVerdict | undefined): string {
  if (verdict === undefined) return 'not run'
  const seconds = `${verdict.simulatedSeconds} s`
  if (verdict.noticed === undefined) return `not within ${seconds}`
  return `${verdict.noticed.promise}: seed ${verdict.noticed.seed}, ${seconds}`
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('<', '\\<')
}
