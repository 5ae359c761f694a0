// The order of the checks for one mutant, and the record of the last run (noticed.json). The record only saves time: each check
// in it has to fail again.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Mutant } from './catalogue.ts'
import type { Check } from './checks.ts'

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

/** `own` are the test files of the module that has the bug. */
export interface TestFiles {
  readonly own: readonly string[]
  readonly others: readonly string[]
  /** Those of both lists that may have the test which the mutant expects to fail. */
  readonly expected: readonly string[]
}

/** The single tests, seed or sweep that should notice the bug: those of the last run, and those that the mutant expects. */
export function likelyChecks(
  mutant: Pick<Mutant, 'by' | 'expect' | 'sweep'>,
  noticed: Noticed,
  files: TestFiles,
): Check[] {
  const recorded = [...files.own, ...files.others]
    .filter((file) => noticed.tests?.startsWith(`${file}: `))
    .map((file) => ({ file, name: noticed.tests?.slice(`${file}: `.length) }))
  const expected = files.expected
    .filter(
      (file) =>
        mutant.by === 'tests' && !recorded.some((test) => test.file === file && test.name === mutant.expect),
    )
    .map((file) => ({ file, name: mutant.expect }))
  // A random test has fewer seeds without TEST_SLOW, and most bugs show in these.
  const tests = [recorded, expected].flatMap((some) =>
    [false, true].flatMap((isThorough) => some.map((test): Check => ({ by: 'tests', ...test, isThorough }))),
  )
  if (mutant.by === 'kernel') return [...tests, { by: 'kernel', sweep: mutant.sweep }]
  const seed = noticed.simulator?.noticed?.seed
  return seed === undefined ? tests : [...tests, { by: 'simulator', seed }]
}

/** All standard checks. The tests of the bug's module run before the seeds, unless the mutant is meant for the simulator. */
export function allChecks(by: Mutant['by'], { own, others }: TestFiles): Check[] {
  const seeds: Check = { by: 'simulator' }
  const whole = (files: readonly string[]): Check[] =>
    files.map((file) => ({ by: 'tests', file, isThorough: true }))
  return by === 'simulator'
    ? [seeds, ...whole(own), ...whole(others)]
    : [...whole(own), seeds, ...whole(others)]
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
