// Compares the last quarter of a run with the second. The first quarter fills caches and retentions.
import { nodeNames, type Plan } from './plan.ts'

export interface Sample {
  /** Since the load began. */
  readonly atMs: number
  /** A node, `backup`, or an activity of the load. */
  readonly subject: string
  readonly measure: Measure
  readonly value: number
  /** By process or by folder, for whoever looks for the cause. */
  readonly parts?: Readonly<Record<string, number>>
}

export interface Observations {
  readonly samples: readonly Sample[]
  /** The values and records of acknowledged writes. */
  readonly writtenBytes: number
  readonly activities: readonly { readonly name: string; readonly stepsPerSecond: number }[]
}

export interface Verdict {
  readonly table: readonly string[]
  readonly violations: readonly string[]
}

export type Measure =
  /** Anonymous resident pages, with garbage. Mapped files do not count, because the kernel can drop them. */
  | 'resident memory'
  /** The heaps and buffers right after a full garbage collection. */
  | 'live memory'
  | 'disk'
  | 'open files'
  /** The time from the start of the command until the node is ready, over the CPU time of its supervisor. */
  | 'restart time'
  /** The CPU time of a start in the processes with data, over that in their supervisor. */
  | 'restart work'
  /** The objects of the backup. */
  | 'store'
  /** The span of the writes that the backup may lack. */
  | 'age'
  /** Since the start of the processes. It is not judged. */
  | 'CPU time'
  /** The steps of an activity that have succeeded since the sample before. */
  | 'steps'

interface Rule {
  readonly unit: string
  readonly perUnit: number
  summarize(values: readonly number[]): number
}

type Growing = Exclude<Measure, 'age' | 'steps' | 'CPU time'>

/** Of the planned steps. A load that fails or slows down would hide growth. */
const stepsShareMin = 0.75
/** A backup that stands still would not grow either. */
const backupAgeMsMax = 60_000
const mebibyte = 1024 * 1024
const bytes: Rule = { unit: 'MiB', perUnit: mebibyte, summarize: mean }

/**
 * The least live memory counts, because requests under way only add to it. The faster half of the restarts counts, because other
 * work on the machine only slows them. The fastest one alone would be chance, since each replays a log of another length.
 */
const rules: Readonly<Record<Growing, Rule>> = {
  'resident memory': bytes,
  'live memory': { ...bytes, summarize: least },
  disk: bytes,
  'open files': { unit: '', perUnit: 1, summarize: mean },
  'restart time': { unit: '', perUnit: 1, summarize: meanOfLowerHalf },
  'restart work': { unit: '', perUnit: 1, summarize: mean },
  store: bytes,
}

const ofProcesses: readonly Growing[] = ['resident memory', 'live memory', 'open files']

export function judge(plan: Plan, observations: Observations): Verdict {
  const table: string[] = []
  const violations: string[] = []
  for (const [subject, measure] of judgedSeries(plan)) {
    const name = `${subject}: ${measure}`
    const [second, last] = [2, 4].map((quarter) =>
      valuesOf(plan, observations, { subject, measure }, quarter),
    )
    if (!second?.length || !last?.length) {
      violations.push(`${name}: the second or the last quarter has no sample`)
      continue
    }
    const { unit, perUnit, summarize } = rules[measure]
    const figure = (value: number): string => `${(value / perUnit).toFixed(1)} ${unit}`.trim()
    const [before, after] = [summarize(second), summarize(last)]
    const ratio = (after / before).toFixed(2)
    table.push(
      name.padEnd(26) + [figure(before), figure(after), ratio].map((text) => text.padStart(12)).join(''),
    )
    if (after / before > plan.growthMax)
      violations.push(`${name} went from ${figure(before)} to ${figure(after)}, ${ratio} times`)
  }
  return {
    table,
    violations: [...violations, ...missedWork(plan, observations), ...staleBackup(plan, observations)],
  }
}

function missedWork(plan: Plan, observations: Observations): string[] {
  const violations: string[] = []
  for (const { name, stepsPerSecond } of observations.activities) {
    const planned = Math.round((stepsPerSecond * plan.durationMs) / 4 / 1_000)
    for (const quarter of [2, 4]) {
      const steps = sum(valuesOf(plan, observations, { subject: name, measure: 'steps' }, quarter))
      if (steps < stepsShareMin * planned)
        violations.push(`${name}: ${steps} of ${planned} steps succeeded in quarter ${quarter}`)
    }
  }
  const turnovers = observations.writtenBytes / plan.volumeBytes
  if (turnovers < plan.turnovers)
    violations.push(`the clients wrote ${turnovers.toFixed(1)} times a volume, not ${plan.turnovers} times`)
  return violations
}

function staleBackup(plan: Plan, observations: Observations): string[] {
  const series = { subject: 'backup', measure: 'age' } as const
  const agesMs = [2, 3, 4].flatMap((quarter) => valuesOf(plan, observations, series, quarter))
  if (agesMs.length === 0) return ['backup: no node told its age']
  const ageMs = Math.max(...agesMs)
  return ageMs > backupAgeMsMax ? [`backup: it was ${Math.round(ageMs / 1_000)} s behind`] : []
}

/** A restart hides a leak, so the processes of restarted nodes are not judged. The process of the backup can move. */
function judgedSeries({ restarted, restartMeasure }: Plan): (readonly [string, Growing])[] {
  const ofNode = (name: string): Growing[] => [
    ...(restarted.includes(name) ? [restartMeasure] : ofProcesses),
    'disk',
  ]
  return [
    ...nodeNames.flatMap((name) => ofNode(name).map((measure) => [name, measure] as const)),
    ...[...ofProcesses, 'store' as const].map((measure) => ['backup', measure] as const),
  ]
}

function valuesOf(
  { durationMs }: Plan,
  { samples }: Observations,
  { subject, measure }: Pick<Sample, 'subject' | 'measure'>,
  quarter: number,
): number[] {
  return samples
    .filter((sample) => sample.subject === subject && sample.measure === measure)
    .filter(({ atMs }) => Math.ceil((4 * atMs) / durationMs) === quarter)
    .map(({ value }) => value)
}

function least(values: readonly number[]): number {
  return Math.min(...values)
}

function meanOfLowerHalf(values: readonly number[]): number {
  return mean(values.toSorted((a, b) => a - b).slice(0, Math.ceil(values.length / 2)))
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

function mean(values: readonly number[]): number {
  return sum(values) / values.length
}
