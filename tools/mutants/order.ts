// The order of the checks for one mutant, and the record of the last run (noticed.json). The check that failed in the last
// run goes first, then the test that the mutant expects to fail. This only saves time: a bug counts as not noticed only after all
// standard checks have passed.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Mutant } from './catalogue.ts'

/** The checks that noticed a mutant in the last run. */
export interface Noticed {
  /** The test that failed: `file: name`. */
  readonly tests?: string | undefined
  /** The result of the standard seeds; undefined if they were not run. */
  readonly simulator?: SimulatorVerdict | undefined
  /** The command of the kernel sweep that failed. */
  readonly kernel?: string | undefined
}

export interface SimulatorVerdict {
  /** From the start of the first standard seed to the end of the one that noticed it, or of the last. */
  readonly simulatedSeconds: number
  /** Undefined if all standard seeds passed. */
  readonly noticed?: { readonly seed: number; readonly promise: string } | undefined
}

/** The key is the name of the mutant. */
export type NoticedRecord = Readonly<Record<string, Noticed>>

export type Step =
  /** All standard seeds, or `only` this one. */
  | { readonly by: 'simulator'; readonly only?: number }
  | { readonly by: 'tests'; readonly files: readonly string[] }

/** `own` are the test files of the module that has the bug. */
export interface TestFiles {
  readonly own: readonly string[]
  readonly others: readonly string[]
  /** Those of both lists that have the test which the mutant expects to fail. */
  readonly expected?: readonly string[]
}

/** With `isSimulatorFirst`, all standard seeds run before any test, so that their result is always known. */
export function orderSteps(
  by: Mutant['by'],
  noticed: Noticed,
  { own, others, expected = [] }: TestFiles,
  isSimulatorFirst: boolean,
): Step[] {
  const seeds: Step = { by: 'simulator' }
  const recorded = [...own, ...others].filter((file) => file === fileOf(noticed.tests))
  const known = [...new Set([...recorded, ...expected])]
  const isNew = (file: string): boolean => !known.includes(file)
  const seed = noticed.simulator?.noticed?.seed
  const test: Step[] = known.length > 0 ? [{ by: 'tests', files: known }] : []
  const rest: Step[] = [own, others].map((files) => ({ by: 'tests', files: files.filter(isNew) }))
  if (isSimulatorFirst) return [seeds, ...test, ...rest]
  const remembered: Step[] = seed === undefined ? [] : [{ by: 'simulator', only: seed }]
  if (by === 'simulator') return [...remembered, ...test, seeds, ...rest]
  return [...test, ...remembered, ...rest.slice(0, 1), seeds, ...rest.slice(1)]
}

/** The file of a test that is named `file: name`. */
export function fileOf(test: string | undefined): string | undefined {
  return test?.slice(0, test.indexOf(': '))
}

const recordPath = join(import.meta.dirname, 'noticed.json')

export function readRecord(): NoticedRecord {
  return parseRecord(readFileSync(recordPath, 'utf8'))
}

/** Writes the entries of `mutants` in their order, and drops all others. */
export function writeRecord(mutants: readonly Mutant[], record: NoticedRecord): void {
  const known = mutants.flatMap(({ name }) => (record[name] === undefined ? [] : [[name, record[name]]]))
  writeFileSync(recordPath, `${JSON.stringify(Object.fromEntries(known), undefined, 2)}\n`)
}

/** Throws if the text is not a valid record. */
export function parseRecord(text: string): NoticedRecord {
  const record: unknown = JSON.parse(text)
  if (typeof record !== 'object' || record === null) throw new Error('noticed.json holds no object')
  for (const [name, noticed] of Object.entries(record as Record<string, Partial<Noticed> | null>)) {
    const { tests, simulator } = noticed ?? {}
    const isRead =
      (tests === undefined || tests.includes(': ')) &&
      (simulator === undefined || typeof simulator.simulatedSeconds === 'number')
    if (noticed === null || !isRead) throw new Error(`noticed.json: ${name} cannot be read`)
  }
  return record as NoticedRecord
}
