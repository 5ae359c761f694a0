/**
 * Renders metrics in Prometheus' text format, version 0.0.4. Each family appears once, with HELP and TYPE before its samples.
 * Source: prometheus.io/docs/instrumenting/exposition_formats.
 */
export type Labels = Readonly<Record<string, string>>

export interface Sample {
  readonly labels: Labels
  readonly value: number
}

export interface Family {
  readonly name: string
  readonly help: string
  readonly type: 'gauge' | 'counter' | 'histogram'
  /** For a histogram, `histogramSamples` builds these. */
  readonly samples: readonly (Sample & { readonly suffix?: '_bucket' | '_sum' | '_count' })[]
}

/** Values by bucket, not cumulative. The last count has no upper bound, so there is one more than `bounds`. */
interface Buckets {
  readonly bounds: readonly number[]
  readonly counts: readonly number[]
  readonly sum: number
}

/** Labels whose values are names that clients need a permission to see. */
const protectedLabels: readonly string[] = ['topic', 'consumergroup', 'webhook', 'queue', 'program']

/** A number stands for a single sample without labels. */
type NewFamily = (name: string, help: string, values: number | Family['samples']) => Family

function familiesOf(type: Family['type']): NewFamily {
  return (name, help, values) => {
    const samples = typeof values === 'number' ? [{ labels: {}, value: values }] : values
    return { name, help, type, samples }
  }
}
export const gauge: NewFamily = familiesOf('gauge')
export const counter: NewFamily = familiesOf('counter')
export const histogram: NewFamily = familiesOf('histogram')

/** Returns the families without the samples that have one of the `protectedLabels`. Their totals stay. */
export function withoutNames(families: readonly Family[]): readonly Family[] {
  return families.map((family) => {
    const samples = family.samples.filter(({ labels }) => !protectedLabels.some((name) => name in labels))
    return { ...family, samples }
  })
}

/** `count` upper bounds, each twice the previous one. */
export function doublingBounds(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first * 2 ** at)
}

/** The samples of a histogram. */
export function histogramSamples({ bounds, counts, sum }: Buckets, labels: Labels = {}): Family['samples'] {
  let count = 0
  const buckets = counts.map((inBucket, at) => {
    count += inBucket
    const le = valueText(bounds[at] ?? Number.POSITIVE_INFINITY)
    return { suffix: '_bucket', labels: { ...labels, le }, value: count } as const
  })
  return [...buckets, { suffix: '_sum', labels, value: sum }, { suffix: '_count', labels, value: count }]
}

export const metricTextType = 'text/plain; version=0.0.4; charset=utf-8'

export function metricText(families: readonly Family[]): string {
  return families.map(familyText).join('')
}

function familyText({ name, help, type, samples }: Family): string {
  const lines = [`# HELP ${name} ${escaped(help, /[\\\n]/g)}`, `# TYPE ${name} ${type}`]
  for (const { suffix = '', labels, value } of samples) {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text, /[\\\n"]/g)}"`)
    lines.push(`${name}${suffix}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${valueText(value)}`)
  }
  return `${lines.join('\n')}\n`
}

function escaped(text: string, characters: RegExp): string {
  return text.replace(characters, (character) => (character === '\n' ? '\\n' : `\\${character}`))
}

/** Formats a number like Go. */
export function valueText(value: number): string {
  if (Number.isFinite(value) || Number.isNaN(value)) return String(value)
  return value > 0 ? '+Inf' : '-Inf'
}
