// What the test files cost: the report at the end of a run, and the record (cpu-times.json) that decides what `npm test` runs.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Measurement } from './meter.ts'

const recordPath = join(import.meta.dirname, 'cpu-times.json')
/** The record has multiples of this, and leaves out the files that round to 0. */
const recordStepMs = 100
const reportedFiles = 10

/** Returns the CPU time of the quick tests of each file, in milliseconds. */
export function readRecord(): Readonly<Partial<Record<string, number>>> {
  return JSON.parse(readFileSync(recordPath, 'utf8'))
}

/** Keeps the earlier time of a file in `paths` that was not measured, and drops all other files. */
export function writeRecord(paths: readonly string[], measurements: readonly Measurement[]): void {
  const earlier = readRecord()
  const measured = new Map(sumByFile(measurements).map(({ file, cpuMs }) => [file, cpuMs]))
  const times = paths
    .map(
      (path) =>
        [path, Math.round((measured.get(path) ?? earlier[path] ?? 0) / recordStepMs) * recordStepMs] as const,
    )
    .filter(([, cpuMs]) => cpuMs > 0)
  writeFileSync(recordPath, `${JSON.stringify(Object.fromEntries(times), undefined, 2)}\n`)
}

/** Returns a table of the costliest files, and the sum of all. */
export function reportOf(measurements: readonly Measurement[]): string[] {
  const costliest = sumByFile(measurements).sort((a, b) => b.cpuMs - a.cpuMs)
  const seconds = (ms: number): string => (ms / 1000).toFixed(1).padStart(7)
  return [
    '  CPU s  wall s',
    ...[...costliest.slice(0, reportedFiles), sumOf('all files', measurements)].map(
      ({ file, wallMs, cpuMs }) => `${seconds(cpuMs)} ${seconds(wallMs)}  ${file || 'loading the files'}`,
    ),
  ]
}

function sumByFile(measurements: readonly Measurement[]): Measurement[] {
  return [...Map.groupBy(measurements, ({ file }) => file)].map(([file, tests]) => sumOf(file, tests))
}

function sumOf(file: string, measurements: readonly Measurement[]): Measurement {
  const sum = (field: 'wallMs' | 'cpuMs'): number => measurements.reduce((ms, test) => ms + test[field], 0)
  return { file, test: '', wallMs: sum('wallMs'), cpuMs: sum('cpuMs') }
}
