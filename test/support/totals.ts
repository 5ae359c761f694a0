/**
 * Running totals of all reliability tools (simulation, explorer, fuzzing, sweeps, real clusters), in one file that git ignores.
 *
 * Shape of the JSON file: { "format": 1, "rows": { NAME: Row } }. Each tool has one row. Its `figures` are sums over all runs, by
 * name, or by name and kind ("faults": {"crash": 3}). A missing figure counts as 0. Figures never decrease. A name contains its
 * unit unless it is a count ("simulatedHours").
 */

import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { describeCommit } from '../../bench/machine.ts'

export const totalsPath = 'reliability-totals.json'

export type Figures = Readonly<Record<string, number | Readonly<Record<string, number>>>>

/** The result of one run, which is added to a row. */
export interface Addition {
  readonly figures: Figures
  /** The tested commit. */
  readonly commit: string
  /** The day of the run, such as 2026-11-21. */
  readonly date: string
  /** The seed or round with which the next run of this tool starts. */
  readonly next?: number
}

export interface Row {
  /** `since` and `until` are the days of the first and the last run. `commit` is that of the last run. */
  readonly since: string
  readonly until: string
  readonly commit: string
  readonly runs: number
  readonly next?: number
  readonly figures: Figures
}

export interface Totals {
  readonly format: 1
  readonly rows: Readonly<Record<string, Row>>
}

/** Adds a run to the row `name` and returns the row. The file has no lock: only one process may call this at a time. */
export function addToTotals(name: string, addition: Addition, path: string = totalsPath): Row {
  const totals = withAddition(readTotals(path), name, addition)
  const written = `${path}.new`
  writeFileSync(written, `${JSON.stringify(totals, undefined, 2)}\n`)
  renameSync(written, path)
  return totals.rows[name] as Row
}

/** Adds a run with the present date and commit. */
export function countRun(name: string, figures: Figures, next?: number): void {
  addToTotals(name, { ...now(), figures, ...(next === undefined ? {} : { next }) })
}

/** Adds a run to several rows. */
export function countRuns(rows: Readonly<Record<string, Figures>>, path: string = totalsPath): void {
  const when = now()
  for (const [name, figures] of Object.entries(rows)) addToTotals(name, { ...when, figures }, path)
}

function now(): Pick<Addition, 'commit' | 'date'> {
  const { commit, dirty } = describeCommit()
  return { commit: dirty ? `${commit} (changed)` : commit, date: new Date().toISOString().slice(0, 10) }
}

/** Reads the file. Returns no rows if it does not exist. */
export function readTotals(path: string = totalsPath): Totals {
  if (!existsSync(path)) return { format: 1, rows: {} }
  const totals = JSON.parse(readFileSync(path, 'utf8')) as Totals
  if (totals.format !== 1) throw new Error(`${path} has format ${totals.format}; this build knows 1`)
  return totals
}

/** Returns a copy of `totals` with one more run in the row `name`. */
export function withAddition(totals: Totals, name: string, addition: Addition): Totals {
  const before = totals.rows[name]
  const { figures, commit, date, next = before?.next } = addition
  const row: Row = {
    since: before?.since ?? date,
    until: date,
    commit,
    runs: (before?.runs ?? 0) + 1,
    ...(next === undefined ? {} : { next }),
    figures: sumOf(before?.figures ?? {}, figures),
  }
  return { format: 1, rows: { ...totals.rows, [name]: row } }
}

function sumOf(left: Figures, right: Figures): Figures {
  const sum: Record<string, number | Readonly<Record<string, number>>> = { ...left }
  for (const [name, value] of Object.entries(right)) {
    const before = sum[name] ?? (typeof value === 'number' ? 0 : {})
    if (typeof value === 'number' && typeof before === 'number') sum[name] = addNumbers(name, before, value)
    else if (typeof value === 'object' && typeof before === 'object') {
      sum[name] = sumOf(before, value) as Readonly<Record<string, number>>
    } else throw new Error(`${name} is a number in one row and an object in the other`)
  }
  return sum
}

/** Rounds to four decimal places, so that sums of fractions do not get ever more digits. */
function addNumbers(name: string, before: number, value: number): number {
  if (!(Number.isFinite(value) && value >= 0)) throw new Error(`${name} cannot grow by ${value}`)
  return Math.round((before + value) * 10_000) / 10_000
}
