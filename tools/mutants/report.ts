// The texts of the mutation suite: one line for each outcome, and the report of all mutants.
import type { Mutant, Row } from './catalogue.ts'
import type { Outcome } from './checks.ts'
import type { Noticed, NoticedRecord, SimulatorVerdict } from './order.ts'

/** The `expect` of a mutant that no check notices yet. */
const nothingYet = 'nothing has noticed it yet'

export function isExpectedToBeNoticed({ expect }: Mutant): boolean {
  return expect !== nothingYet
}

/** One line, followed by the first errors if the outcome needs a look: a useless mutant, or an unexpected check. */
export function describe(mutant: Mutant, outcome: Outcome): string {
  const { name, rows, expect } = mutant
  const { by, check, simulatedSeconds, realSeconds, facts } = outcome
  const verdict = outcome.isBroken ? 'DOES NOT RUN' : outcome.isNoticed ? 'noticed' : 'NOT NOTICED'
  const failed = check === undefined ? '' : `  ${by}: ${check}`
  const hung = outcome.hung === undefined ? '' : `  (time limit, does not count: ${outcome.hung})`
  const times = `${Math.round(simulatedSeconds)} s simulated, ${realSeconds.toFixed(1)} s real`
  const line = `${verdict}  ${name}  (${rows.join(', ')})${failed}${hung}  ${times}`
  if (outcome.isBroken) return `${line}\n    ${facts}`
  if (check === undefined || by === 'kernel' || check.includes(expect)) return line
  return `${line}\n    expected: ${expect}\n    ${facts.split('\n').slice(0, 3).join('\n    ')}`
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
export function medianOf(values: readonly number[]): number {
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
