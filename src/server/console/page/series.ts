import type { Counter, Gauge, HistoryReport, Measure } from '../history-data.ts'

/** The histories of the nodes, and lines for charts from them. Times are those of this browser. */

export interface Sample {
  readonly endMs: number
  readonly durationMs: number
  readonly values: Readonly<Partial<Record<Measure, number>>>
}

export interface NodeSamples {
  readonly name: string
  /** Whether the node's history was missing in the last report. */
  readonly isSilent: boolean
  readonly samples: readonly Sample[]
}

export interface Point {
  readonly atMs: number
  readonly value: number
}

export interface Line {
  readonly name: string
  /** The connected parts of the line. Between two runs, nothing is known. */
  readonly runs: readonly (readonly Point[])[]
}

/** One value for consecutive samples. Undefined: they have none. */
export type Summary = (samples: readonly Sample[]) => number | undefined

export const hourMs = 3_600_000
/** Nodes take a sample so often. */
export const sampleMs = 5_000
/** A longer sample is left out: it is from a node that stood still. */
const durationMsMax = 3 * sampleMs

/** Merges a report into the nodes' samples, and sorts the nodes by name. Earlier samples stay, also after a restart. */
export function withReport(
  before: readonly NodeSamples[],
  { nodes }: HistoryReport,
  nowMs: number,
): readonly NodeSamples[] {
  return nodes
    .map(({ name, history, ageMs }): NodeSamples => {
      const fresh = (history?.samples ?? []).map(([agoMs, durationMs, ...values]) => ({
        endMs: nowMs - ageMs - agoMs,
        durationMs,
        values: Object.fromEntries(history?.measures.map((measure, at) => [measure, values[at]]) ?? []),
      }))
      const endMs = (fresh[0]?.endMs ?? Number.POSITIVE_INFINITY) - sampleMs / 2
      const earlier = before.find((node) => node.name === name)?.samples ?? []
      const kept = earlier.filter((sample) => sample.endMs < endMs && sample.endMs > nowMs - hourMs)
      return { name, isSilent: history === undefined, samples: [...kept, ...fresh] }
    })
    .toSorted((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }))
}

/** A point for each `stepMs` in which there are samples. No point and no line spans a time without samples. */
export function lineOf({ name, samples }: NodeSamples, stepMs: number, summary: Summary): Line {
  const stretches: Sample[][][] = []
  let last: Sample | undefined
  for (const sample of samples.filter(({ durationMs }) => durationMs <= durationMsMax)) {
    if (last === undefined || sample.endMs - sample.durationMs - last.endMs > sampleMs / 2) stretches.push([])
    const steps = stretches.at(-1) as Sample[][]
    const isSameStep = Math.floor((last?.endMs ?? 0) / stepMs) === Math.floor(sample.endMs / stepMs)
    if (steps.length === 0 || !isSameStep) steps.push([])
    steps.at(-1)?.push(sample)
    last = sample
  }
  const runs: Point[][] = []
  for (const steps of stretches) {
    runs.push([])
    for (const step of steps) {
      const value = summary(step)
      if (value === undefined) runs.push([])
      else runs.at(-1)?.push({ atMs: (step.at(-1) as Sample).endMs, value })
    }
  }
  return { name, runs: runs.filter((run) => run.length > 0) }
}

export function totalOf(samples: readonly Sample[], counter: Counter): number {
  return samples.reduce((sum, { values }) => sum + (values[counter] ?? 0), 0)
}

export function perSecond(counter: Counter): Summary {
  return (samples) =>
    shareOf(
      1_000 * totalOf(samples, counter),
      samples.reduce((sum, { durationMs }) => sum + durationMs, 0),
    )
}

export function latest(gauge: Gauge): Summary {
  return (samples) => samples.at(-1)?.values[gauge]
}

export function diskWriteMs(samples: readonly Sample[]): number | undefined {
  return shareOf(totalOf(samples, 'diskWriteMs'), totalOf(samples, 'diskWrites'))
}

export function hitPercent(samples: readonly Sample[]): number | undefined {
  const hits = totalOf(samples, 'redisHits')
  return shareOf(100 * hits, hits + totalOf(samples, 'redisMisses'))
}

/** The smallest of 1, 2 or 5 times a power of ten that is not below any value. */
export function niceMaximum(values: readonly number[], least: number): number {
  const highest = values.reduce((most, value) => Math.max(most, value), least)
  const power = 10 ** Math.floor(Math.log10(highest))
  return ([1, 2, 5, 10].find((step) => step * power >= highest) ?? 10) * power
}

function shareOf(part: number, whole: number): number | undefined {
  return whole === 0 ? undefined : part / whole
}
