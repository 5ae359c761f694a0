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
  readonly activities: readonly string[]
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
  /** From the start of the command until the node is ready. */
  | 'restart time'
  /** The objects of the backup. */
  | 'store'
  /** Since the start of the processes. It is not judged. */
  | 'CPU time'
  /** The steps of an activity that have succeeded since the sample before. */
  | 'steps'

interface Rule {
  readonly unit: string
  readonly perUnit: number
  summarize(values: readonly number[]): number
}

const growthMax = 1.1
/** A load that slows down would hide growth. */
const paceMin = 0.9
const mebibyte = 1024 * 1024
const bytes: Rule = { unit: 'MiB', perUnit: mebibyte, summarize: mean }
const count: Rule = { unit: '', perUnit: 1, summarize: mean }
/** Other work on the machine only ever adds time, so the fastest restart says most about the node. */
const time: Rule = { unit: 's', perUnit: 1_000, summarize: (values) => Math.min(...values) }

const measures: Readonly<Record<Measure, Rule>> = {
  'resident memory': bytes,
  'live memory': bytes,
  disk: bytes,
  'open files': count,
  'restart time': time,
  store: bytes,
  'CPU time': time,
  steps: { ...count, summarize: sum },
}

const ofProcesses: readonly Measure[] = ['resident memory', 'live memory', 'open files']

export function judge(plan: Plan, { samples, writtenBytes, activities }: Observations): Verdict {
  const table: string[] = []
  const violations: string[] = []
  const compare = (subject: string, measure: Measure, isRight: (ratio: number) => boolean): void => {
    const name = `${subject}: ${measure}`
    const series = samples.filter((sample) => sample.subject === subject && sample.measure === measure)
    const [second, last] = [2, 4].map((quarter) => valuesIn(series, quarter, plan.durationMs))
    if (!second?.length || !last?.length) {
      violations.push(`${name}: the second or the last quarter has no sample`)
      return
    }
    const { unit, perUnit, summarize } = measures[measure]
    const [before, after] = [summarize(second), summarize(last)]
    const figure = (value: number): string => `${(value / perUnit).toFixed(1)} ${unit}`.trim()
    const ratio = after / before
    const columns = [figure(before), figure(after), ratio.toFixed(2)]
    table.push(name.padEnd(32) + columns.map((text) => text.padStart(12)).join(''))
    if (!isRight(ratio))
      violations.push(`${name} went from ${figure(before)} to ${figure(after)}, ${ratio.toFixed(2)} times`)
  }
  for (const [subject, measure] of judgedSeries(plan))
    compare(subject, measure, (ratio) => ratio <= growthMax)
  for (const name of activities) compare(name, 'steps', (ratio) => ratio >= paceMin && Number.isFinite(ratio))
  const turnovers = writtenBytes / plan.volumeBytes
  if (turnovers < plan.turnovers)
    violations.push(`the clients wrote ${turnovers.toFixed(1)} times a volume, not ${plan.turnovers} times`)
  return { table, violations }
}

/** A restart hides a leak, so the processes of restarted nodes are not judged. The process of the backup can move. */
function judgedSeries({ restarted }: Plan): (readonly [string, Measure])[] {
  const ofNode = (name: string): Measure[] => [
    ...(restarted.includes(name) ? (['restart time'] as const) : ofProcesses),
    'disk',
  ]
  return [
    ...nodeNames.flatMap((name) => ofNode(name).map((measure) => [name, measure] as const)),
    ...[...ofProcesses, 'store' as const].map((measure) => ['backup', measure] as const),
  ]
}

function valuesIn(series: readonly Sample[], quarter: number, durationMs: number): number[] {
  return series.filter(({ atMs }) => Math.ceil((4 * atMs) / durationMs) === quarter).map(({ value }) => value)
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}

function mean(values: readonly number[]): number {
  return sum(values) / values.length
}
